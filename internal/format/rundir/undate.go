package rundir

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dploda/dploda/internal/system/disk"
)

// The names of share/ and of its copy while they are exchanged.
const oldShare, newShare = ".share.old", ".share.new"

// Undate gives all that lies in share/ one time, since the times of its files tell how long the private
// stages took. A birth time cannot be set, so the folder is replaced by a copy. replaced is false
// where that cannot be done: it is a link or a mount point, is held open, or the disk has no room.
func (f *Folder) Undate() (replaced bool, _ error) {
	replaced = f.replaceShare() == nil
	if err := f.recoverShare(); err != nil {
		return false, err
	}
	now := time.Now()
	return replaced, fs.WalkDir(os.DirFS(f.Share()), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Type() == fs.ModeSymlink { // it leads to somebody's own file
			return err
		}
		return os.Chtimes(f.Share(filepath.FromSlash(path)), now, now)
	})
}

func (f *Folder) replaceShare() error {
	if info, err := os.Lstat(f.Share()); err != nil || !info.IsDir() {
		return cmp.Or(err, fs.ErrInvalid)
	}
	if err := os.CopyFS(f.Path(newShare), os.DirFS(f.Share())); err != nil {
		return err
	}
	if err := disk.SyncTree(f.Path(newShare)); err != nil {
		return err
	}
	if err := disk.Rename(f.Share(), f.Path(oldShare)); err != nil {
		return err
	}
	return disk.Rename(f.Path(newShare), f.Share())
}

// recoverShare leaves one whole share/, wherever replaceShare ended.
func (f *Folder) recoverShare() error {
	if disk.Exists(f.path, oldShare) {
		if disk.Exists(f.path, newShare) { // between the two renames
			if err := disk.RenameFolder(f.Path(oldShare), f.Share()); err != nil {
				return err
			}
		}
		if err := disk.SyncFolder(f.path); err != nil {
			return err
		}
	}
	return cmp.Or(os.RemoveAll(f.Path(oldShare)), os.RemoveAll(f.Path(newShare)))
}
