package rundir

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// InsideShareError refuses to write into a share, which must hold only what its run wrote.
type InsideShareError struct {
	Path  string
	Share string
}

func (e *InsideShareError) Error() string {
	return fmt.Sprintf("%s would be written into the share %s, which must hold only what its run wrote", e.Path, e.Share)
}

// RefuseInsideShare returns an InsideShareError if the path is a share or lies in one, by whatever links. The share may
// be a run's or a comparison's, finished or not, or a copy. The path need not exist.
func RefuseInsideShare(path string) error {
	folder, err := disk.Abs(path)
	if err != nil {
		return err
	}
	for folder != filepath.Dir(folder) {
		if isShare(folder) {
			return &InsideShareError{Path: path, Share: folder}
		}
		resolved, err := filepath.EvalSymlinks(folder)
		if err == nil && resolved != folder {
			folder = resolved
		} else {
			folder = filepath.Dir(folder)
		}
	}
	return nil
}

func isShare(folder string) bool {
	if filepath.Base(folder) == shareFolder && disk.Exists(filepath.Dir(folder), identityFile) && disk.Exists(filepath.Dir(folder), stagesFolder) {
		return true
	}
	listed := disk.Exists(folder, sums.File) || disk.Exists(folder, "privacy.json")
	return listed && (disk.Exists(folder, "report.html") || disk.Exists(folder, "comparison.html"))
}
