// Package tags keeps, in a site's state folder, the keyed tags of the images of
// every version of every data domain, so that images that come back under
// another name are known. Who has no key learns nothing from a tag, not even by
// guessing an image; the key and the tags stay inside the trust boundary.
package tags

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/system/disk"
)

// Size of a tag in bytes. Among 2³⁰ images two different ones have the same tag
// with probability below 2⁻⁶⁸.
const Size = 16

// Tag is a keyed hash of an image.
type Tag = [Size]byte

const (
	keyFile = "site.key"
	folder  = "domains"
)

// Store is the tags in one state folder.
type Store struct {
	stateDir string
	key      []byte
}

// Open reads the site's key. It makes one if there is none and no version of any
// data is known: tags that exist under a lost key could never be compared again.
func Open(stateDir string, versions int) (*Store, error) {
	path := filepath.Join(stateDir, keyFile)
	key, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && versions > 0:
		return nil, fmt.Errorf("the key of the site's image tags is missing (%s): without it nobody can tell whether images were charged before; restore it, or the whole state folder, from where it went", path)
	case errors.Is(err, fs.ErrNotExist):
		key = make([]byte, 32)
		rand.Read(key)
		err = checkpoint.WriteFile(path, key)
	case err == nil && len(key) != 32:
		err = fmt.Errorf("the key of the site's image tags is damaged (%s): it does not have 32 bytes", path)
	}
	if err != nil {
		return nil, err
	}
	return &Store{stateDir, key}, nil
}

// Key keys the tags.
func (s *Store) Key() []byte { return s.key }

// Format prints no key, whatever the verb.
func (s *Store) Format(f fmt.State, _ rune) { fmt.Fprint(f, "tags.Store(redacted)") }

// Names of the files of one version: pending until the ledger has its Attach.
const (
	suffix  = ".tags"
	pending = ".pending"
)

func (s *Store) path(version [16]byte) string {
	return filepath.Join(s.stateDir, folder, hex.EncodeToString(version[:])+suffix)
}

// Prepare stores the record of a version that is about to be attached to a domain; it is durable when Prepare returns.
func (s *Store) Prepare(version [16]byte, r Record) error {
	if err := disk.MakePrivate(filepath.Join(s.stateDir, folder)); err != nil {
		return err
	}
	if err := disk.SyncFolder(s.stateDir); err != nil {
		return err
	}
	return checkpoint.WriteFile(s.path(version)+pending, encode(s.key, version, r))
}

// Confirm says that the ledger holds the prepared version: from now on a ledger
// that does not know it was lost or rolled back. See Unknown.
func (s *Store) Confirm(version [16]byte) error {
	if err := disk.Rename(s.path(version)+pending, s.path(version)); err != nil {
		return err
	}
	return disk.SyncFolder(filepath.Join(s.stateDir, folder))
}

// Read returns the record of a version that was attached to a domain. That it
// is missing or damaged is an error: nothing can be admitted beside images that
// are not known.
func (s *Store) Read(version [16]byte) (Record, error) {
	path := s.path(version)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if s.Confirm(version) == nil { // a process ended before it did
			b, err = os.ReadFile(path)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return Record{}, fmt.Errorf("the image tags of a version of a data domain are missing (%s): without them nobody can tell whether images were charged before; restore the file", path)
	}
	if err != nil {
		return Record{}, err
	}
	r, err := decode(s.key, version, b)
	if errors.Is(err, disk.ErrNewerVersion) {
		return r, fmt.Errorf("the image tags in %s cannot be read: %w", path, err)
	}
	if err != nil {
		return r, fmt.Errorf("the image tags in %s are damaged, or another site's: %w; restore the file", path, err)
	}
	return r, nil
}

// Unknown returns the path of the confirmed tags of a version that is not among
// known, "" if there are none.
func Unknown(stateDir string, known [][16]byte) (string, error) {
	paths, err := filepath.Glob(filepath.Join(stateDir, folder, "*"+suffix))
	if err != nil {
		return "", err
	}
	for _, path := range paths {
		if !slices.ContainsFunc(known, func(v [16]byte) bool { return filepath.Base(path) == hex.EncodeToString(v[:])+suffix }) {
			return path, nil
		}
	}
	return "", nil
}

// RefusePrivate refuses images that are declared public if the state folder knows one of
// them as private. It is for those who use images without the ledger there: its files say
// enough. tagsOf is only asked where some images are known.
func RefusePrivate(stateDir string, tagsOf func(key []byte) ([]Tag, error)) error {
	paths, err := filepath.Glob(filepath.Join(stateDir, folder, "*"+suffix))
	if err != nil || len(paths) == 0 {
		return err
	}
	s, err := Open(stateDir, len(paths))
	if err != nil {
		return err
	}
	ours, err := tagsOf(s.key)
	if err != nil {
		return err
	}
	for _, path := range paths {
		version, err := hex.DecodeString(strings.TrimSuffix(filepath.Base(path), suffix))
		if err != nil || len(version) != 16 {
			return fmt.Errorf("%s is no file of image tags: move it away", path)
		}
		known, err := s.Read([16]byte(version))
		if err != nil {
			return err
		}
		if Share(known.Tags, ours) {
			return s.Overlap(fmt.Errorf("images that are declared public (data.public) belong to a private data domain of %s: without its budget nothing may be made of them; take them out", stateDir), known.Tags)
		}
	}
	return nil
}

// Share reports whether two ascending lists have a tag in common.
func Share(a, b []Tag) bool {
	for len(a) > 0 && len(b) > 0 {
		switch bytes.Compare(a[0][:], b[0][:]) {
		case 0:
			return true
		case -1:
			a = a[1:]
		default:
			b = b[1:]
		}
	}
	return false
}
