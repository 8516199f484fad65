package checkpoint

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dploda/dploda/internal/system/disk"
)

// Ref names a stored file: a label, which need not be unique, and the SHA-256
// hash of its bytes.
type Ref struct {
	Label string
	Hash  [32]byte
}

func (r Ref) filename() string { return r.Label + "." + hex.EncodeToString(r.Hash[:]) + suffix }

const (
	suffix    = ".dploda"
	temporary = ".tmp-"
)

// Errors of Get.
var (
	ErrNotFound = errors.New("there is no such file in the store")
	ErrDamaged  = errors.New("the file does not have the content that its name says: it was cut off or changed")
)

// Store is a directory of section files. One process uses it at a time.
type Store struct {
	dir      string
	reserved atomic.Pointer[os.File] // see Reserve
	mu       sync.Mutex
	spares   []string // the paths of recycled files
	// fault, in tests, may fail an operation before it happens or, for "write",
	// limit how many bytes it writes.
	fault func(op string) (limit int, err error)
}

// OpenStore returns the store in dir. It makes dir if needed, and removes files that a crash left half written.
func OpenStore(dir string) (*Store, error) {
	if err := disk.MakePrivate(dir); err != nil {
		return nil, explain(dir, err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), temporary) {
			if err := os.Remove(filepath.Join(dir, e.Name())); err != nil {
				return nil, err
			}
		}
	}
	return &Store{dir: dir}, nil
}

// StoreAt is OpenStore for a reader: it changes nothing on the disk.
func StoreAt(dir string) *Store { return &Store{dir: dir} }

// InjectFaults makes f decide, before each "create", "write", "sync", "rename"
// and "sync directory", whether the operation fails and how many bytes a write
// may still write (negative: all). It is for tests.
func (s *Store) InjectFaults(f func(op string) (limit int, err error)) { s.fault = f }

// Put stores sections under label. When it returns nil the file is durable: it was written under a temporary name,
// synced and renamed, and its directory was synced. An error never leaves a partial file under the final name.
func (s *Store) Put(label string, sections []Section) (Ref, error) {
	if err := validLabel(label); err != nil {
		return Ref{}, err
	}
	pieces, err := encode(sections)
	if err != nil {
		return Ref{}, err
	}
	ref := Ref{Label: label}
	var hashing sync.WaitGroup
	hashing.Go(func() { ref.Hash = sum256(pieces) }) // while the disk works
	defer hashing.Wait()
	err = s.put(pieces, func() string {
		hashing.Wait()
		return s.Path(ref)
	})
	if err != nil {
		return Ref{}, explain(filepath.Join(s.dir, label), err)
	}
	return ref, nil
}

// PutEncoded is like Put for bytes that Encode returned. It does not check that b has the hash in ref.
func (s *Store) PutEncoded(ref Ref, b []byte) error {
	if err := validLabel(ref.Label); err != nil {
		return err
	}
	if err := s.put([][]byte{b}, func() string { return s.Path(ref) }); err != nil {
		return explain(filepath.Join(s.dir, ref.Label), err)
	}
	return nil
}

func sum256(pieces [][]byte) (hash [32]byte) {
	h := sha256.New()
	for _, b := range pieces {
		h.Write(b)
	}
	return [32]byte(h.Sum(nil))
}

// put writes a file under a temporary name, and renames it to path(). It calls path only after writing, so that the
// hash in the name can be computed meanwhile.
func (s *Store) put(pieces [][]byte, path func() string) error {
	f, err := s.take()
	if err != nil {
		return err
	}
	if err = cmp.Or(s.fill(f, pieces), f.Close()); err == nil {
		_, err = s.check("rename")
	}
	if err == nil {
		err = disk.Rename(f.Name(), path())
	}
	if err != nil {
		os.Remove(f.Name())
		return err
	}
	return s.syncDirectory()
}

func (s *Store) fill(f *os.File, pieces [][]byte) error {
	limit, fault := s.check("write")
	var size int64
	for _, b := range pieces {
		if limit >= 0 {
			b = b[:min(limit, len(b))]
			limit -= len(b)
		}
		if _, err := f.Write(b); err != nil {
			return err
		}
		size += int64(len(b))
	}
	if fault != nil {
		return fault
	}
	if err := f.Truncate(size); err != nil { // a reserved or recycled file may be longer
		return err
	}
	if _, err := s.check("sync"); err != nil {
		return err
	}
	return f.Sync()
}

func (s *Store) syncDirectory() error {
	if _, err := s.check("sync directory"); err != nil {
		return err
	}
	return disk.SyncFolder(s.dir)
}

func (s *Store) check(op string) (int, error) {
	if s.fault == nil {
		return -1, nil
	}
	return s.fault(op)
}

// Get returns the sections of a file after comparing its bytes with its hash.
func (s *Store) Get(ref Ref) ([]Section, error) {
	sections, err := ReadFile(s.Path(ref))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", s.Path(ref), ErrNotFound)
	}
	return sections, err
}

// ReadFile returns the sections of one stored file, wherever it lies, after
// comparing its bytes with the hash in its name.
func ReadFile(path string) ([]Section, error) {
	ref, ok := parse(filepath.Base(path))
	if !ok {
		return nil, fmt.Errorf("%s: the name of a dploda section file ends in its hash and %s", path, suffix)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if sha256.Sum256(b) != ref.Hash {
		return nil, fmt.Errorf("%s: %w", path, ErrDamaged)
	}
	sections, err := Decode(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return sections, nil
}

// List returns all files, by label and then by hash.
func (s *Store) List() ([]Ref, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	var refs []Ref
	for _, e := range entries {
		if ref, ok := parse(e.Name()); ok {
			refs = append(refs, ref)
		}
	}
	slices.SortFunc(refs, func(a, b Ref) int { return strings.Compare(a.filename(), b.filename()) })
	return refs, nil
}

// Keep removes every file for which keep is false.
func (s *Store) Keep(keep func(Ref) bool) error { return s.drop(keep, os.Remove) }

// drop calls remove for every file for which keep is false, in the order of List.
func (s *Store) drop(keep func(Ref) bool, remove func(path string) error) error {
	refs, err := s.List()
	if err != nil {
		return err
	}
	for _, ref := range refs {
		if keep(ref) {
			continue
		}
		if err := remove(s.Path(ref)); err != nil {
			return err
		}
	}
	return nil
}

// Path returns where ref is or would be stored.
func (s *Store) Path(ref Ref) string { return filepath.Join(s.dir, ref.filename()) }

func parse(filename string) (Ref, bool) {
	name, ok := strings.CutSuffix(filename, suffix)
	label, digits, found := strings.Cut(name, ".")
	if !ok || !found || validLabel(label) != nil || len(digits) != 64 || strings.ToLower(digits) != digits {
		return Ref{}, false
	}
	h, err := hex.DecodeString(digits)
	if err != nil {
		return Ref{}, false
	}
	return Ref{Label: label, Hash: [32]byte(h)}, true
}

func validLabel(label string) error {
	if len(label) < 1 || len(label) > 120 {
		return fmt.Errorf("the label %q must have 1 to 120 characters", label)
	}
	for _, c := range label {
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' {
			return fmt.Errorf("the label %q holds %q; allowed are a-z, 0-9 and '-'", label, c)
		}
	}
	return nil
}

// explain says what a person can do about err.
func explain(path string, err error) error {
	if disk.IsFull(err) {
		return fmt.Errorf("%s cannot be written, the disk is full: free some space and run the same command again; nothing is lost (%w)", path, err)
	}
	return fmt.Errorf("%s cannot be written: %w", path, err)
}
