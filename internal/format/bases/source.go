package bases

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// Source is a base in files of this machine.
type Source struct {
	Manifest
	paths    []string          // of Manifest.Files
	contents map[string][]byte // of the files that are in memory, by name
}

// Open hashes the files of the base in folder, given by what a base calls them.
// They are going to be everybody's: links and whatever else is no plain file are
// refused, and so are files that are too long to be a base's.
func Open(folder string, paths map[string]string) (*Source, error) {
	return OpenWith(folder, paths, nil)
}

// OpenWith is Open, but takes the files that contents names from there instead of from their paths.
func OpenWith(folder string, paths map[string]string, contents map[string][]byte) (*Source, error) {
	s := &Source{contents: contents}
	for _, known := range files {
		path, ok := paths[known.name]
		if !ok {
			continue
		}
		if above := filepath.Dir(path); filepath.Clean(above) != filepath.Clean(folder) {
			if err := refuseLink(above); err != nil {
				return nil, err
			}
		}
		f, err := s.hashFile(path, known.name, known.most)
		if err != nil {
			return nil, err
		}
		s.Files, s.paths = append(s.Files, f), append(s.paths, path)
	}
	if err := s.check(); err != nil {
		return nil, fmt.Errorf("base %s: %w", folder, err)
	}
	return s, nil
}

func refuseLink(path string) error {
	info, err := os.Lstat(path)
	if err == nil && info.Mode()&os.ModeSymlink != 0 {
		err = fmt.Errorf("%s is a link, and what it leads to might be no part of the base, which becomes everybody's in the cluster: copy the folder with 'cp -rL' and name the copy", path)
	}
	return err
}

func (s *Source) hashFile(path, name string, most int64) (f File, err error) {
	if err := refuseLink(path); err != nil {
		return f, err
	}
	if content, ok := s.contents[name]; ok {
		return hashPieces(bytes.NewReader(content), File{Name: name, Size: int64(len(content))}, path, most)
	}
	file, err := os.OpenFile(path, openFlags, 0) // it may have become a link, or a pipe
	if err != nil {
		return f, err
	}
	defer file.Close()
	info, err := file.Stat()
	switch {
	case err != nil:
		return f, err
	case !info.Mode().IsRegular():
		return f, fmt.Errorf("%s is not a plain file, so it is no part of a base", path)
	}
	return hashPieces(file, File{Name: name, Size: info.Size()}, path, most)
}

func hashPieces(file io.Reader, f File, path string, most int64) (File, error) {
	if f.Size < 1 || f.Size > most {
		return f, fmt.Errorf("%s has %d bytes; this file of a base may have 1 to %d", path, f.Size, most)
	}
	piece := make([]byte, PieceSize)
	for k := 0; int64(k)*PieceSize < f.Size; k++ {
		b := piece[:f.length(k)]
		if _, err := io.ReadFull(file, b); err != nil {
			return f, fmt.Errorf("%s cannot be read whole: %w", path, err)
		}
		f.Pieces = append(f.Pieces, sha256.Sum256(b))
	}
	return f, nil
}

// Piece reads a piece by its place in Pieces.
func (s *Source) Piece(k int) ([]byte, error) {
	for i, f := range s.Files {
		if k >= len(f.Pieces) {
			k -= len(f.Pieces)
			continue
		}
		if content, ok := s.contents[f.Name]; ok {
			return readPiece(bytes.NewReader(content), f, k)
		}
		file, err := os.OpenFile(s.paths[i], openFlags, 0)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		b, err := readPiece(file, f, k)
		if err != nil {
			return nil, fmt.Errorf("%s has changed since it was hashed: submit it again", s.paths[i])
		}
		return b, nil
	}
	return nil, errors.New("a base has no such piece")
}

var errDamaged = errors.New("its hash is another")

// readPiece is piece k of a file, if the file holds it whole.
func readPiece(from io.ReaderAt, f File, k int) ([]byte, error) {
	b := make([]byte, f.length(k))
	if _, err := from.ReadAt(b, int64(k)*PieceSize); err != nil {
		return nil, err
	}
	return b, f.verify(k, b)
}

func (f File) verify(k int, b []byte) error {
	if int64(len(b)) != f.length(k) || sha256.Sum256(b) != f.Pieces[k] {
		return errDamaged
	}
	return nil
}
