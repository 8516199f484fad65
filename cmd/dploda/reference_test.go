package main

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/cmd/internal/reference"
)

var update = flag.Bool("update", false, "write the generated reference instead of comparing it")

// TestReference fails where docs/reference is not what the code says.
func TestReference(t *testing.T) {
	root := filepath.Join("..", "..")
	variables, err := reference.Variables(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range variables { // flags take their defaults from some
		t.Setenv(name, "")
	}
	files, err := reference.Files(root, newRoot())
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		path := filepath.Join(root, name)
		if *update {
			if err := os.WriteFile(path, content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if stored, _ := os.ReadFile(path); !bytes.Equal(stored, content) {
			t.Errorf("%s is stale: run '%s'", name, reference.Command)
		}
		for line := range strings.Lines(string(content)) {
			if strings.HasPrefix(line, "| `") && strings.HasSuffix(line, "|  |\n") {
				t.Errorf("%s has no meaning, which comes from a comment in the code, for\n%s", name, line)
			}
		}
	}
}

func TestInitPointsToTheSchema(t *testing.T) {
	config := filepath.Join(t.TempDir(), "mine.yaml")
	if code, _, stderr := run(t, "init", privateImages(t, 11), "--nominal-size", "300", "--out", config); code != 0 {
		t.Fatal(stderr)
	}
	_, name, found := strings.Cut(string(read(t, config)), "# yaml-language-server: $schema=")
	name, _, _ = strings.Cut(name, "\n")
	if !found || !bytes.Equal(read(t, filepath.Dir(config), name), read(t, "..", "..", "docs", "reference", "run.schema.json")) {
		t.Errorf("the config names the schema %q", name)
	}
}
