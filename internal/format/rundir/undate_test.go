package rundir

import (
	"cmp"
	"os"
	"testing"

	"github.com/dploda/dploda/internal/system/disk"
)

func folderWithShare(t *testing.T) *Folder {
	f, err := Open(t.TempDir(), "hash", nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmp.Or(os.Mkdir(f.Share("images"), 0o755), f.WriteFile("share/images/1.png", []byte("pixels")), f.Close()); err != nil {
		t.Fatal(err)
	}
	return f
}

func checkOneShare(t *testing.T, f *Folder) {
	t.Helper()
	content, err := os.ReadFile(f.Share("images", "1.png"))
	if string(content) != "pixels" || disk.Exists(f.path, oldShare) || disk.Exists(f.path, newShare) {
		t.Errorf("%q, %v, or a copy is left", content, err)
	}
}

// A birth time belongs to the inode.
func TestUndateLeavesNoInodeOfTheRun(t *testing.T) {
	f, before := folderWithShare(t), map[string]os.FileInfo{}
	for _, name := range []string{".", "images", "images/1.png"} {
		before[name], _ = os.Stat(f.Share(name))
		os.SameFile(before[name], before[name]) // Windows reads a file's id at first use
	}
	if replaced, err := f.Undate(); !replaced || err != nil {
		t.Fatal(replaced, err)
	}
	for name, then := range before {
		if now, err := os.Stat(f.Share(name)); err != nil || os.SameFile(then, now) {
			t.Errorf("%s keeps its birth time: %v", name, err)
		}
	}
	checkOneShare(t, f)
}

func TestShareSurvivesACrashWhileItIsReplaced(t *testing.T) {
	for renames := range 3 {
		f := folderWithShare(t)
		err := os.CopyFS(f.Path(newShare), os.DirFS(f.Share()))
		for _, names := range [][2]string{{"share", oldShare}, {newShare, "share"}}[:renames] {
			err = cmp.Or(err, os.Rename(f.Path(names[0]), f.Path(names[1])))
		}
		again, failed := New(f.path)
		if err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		checkOneShare(t, again)
		again.Close()
	}
}
