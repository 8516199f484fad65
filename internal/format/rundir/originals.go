package rundir

import (
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// People open share/ while a run is under way, and add, change or take away files. So a run never reads that folder,
// nor lists what lies there. It writes and reads its originals, in private/, and records their hashes at the end of
// each stage. share/ gets copies.

// originalsFolder, in private/, has the record, and a folder share/ with the originals until the run is complete.
const originalsFolder = "originals"

// discarded is the name of the originals while they are being removed.
const discarded = "discarded"

// UseOriginals makes Share, and all paths that begin with share/, lead to the originals, unless these have been
// discarded at the run's end. It brings them back to what the last finished stage left: it removes what an interrupted
// one has added, and replaces what is damaged by its copy. It returns the names of files that have no sound copy either.
func (f *Folder) UseOriginals() (lost []string, err error) {
	if f.Done(StageReport) && !f.keepsOriginals() {
		return nil, nil
	}
	f.hasOriginals = true
	if err := os.MkdirAll(f.Share(), 0o755); err != nil {
		return nil, Explain(f.Share(), err)
	}
	f.written, err = sums.Read(f.Private(originalsFolder))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	found, err := hashAll(f.Share())
	if err != nil {
		return nil, err
	}
	if err := f.removeUnrecorded(found); err != nil {
		return nil, err
	}
	return f.restore(found)
}

// keepsOriginals reports whether the folder has originals, and their record.
func (f *Folder) keepsOriginals() bool {
	return disk.Exists(f.Private(originalsFolder, sums.File)) && disk.Exists(f.Private(originalsFolder, shareFolder))
}

// removeUnrecorded removes those of the originals that are not as the record has them.
func (f *Folder) removeUnrecorded(found sums.List) error {
	for name, hash := range found {
		if hash == f.written[name] {
			continue
		}
		if err := os.Remove(f.Share(name)); err != nil {
			return Explain(f.Share(name), err)
		}
	}
	return removeEmptyFolders(f.Share())
}

// restore copies back from share/ the recorded files that were not found, and returns the names of those that it lacks.
func (f *Folder) restore(found sums.List) ([]string, error) {
	var lost []string
	restored := false
	for _, name := range slices.Sorted(maps.Keys(f.written)) {
		if found[name] == f.written[name] {
			continue
		}
		shown, err := sums.HashFile(f.Shown(name))
		if err != nil || shown != f.written[name] {
			lost = append(lost, name)
			continue
		}
		if _, err := copyFile(f.Shown(name), f.Share(name)); err != nil {
			return nil, Explain(f.Share(name), err)
		}
		restored = true
	}
	if restored {
		return lost, disk.SyncTree(f.Share())
	}
	return lost, nil
}

// record stores the hashes of the originals.
func (f *Folder) record(list sums.List) error {
	folder := f.Private(originalsFolder)
	if err := list.Write(folder); err != nil {
		return Explain(folder, err)
	}
	f.written = list
	return nil
}

// FinishStage records the originals, copies them into share/, and marks the stage that wrote them as done.
func (f *Folder) FinishStage(stage string) error {
	if !f.hasOriginals || f.handedOut != nil {
		return f.MarkDone(stage)
	}
	list, err := hashAll(f.Share())
	if err != nil {
		return err
	}
	if f.written == nil || !maps.Equal(list, f.written) {
		if err := f.show(list); err != nil {
			return err
		}
	}
	return f.MarkDone(stage)
}

// Conclude frees the room of a complete run's originals, whose record stays.
func (f *Folder) Conclude() error {
	gone := f.Private(originalsFolder, discarded)
	if err := os.RemoveAll(gone); err != nil {
		return err
	}
	if !f.hasOriginals {
		return nil
	}
	if f.handedOut == nil {
		if err := f.copyAnew(f.written); err != nil {
			return err
		}
	}
	if err := disk.Rename(f.Share(), gone); err != nil { // so that a part of them is never taken for all
		return err
	}
	f.hasOriginals = false
	return os.RemoveAll(gone)
}

// hashAll hashes all files of a folder, its own list too.
func hashAll(folder string) (sums.List, error) {
	list := sums.List{}
	if err := list.AddAll(folder); err != nil {
		return nil, err
	}
	return list, list.Add(folder, sums.File)
}

// copyFile makes a new file, with the folders above it, and returns the hash of what it wrote.
func copyFile(from, to string) (sums.Hash, error) {
	source, err := os.Open(from)
	if err != nil {
		return sums.Hash{}, err
	}
	defer source.Close()
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return sums.Hash{}, err
	}
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return sums.Hash{}, err
	}
	defer target.Close()
	hash := sha256.New()
	if _, err := io.Copy(io.MultiWriter(target, hash), source); err != nil {
		return sums.Hash{}, err
	}
	return sums.Hash(hash.Sum(nil)), target.Close()
}

// removeEmptyFolders removes the folders below this one that hold no file.
func removeEmptyFolders(folder string) error {
	var below []string
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && name != "." {
			below = append(below, filepath.Join(folder, name))
		}
		return err
	})
	for _, path := range slices.Backward(below) {
		_ = os.Remove(path) // It fails, as it should, unless the folder is empty.
	}
	return err
}
