package checkpoint

import "os"

// directorySlack is reserved beyond a file's size and freed just before its rename, which may
// need another block for the directory.
const directorySlack = 16 << 10

// Reserve preallocates disk space for the next Put of up to size bytes, so that a disk which is
// full fails now rather than then. The space is held until that Put or Release.
func (s *Store) Reserve(size int) error {
	if f := s.reserved.Load(); f != nil {
		if info, err := f.Stat(); err == nil && info.Size() >= int64(size+directorySlack) {
			return nil
		}
	}
	s.Release()
	f, err := s.create()
	if err != nil {
		return explain(s.dir, err)
	}
	// Written, not fallocated: every file system supports that, and Put overwrites the same pages.
	zeros := make([]byte, 64<<10)
	for left := size + directorySlack; left > 0 && err == nil; left -= len(zeros) {
		_, err = f.WriteAt(zeros[:min(left, len(zeros))], int64(size+directorySlack-left))
	}
	if err != nil {
		discard(f)
		return explain(s.dir, err)
	}
	s.reserved.Store(f)
	return nil
}

// Release frees the space that Reserve holds, if any.
func (s *Store) Release() {
	if f := s.reserved.Swap(nil); f != nil {
		discard(f)
	}
}

// take returns the reserved file, or else a new one.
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
	return os.CreateTemp(s.dir, temporary+"*")
}

func discard(f *os.File) {
	f.Close()
	os.Remove(f.Name())
}
