package checkpoint

import (
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// directorySlack is reserved beyond a file's size and freed just before its rename, which may
// need another block for the directory.
const directorySlack = 16 << 10

// Reserve preallocates disk space for the next Put of up to size bytes, so that a disk which is
// full fails now rather than then. The space is held until that Put or Release.
func (s *Store) Reserve(size int) error {
	f, err := s.take()
	if err != nil {
		return explain(s.dir, err)
	}
	if err := extend(f, int64(size+directorySlack)); err != nil {
		discard(f)
		return explain(s.dir, err)
	}
	if other := s.reserved.Swap(f); other != nil {
		discard(other)
	}
	return nil
}

// extend makes f at least size bytes long. It writes zeros, which every file system supports, unlike
// fallocate.
func extend(f *os.File, size int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	for at := info.Size(); at < size && err == nil; at += int64(len(zeros)) {
		_, err = f.WriteAt(zeros[:min(size-at, int64(len(zeros)))], at)
	}
	return err
}

var zeros [64 << 10]byte

// Recycle is like Keep, but holds the dropped files for later Puts to overwrite, until Release. Overwriting a file
// takes half as long as writing a new one and removing the old. Use it only for files of one size that hold no
// secret, since their bytes stay on the disk meanwhile.
func (s *Store) Recycle(keep func(Ref) bool) error {
	return s.drop(keep, func(path string) error {
		spare := filepath.Join(s.dir, temporary+filepath.Base(path))
		if err := disk.Rename(path, spare); err != nil {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.spares = append(s.spares, spare)
		return nil
	})
}

// Release frees the space that Reserve and Recycle hold, if any.
func (s *Store) Release() {
	if f := s.reserved.Swap(nil); f != nil {
		discard(f)
	}
	for spare := s.nextSpare(); spare != ""; spare = s.nextSpare() {
		os.Remove(spare)
	}
}

// nextSpare takes a recycled file off the list. It returns "" if there is none.
func (s *Store) nextSpare() (path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.spares); n > 0 {
		path, s.spares = s.spares[n-1], s.spares[:n-1]
	}
	return path
}

// take returns the reserved file, or else a recycled or a new one.
func (s *Store) take() (*os.File, error) {
	if f := s.reserved.Swap(nil); f != nil {
		return f, nil
	}
	return s.create()
}

func (s *Store) create() (*os.File, error) {
	if _, err := s.check("create"); err != nil {
		return nil, err
	}
	if spare := s.nextSpare(); spare != "" {
		if f, err := os.OpenFile(spare, os.O_WRONLY, 0); err == nil {
			if disk.HasOneName(f) { // a backup made of hard links must keep its content
				return f, nil
			}
			discard(f)
		}
	}
	return os.CreateTemp(s.dir, temporary+"*")
}

func discard(f *os.File) {
	f.Close()
	os.Remove(f.Name())
}
