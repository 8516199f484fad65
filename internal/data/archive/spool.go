package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/dploda/dploda/internal/data/spool"
)

// newSpool reads a stream of at most so many bytes, so that it can be read at any place.
func newSpool(r io.Reader, most int64) (*spool.File, error) {
	s, err := spool.Create()
	if err != nil {
		return nil, fmt.Errorf("cannot be unpacked: %w", err)
	}
	switch _, err = io.Copy(s, io.LimitReader(r, most+1)); {
	case err != nil:
		err = fmt.Errorf("cannot be unpacked: %w", err)
	case s.Size() > most:
		err = errBomb
	default:
		return s, nil
	}
	s.Close()
	return nil, err
}

// ReaderAt reads an open file at any place, until it is closed.
func ReaderAt(f fs.File, size int64) (io.ReaderAt, io.Closer, error) {
	if r, ok := f.(io.ReaderAt); ok {
		return r, f, nil
	}
	defer f.Close()
	s, err := newSpool(f, size)
	return s, s, err
}

// Closers are closed together.
type Closers []io.Closer

func (all Closers) Close() error {
	var errs []error
	for _, c := range slices.Backward(all) {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
