package cluster

import (
	"io/fs"
	"path/filepath"

	"github.com/dploda/dploda/internal/replica/jobs"
)

// stateFolder is a coordinator's --state. Its methods return the paths in it.
type stateFolder string

const runFolderName = "run"

func (d stateFolder) path(parts ...string) string {
	return filepath.Join(string(d), filepath.Join(parts...))
}

func (d stateFolder) job(id jobs.ID) string { return d.path("jobs", id.String()) }
func (d stateFolder) run(id jobs.ID) string { return filepath.Join(d.job(id), runFolderName) }

// sizeOf adds up the sizes of the files below dir. It skips run folders, which have a file for each
// image, and files that vanish meanwhile.
func sizeOf(dir string) (bytes uint64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return nil
		case d.IsDir() && d.Name() == runFolderName:
			return fs.SkipDir
		case d.IsDir():
			return nil
		}
		if info, err := d.Info(); err == nil {
			bytes += uint64(info.Size())
		}
		return nil
	})
	return bytes
}
