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
	for name, generate := range outputs {
		have, _ := fs.ReadFile(root, name)
		if want, err := generate(root, name); err != nil || !bytes.Equal(have, want) {
			t.Errorf("%s has other figures than its reports (%v): go run -C tools ./results", name, err)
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

func TestFillFollowsPointers(t *testing.T) {
	for pointer, want := range map[string]string{"/rows/1/x": "[25.0 %](a.json#/rows/1/x)", "/rows/2/x": "", "/rows": "", "/other": ""} {
		got, err := fill(fstest.MapFS{
			"page.md": {Data: []byte("[1 %](a.json#" + pointer + ")")},
			"a.json":  {Data: []byte(`{"classifier_accuracy": 0.9, "rows": [{"x": 0.5}, {"x": 0.25}]}`)},
		}, "page.md")
		if (err != nil) != (want == "") || err == nil && string(got) != want {
			t.Errorf("%s gives %q, %v", pointer, got, err)
		}
	}
}

func TestTablesShowTheirRecords(t *testing.T) {
	root := fstest.MapFS{
		recordsFolder + "a.json":       {Data: []byte(`{"title": "A", "synthetic": {"cnn": 1, "probe": 2, "distance": 3}, "without": {"guide": {"cnn": 4}}}`)},
		recordsFolder + "damaged.json": {Data: []byte("{")},
	}
	const comment = "<!-- suite parts: a -->\n\n"
	want := comment + "| set | drawn with | cnn | probe | distance |\n|---|---|---|---|---|\n| A | all parts | 1.0 | 2.0 | 3 |\n|  | no guide | 4.0 | 0.0 | 0 |\n\ntext\n"
	if got, err := fillTables(root, []byte(comment+"| old |\n\ntext\n")); err != nil || string(got) != want {
		t.Errorf("got %q, %v", got, err)
	}
	for _, rows := range []string{"parts: a damaged", "parts: c", "other: a"} {
		if _, err := fillTables(root, []byte("<!-- suite "+rows+" -->\n\n")); err == nil {
			t.Errorf("%s is accepted", rows)
		}
	}
}
