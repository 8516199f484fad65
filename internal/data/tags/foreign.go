package tags

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Versions lists the data versions that have tags in a state folder. It includes pending ones,
// because a follower confirms a version only when it first reads it.
func Versions(stateDir string) (versions [][16]byte) {
	entries, _ := os.ReadDir(filepath.Join(stateDir, folder)) // no folder, no versions
	for _, e := range entries {
		name, ok := strings.CutSuffix(strings.TrimSuffix(e.Name(), pending), suffix)
		if version, err := hex.DecodeString(name); ok && err == nil && len(version) == 16 {
			versions = append(versions, [16]byte(version))
		}
	}
	return versions
}

// RefuseOverlap calls refusal for each of a state folder's versions that shares an image with tagsOf,
// and returns its first error as an *Overlap. It writes nothing, so another process may be using the folder.
func RefuseOverlap(stateDir string, versions [][16]byte, tagsOf func(key []byte) ([]Tag, error), refusal func(version [16]byte) error) error {
	if len(versions) == 0 {
		return nil
	}
	s, err := Open(stateDir, len(versions))
	if err != nil {
		return err
	}
	ours, err := tagsOf(s.key)
	if err != nil {
		return err
	}
	for _, version := range versions {
		known, err := s.Peek(version)
		if err != nil {
			return err
		}
		if !Share(known.Tags, ours) {
			continue
		}
		if err := refusal(version); err != nil {
			return s.Overlap(err, known.Tags)
		}
	}
	return nil
}

// Peek is Read for a folder that another process may be using: it confirms nothing.
func (s *Store) Peek(version [16]byte) (Record, error) {
	b, err := os.ReadFile(s.path(version) + pending) // first, for it may be confirmed meanwhile
	if errors.Is(err, fs.ErrNotExist) {
		b, err = os.ReadFile(s.path(version))
	}
	if err != nil {
		return Record{}, err
	}
	r, err := decode(s.key, version, b)
	if err != nil {
		return r, fmt.Errorf("the image tags in %s cannot be read, so it is unknown whether that ledger has charged these images: %w", s.path(version), err)
	}
	return r, nil
}
