package tfevents

import (
	"bytes"
	"cmp"
	"os"
)

// File is an event file that is given all of its events again whenever it is opened. It keeps the
// bytes that are there as long as they are those that it would write: a TensorBoard that reads the
// file meanwhile goes on where it was, and sees no step twice.
type File struct {
	f   *os.File
	end int64 // of what was given
}

// Open opens or creates the file.
func Open(path string) (*File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	file := &File{f: f}
	if err := file.put(frame(version())); err != nil {
		f.Close()
		return nil, err
	}
	return file, nil
}

// Append writes an event, of a later step than those before it.
func (f *File) Append(e Event) error { return f.put(frame(e.encode())) }

func (f *File) put(record []byte) error {
	there := make([]byte, len(record))
	if n, _ := f.f.ReadAt(there, f.end); n < len(record) || !bytes.Equal(there, record) {
		if err := f.f.Truncate(f.end); err != nil {
			return err
		}
		if _, err := f.f.WriteAt(record, f.end); err != nil {
			return err
		}
	}
	f.end += int64(len(record))
	return nil
}

// Close takes away what was there and not given again.
func (f *File) Close() error { return cmp.Or(f.f.Truncate(f.end), f.f.Close()) }
