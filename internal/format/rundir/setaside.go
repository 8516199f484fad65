package rundir

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// SetAsideFolder, in private/, gets the files of share/ that the run did not write. They may be anything, such as a
// real image, so they are neither handed out nor deleted.
const SetAsideFolder = "set-aside"

// CompareShare holds the share/ of a complete run or comparison against the list of what was written. It finds no
// difference where there is no list, as with stored runs.
func CompareShare(folder string) (*sums.Differences, error) {
	share := filepath.Join(folder, shareFolder)
	list, err := sums.Read(filepath.Join(folder, "private", originalsFolder))
	want, recorded := list[sums.File]
	if err == nil && !recorded || errors.Is(err, fs.ErrNotExist) {
		list, err = sums.Read(share)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return &sums.Differences{}, nil
	}
	if err != nil {
		return nil, err
	}
	delete(list, sums.File)
	d, err := list.Compare(share)
	if err != nil || !recorded {
		return d, err
	}
	shown, err := sums.Read(share)
	if errors.Is(err, fs.ErrNotExist) {
		d.Missing = append(d.Missing, sums.File)
	} else if err != nil || shown.Hash() != want {
		d.Changed = append(d.Changed, sums.File)
	}
	return d, nil
}

// ClearShare sets aside the files that were added to the share/ of a complete run or comparison. It returns their
// number, and the differences that remain: those cannot be mended, since the originals are gone.
func ClearShare(folder string) (int, *sums.Differences, error) {
	d, err := CompareShare(folder)
	if err != nil || d.Extra == nil {
		return 0, d, err
	}
	share := filepath.Join(folder, shareFolder)
	for _, name := range d.Extra {
		if err := setAside(folder, name); err != nil {
			return 0, nil, Explain(filepath.Join(share, name), err)
		}
	}
	moved := len(d.Extra)
	d.Extra = nil
	return moved, d, removeEmptyFolders(share)
}

// setAside moves a file from a folder's share/ to the same path in SetAsideFolder, where it replaces none.
func setAside(folder, name string) error {
	private := filepath.Join(folder, "private")
	if !disk.Exists(private) {
		if err := disk.MakePrivate(private); err != nil {
			return err
		}
	}
	target := filepath.Join(private, SetAsideFolder, name)
	if os.MkdirAll(filepath.Dir(target), 0o700) != nil { // An earlier file may have the name of one of its folders.
		target = filepath.Join(private, SetAsideFolder, path.Base(name))
		if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
			return err
		}
	}
	ending := path.Ext(name)
	target = disk.Vacant(strings.TrimSuffix(target, ending), ending, func([]byte) bool { return false })
	source := filepath.Join(folder, shareFolder, name)
	err := disk.Rename(source, target)
	if err == nil {
		return nil
	}
	if _, regular := hashRegular(source); !regular {
		return err
	}
	// share/ is on another disk.
	if _, err := copyFile(source, target); err != nil {
		return err
	}
	if err := disk.SyncTree(filepath.Dir(target)); err != nil {
		return err
	}
	return os.Remove(source)
}
