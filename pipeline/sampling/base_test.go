package sampling

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestTheBaseIsFoundByItsHash: one of another hash is never taken, wherever it lies.
func TestTheBaseIsFoundByItsHash(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, false)
	root := t.TempDir()
	share := filepath.Join(root, "site", "run", "it", "share")
	must(t, errors.Join(os.MkdirAll(filepath.Dir(share), 0o700), os.Rename(r.share, share)))
	files := SharedFiles{Run: share}
	missing := func(why string) {
		t.Helper()
		_, err := openShared(files)
		if want := "neither shipped with dploda nor near that file (sha256 "; err == nil || !strings.Contains(err.Error(), want) || !strings.HasSuffix(err.Error(), ": give its folder with --base") {
			t.Errorf("%s: %v", why, err)
		}
	}
	found := func(place ...string) {
		t.Helper()
		folder := filepath.Join(append([]string{root, "site"}, place...)...)
		must(t, os.CopyFS(folder, os.DirFS(r.files.Base)))
		m, err := openShared(files)
		if err != nil || m.base.Source != folder {
			t.Errorf("with a base in %s: %v", folder, err)
		}
		must(t, os.RemoveAll(folder))
	}
	missing("no base")
	must(t, os.CopyFS(filepath.Join(root, "site", "base"), os.DirFS(tinyBase(t, 2))))
	missing("another base")
	found("run", "it", "base")
	found("bases", "mine")
	found("any")
	must(t, os.CopyFS(filepath.Join(root, "base"), os.DirFS(r.files.Base)))
	missing("a base outside the site")

	m, err := openShared(r.files.at(share))
	must(t, err)
	if b, err := findBase(files, tinyBase(t, 2), m.base.Hash); err == nil {
		t.Errorf("the config names another base by now, and %s is taken", b.Source)
	}
	if _, err := findBase(SharedFiles{Adapter: filepath.Join(share, AdapterFile)}, r.files.Base, m.base.Hash); err != nil {
		t.Errorf("where the config says: %v", err)
	}
}

func (f SharedFiles) at(run string) SharedFiles {
	f.Run = run
	return f
}
