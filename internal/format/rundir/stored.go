package rundir

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/dploda/dploda/internal/system/disk"
)

// This file reads the folders of stored runs that have no originals. Those wrote straight into share/, and at their
// end exchanged it for a copy.

// The names of share/ and of its copy while they were exchanged.
const oldShare, newShare = ".share.old", ".share.new"

// recoverShare leaves one whole share/, wherever that exchange ended.
func (f *Folder) recoverShare() error {
	if disk.Exists(f.path, oldShare) {
		if disk.Exists(f.path, newShare) { // between the two renames
			if err := disk.RenameFolder(f.Path(oldShare), f.Shown()); err != nil {
				return err
			}
		}
		if err := disk.SyncFolder(f.path); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(f.Path(oldShare)); err != nil {
		return err
	}
	return os.RemoveAll(f.Path(newShare))
}

// LacksRecord reports whether the run has finished a stage without recording what that wrote.
func (f *Folder) LacksRecord() bool {
	marks, _ := disk.Entries(f.Path(stagesFolder)) // New has made the folder
	finishedOne := slices.ContainsFunc(marks, func(mark fs.DirEntry) bool { return mark.Name() != MarkAdmitted })
	return f.hasOriginals && f.written == nil && finishedOne
}

// TakeOver makes originals of those of the named files that share/ has. It is for a folder that LacksRecord.
func (f *Folder) TakeOver(names []string) error {
	for _, name := range names {
		_, err := copyFile(f.Shown(name), f.Share(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Explain(f.Share(name), err)
		}
	}
	return disk.SyncTree(f.Share())
}
