package imports

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"testing"
)

// TestTheManualStaysShort counts words as `wc -w` does, in README.md and the pages under docs/
// that are not generated. To add text, take some out.
func TestTheManualStaysShort(t *testing.T) {
	const limit = 32_800
	root := os.DirFS("../..")
	pages := []string{"README.md"}
	err := fs.WalkDir(root, "docs", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" {
			pages = append(pages, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for _, name := range pages {
		text, err := fs.ReadFile(root, name)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.HasPrefix(text, []byte("<!-- Generated")) {
			words := len(bytes.Fields(text))
			t.Logf("%5d %s", words, name)
			total += words
		}
	}
	if total > limit {
		t.Errorf("the manual has %d words, %d more than its limit of %d", total, total-limit, limit)
	}
}
