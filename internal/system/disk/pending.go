package disk

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Pending is a temporary file that replaces its destination once it is complete.
type Pending struct {
	*os.File
	path string
}

// Begin creates a Pending file beside path. The system's temporary folder would not do: everybody
// may list it, and nobody would look there for what a killed process has left.
func Begin(path string, mode fs.FileMode) (*Pending, error) {
	f, err := CreateTemp(filepath.Dir(path), "."+filepath.Base(path), mode)
	if err != nil {
		return nil, err
	}
	return &Pending{f, path}, nil
}

// CloseAtomicallyReplace syncs the file and renames it to its destination.
func (p *Pending) CloseAtomicallyReplace() error {
	if err := errors.Join(p.Sync(), p.Close()); err != nil {
		return err
	}
	return Rename(p.Name(), p.path)
}

// Cleanup removes the temporary file. After CloseAtomicallyReplace there is none.
func (p *Pending) Cleanup() error {
	p.Close()
	return os.RemoveAll(p.Name())
}

// Replace stores content at path, whole or not at all; a file that is there keeps its mode.
func Replace(path string, content []byte, mode fs.FileMode) error {
	f, err := Begin(path, mode)
	if err != nil {
		return err
	}
	defer f.Cleanup()
	if err := f.keepMode(); err != nil {
		return err
	}
	if _, err := f.Write(content); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}

// keepMode copies the mode of the destination, if that exists.
func (p *Pending) keepMode() error {
	old, err := os.Lstat(p.path)
	if err != nil || !old.Mode().IsRegular() {
		return nil
	}
	own, err := p.Stat()
	if err != nil || own.Mode() == old.Mode() { // some file systems refuse every chmod
		return err
	}
	return p.Chmod(old.Mode().Perm())
}

// CreateTemp creates a new file in dir, named by prefix and a random number.
func CreateTemp(dir, prefix string, mode fs.FileMode) (*os.File, error) {
	return createNew(tempName(dir, prefix), mode)
}

func tempName(dir, prefix string) string {
	var b [8]byte
	rand.Read(b[:])
	return filepath.Join(dir, fmt.Sprintf("%s%019d", prefix, binary.LittleEndian.Uint64(b[:])>>1))
}
