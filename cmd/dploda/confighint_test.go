package main

import (
	"os"
	"strings"
	"testing"
)

func TestHintsNameTheConfig(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("lung.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const hints = "'dploda sites approve CONFIG', 'dploda init CONFIG.yaml', dploda nearest CONFIG --run x"
	for line, want := range map[string]string{
		"run my.json":             "my.json",
		"sites continue a.yaml":   "a.yaml",
		"init old.yml":            "old.yml",
		"retrain --run run/lung/": "lung.yaml",
		"inspect run/lung":        "lung.yaml",
		"retrain --run run/skin":  "CONFIG",
		"retrain --run lung":      "CONFIG",
	} {
		cmd, rest, err := newRoot().Find(strings.Fields(line))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if got := nameConfig(cmd, hints); err != nil || strings.Count(got, " "+want) != 3 {
			t.Errorf("%s: got %s, %v", line, got, err)
		}
	}
}
