package rundir

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// HandedOut is what HandOut has done.
type HandedOut struct {
	List sums.Hash // of the list of files
	// Dated says that the folder share/ itself keeps its birth time, as a link or a mount point does.
	Dated bool
	// SetAside says that SetAsideFolder has files.
	SetAside bool
}

// HandOut lists the originals, and completes share/ with them and their list.
func (f *Folder) HandOut() (*HandedOut, error) {
	if err := sums.WriteAttributes(f.Share()); err != nil {
		return nil, Explain(f.Share(), err)
	}
	list := sums.List{}
	if err := list.AddAll(f.Share()); err != nil {
		return nil, err
	}
	if err := list.Write(f.Share()); err != nil {
		return nil, Explain(f.Share(), err)
	}
	list[sums.File] = list.Hash()
	if err := f.copyAnew(list); err != nil {
		return nil, err
	}
	return f.handedOut, nil
}

// copyAnew is show that gives all of share/ one time, since the times of the files would tell how long the private
// stages took. A birth time cannot be set, so no earlier copy is kept.
func (f *Folder) copyAnew(list sums.List) error {
	lacking, err := f.sortOut(list, false)
	if err != nil {
		return err
	}
	if err := f.record(list); err != nil {
		return err
	}
	replaced := removeRealFolder(f.Shown())
	if err := f.copyOut(lacking); err != nil {
		return err
	}
	f.handedOut = &HandedOut{List: list[sums.File], Dated: !replaced, SetAside: disk.Exists(f.Private(SetAsideFolder))}
	return setTimes(f.Shown(), time.Now())
}

// show records the originals with these hashes, and brings share/ up to date with them.
func (f *Folder) show(list sums.List) error {
	lacking, err := f.sortOut(list, true)
	if err != nil {
		return err
	}
	if err := f.record(list); err != nil {
		return err
	}
	return f.copyOut(lacking)
}

// sortOut makes room in share/ for the listed originals. It deletes the run's earlier copies, apart from the current
// ones if keep is set, and sets all other files aside. It returns the part of the list that is to be copied.
func (f *Folder) sortOut(list sums.List, keep bool) (sums.List, error) {
	if err := os.MkdirAll(f.Shown(), 0o755); err != nil {
		return nil, Explain(f.Shown(), err)
	}
	names, err := sums.Names(f.Shown())
	if err != nil {
		return nil, err
	}
	if disk.Exists(f.Shown(sums.File)) {
		names = append(names, sums.File)
	}
	lacking := maps.Clone(list)
	for _, name := range names {
		want, listed := list[name]
		hash, regular := hashRegular(f.Shown(name))
		current := regular && hash == want
		switch {
		case current && keep:
			delete(lacking, name)
		case name == EventsFile && !listed: // TensorBoard may be reading it
		case current, regular && hash == f.written[name], name == EventsFile, regular && f.cutShort(name):
			err = os.Remove(f.Shown(name))
		default:
			err = setAside(f.path, name)
		}
		if err != nil {
			return nil, Explain(f.Shown(name), err)
		}
	}
	return lacking, removeEmptyFolders(f.Shown())
}

// hashRegular hashes a file, and returns false for a link, and for all else that cannot be read as a file.
func hashRegular(file string) (sums.Hash, bool) {
	info, err := os.Lstat(file)
	if err != nil || !info.Mode().IsRegular() {
		return sums.Hash{}, false
	}
	hash, err := sums.HashFile(file)
	return hash, err == nil
}

// cutShort reports whether a file of share/ is the beginning of its original, as when a copy was interrupted.
func (f *Folder) cutShort(name string) bool {
	original, err := os.ReadFile(f.Share(name))
	if err != nil {
		return false
	}
	shown, err := disk.ReadRegular(f.Shown(name), int64(len(original)))
	return err == nil && bytes.HasPrefix(original, shown)
}

// copyOut copies the listed originals into share/. The list of files goes first, so that a share which is left
// incomplete does not verify.
func (f *Folder) copyOut(list sums.List) error {
	if err := os.MkdirAll(f.Shown(), 0o755); err != nil {
		return Explain(f.Shown(), err)
	}
	names := slices.Sorted(maps.Keys(list))
	if i := slices.Index(names, sums.File); i > 0 {
		names[0], names[i] = names[i], names[0]
	}
	for _, name := range names {
		hash, err := copyFile(f.Share(name), f.Shown(name))
		if err != nil {
			return Explain(f.Shown(name), err)
		}
		if hash != list[name] {
			return fmt.Errorf("%s has changed while it was copied", f.Share(name))
		}
	}
	if err := disk.SyncTree(f.Shown()); err != nil {
		return Explain(f.Shown(), err)
	}
	return Explain(f.path, disk.SyncFolder(f.path))
}

// removeRealFolder removes an empty folder, and reports whether it did. A link to one stays.
func removeRealFolder(folder string) bool {
	info, err := os.Lstat(folder)
	if err != nil || !info.IsDir() {
		return false
	}
	return os.Remove(folder) == nil
}

func setTimes(folder string, to time.Time) error {
	return fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type() == fs.ModeSymlink { // it leads to somebody's own file
			return err
		}
		return os.Chtimes(filepath.Join(folder, name), to, to)
	})
}
