package main

import (
	"cmp"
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
		if got := completeHints(cmd, hints); err != nil || strings.Count(got, " "+want) != 3 {
			t.Errorf("%s: got %s, %v", line, got, err)
		}
	}
}

func TestHintsKeepTheLedgerAndTheImages(t *testing.T) {
	for _, c := range []struct{ line, hint, want string }{
		{"run a.yaml --state s$1", "with 'dploda ledger close 0f'.", `with 'dploda ledger close 0f --state s\$1'.`},
		{"run a.yaml --state s --data d", "look  dploda nearest --run o\n", "look  dploda nearest a.yaml --run o --state s --data d\n"},
		{"init d --state s", "  dploda plan a.yaml    # why\n", "  dploda plan a.yaml --state s    # why\n"},
		{"wait j --cluster a:1,b:2", "'dploda start j' goes on", "'dploda start j --cluster a:1,b:2' goes on"},
		{"run a.yaml --state s", "'dploda domain show --state t', as 'dploda plan' says", ""},
		{"coordinator --state s", "'dploda ledger close 0f'", ""},
	} {
		cmd, rest, err := newRoot().Find(strings.Fields(c.line))
		if err == nil {
			err = cmd.ParseFlags(rest)
		}
		if got := completeHints(cmd, c.hint); err != nil || got != cmp.Or(c.want, c.hint) {
			t.Errorf("%s: got %q, %v", c.line, got, err)
		}
	}
}
