package table

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"io/fs"
)

// ErrOverLimit says that a file is larger than ReadAtMost was allowed to read.
var ErrOverLimit = errors.New("over the limit")

// ReadAtMost reads a whole file of up to limit bytes. It refuses a larger one by its size, before reading it.
func ReadAtMost(file io.Reader, limit int64) ([]byte, error) {
	var size int64 // a pipe has none
	if f, ok := file.(fs.File); ok {
		if info, err := f.Stat(); err == nil {
			size = max(info.Size(), 0)
		}
	}
	if size > limit {
		return nil, ErrOverLimit
	}
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if _, err := content.ReadFrom(io.LimitReader(file, limit+1)); err != nil {
		return nil, err
	}
	if int64(content.Len()) > limit {
		return nil, ErrOverLimit
	}
	return content.Bytes(), nil
}

// expand returns what write unpacks of a file. It calls write twice, first only to count, so that a table
// over MaxBytes takes no memory.
func expand(write func(io.Writer) error) ([]byte, error) {
	var size byteCounter
	if err := write(&size); err != nil {
		return nil, err
	}
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	err := write(content)
	return content.Bytes(), err
}

// byteCounter counts what is written to it, and fails beyond MaxBytes.
type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	if *c += byteCounter(len(p)); *c > MaxBytes {
		return 0, ErrOverLimit
	}
	return len(p), nil
}

// unzipsOverLimit reports whether the members of a zip file declare more than MaxBytes together.
func unzipsOverLimit(content []byte) bool {
	z, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return false
	}
	var sum uint64
	for _, f := range z.File {
		sum += min(f.UncompressedSize64, MaxBytes+1)
	}
	return sum > MaxBytes
}
