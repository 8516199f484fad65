package main

import (
	"bytes"
	"io/fs"
	"os"
	"testing"
	"testing/fstest"
)

func TestThePagesAgreeWithTheReports(t *testing.T) {
	root := os.DirFS("../..")
	for _, page := range pages {
		have, _ := fs.ReadFile(root, page)
		if want, err := fill(root, page); err != nil || !bytes.Equal(have, want) || !figure.Match(have) {
			t.Errorf("%s has no figures, or others than its reports (%v): go run ./tools/results", page, err)
		}
	}
}

func TestFill(t *testing.T) {
	for report, want := range map[string]string{
		`{"classifier_accuracy": 0.8512}`:                    "[85.1 %](r/a.json) of [all](r/a.json)",
		`{"classifier_accuracy": 0.8512, "test_mode": true}`: "",
		`{}`: "",
	} {
		got, err := fill(fstest.MapFS{
			"docs/page.md": {Data: []byte("[1 %](r/a.json) of [all](r/a.json)")}, "docs/r/a.json": {Data: []byte(report)},
		}, "docs/page.md")
		if (err != nil) != (want == "") || err == nil && string(got) != want {
			t.Errorf("%s gives %q, %v", report, got, err)
		}
	}
}
