package archive

import (
	"crypto/sha256"
	"io"
	"io/fs"
	"iter"
	"path"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
)

// PossiblePaths are the paths that a file can get, depending on what lies beside it: folders that
// hold everything are dropped, and the names of archives are added if there are several. The
// result depends on the file alone.
func (a FS) PossiblePaths(name string) (paths []string) {
	at := path.Join(a.folder, name)
	if f := a.entries[at]; f.origin != nil {
		at = strings.TrimPrefix(at, f.origin.folder+"/")
		set, stem := SetOf(f.origin.archive), Stem(f.origin.archive)
		paths = []string{path.Join(set, stem, at), path.Join(set, at), path.Join(stem, at)}
	}
	for more := true; more; _, at, more = strings.Cut(at, "/") {
		paths = append(paths, at)
	}
	return paths
}

// origin is an archive that was mounted without a mode, and the folder that it became.
type origin struct{ archive, folder string }

// duplicate is two files with one path.
type duplicate struct {
	path          string
	first, second Entry
}

// Overwritten yields the paths at which a file hides one with other content.
func (a FS) Overwritten() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, d := range a.duplicates {
			if d.first.digest() != d.second.digest() && !yield(d.path) {
				return
			}
		}
	}
}

// digest hashes as much of a file as can be read.
func (f *Entry) digest() [sha256.Size]byte {
	sum := sha256.New()
	if f.mode.IsRegular() {
		if r, err := f.open(); err == nil {
			_, _ = io.Copy(sum, r)
			r.Close()
		}
	}
	return [sha256.Size]byte(sum.Sum(nil))
}

// MountAlone mounts the archives at the top of a folder as if no folder or image lay beside them.
// It returns nil if there are none that can be read. Closing the result leaves the folder open.
func MountAlone(t datadir.Dir) fs.FS {
	archives, others, _ := topFiles(t)
	if len(archives) == 0 {
		return nil
	}
	a, err := mountFiles(t.FS, archives, others)
	if err != nil {
		return nil
	}
	return a.innermost()
}
