package bases

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/disk"
)

// openFlags neither follow a link nor wait for the other end of a pipe.
const openFlags = os.O_RDONLY | disk.NoFollow | syscall.O_NONBLOCK

const (
	manifestFile = "manifest"
	halfPrefix   = ".half-"
	lockFile     = ".lock"
	lockEvery    = 100 * time.Millisecond
	// inUse is how long a folder is not evicted after it was asked for: its
	// reader needs moments.
	inUse = 10 * time.Minute
)

// Origin is where a cache gets what it lacks. What it gives is verified.
type Origin interface {
	// Manifest is the text of a base's manifest.
	Manifest(ctx context.Context, base Hash) ([]byte, error)
	// Piece is the piece with this hash, number k of the base.
	Piece(ctx context.Context, base Hash, k int, hash Hash) ([]byte, error)
}

// Cache holds folders of bases by their hashes. Several processes may share its
// folder.
type Cache struct {
	Dir string
	// Limit is how many bytes of bases are kept besides the one asked for; those
	// that were not asked for the longest go first. 0: all are kept.
	Limit int64
	// Room tells how many bytes the disk of a folder has left. Only a Limit needs it.
	Room func(dir string) (uint64, error)
	Note func(text string) // told of what was damaged, and of what is fetched
}

// Folder returns the folder with the files of the base, each of whose bytes was
// verified. What is missing or damaged is fetched; what a process that ended has
// left half written is gone on with.
func (c *Cache) Folder(ctx context.Context, base Hash, from Origin) (string, error) {
	if err := disk.MakePrivate(c.Dir); err != nil {
		return "", c.explain(err)
	}
	unlock, err := c.lock(ctx)
	if err != nil {
		return "", err
	}
	defer unlock()
	dir := filepath.Join(c.Dir, base.String())
	damage := check(dir, base)
	if damage != nil {
		if !errors.Is(damage, os.ErrNotExist) {
			c.Note(fmt.Sprintf("base %s in %s is damaged (%v): what is missing is fetched again", base.Name(), dir, damage))
		}
		if err := c.fetch(ctx, dir, base, from); err != nil {
			return "", err
		}
	}
	now := time.Now()
	return dir, c.explain(os.Chtimes(dir, now, now))
}

// lock waits until no other process works in the cache.
func (c *Cache) lock(ctx context.Context) (unlock func(), err error) {
	for {
		lock, err := disk.TryLock(filepath.Join(c.Dir, lockFile), 0o600)
		switch {
		case err == nil:
			return func() { lock.Close() }, nil
		case errors.As(err, new(*fs.PathError)):
			return nil, c.explain(err)
		case !errors.Is(err, disk.ErrLocked):
			return nil, fmt.Errorf("the cache of bases %s cannot be locked: %w", c.Dir, err)
		}
		if err := clock.Sleep(ctx, lockEvery); err != nil {
			return nil, err
		}
	}
}

// check holds every byte of a folder against the base's hash.
func check(dir string, base Hash) error {
	text, err := os.ReadFile(filepath.Join(dir, manifestFile))
	if err != nil {
		return err
	}
	m, err := parseAs(base, text)
	if err != nil {
		return err
	}
	for _, f := range m.Files {
		if err := checkFile(filepath.Join(dir, f.Name), f); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return nil
}

func checkFile(path string, f File) error {
	file, err := os.OpenFile(path, openFlags, 0)
	if errors.Is(err, os.ErrNotExist) {
		return errDamaged // the folder is there
	}
	if err != nil {
		return err
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || info.Size() != f.Size {
		return errDamaged
	}
	for k := range f.Pieces {
		if _, err := readPiece(file, f, k); err != nil {
			return errDamaged
		}
	}
	return nil
}

func parseAs(base Hash, text []byte) (Manifest, error) {
	m, err := Parse(text)
	if err == nil && m.Hash() != base {
		err = errDamaged
	}
	return m, err
}

// fetch makes dir anew, with what is whole of an earlier attempt.
func (c *Cache) fetch(ctx context.Context, dir string, base Hash, from Origin) error {
	half := filepath.Join(c.Dir, halfPrefix+base.String())
	if _, err := os.Stat(half); errors.Is(err, os.ErrNotExist) {
		if err := disk.Rename(dir, half); err != nil && !errors.Is(err, os.ErrNotExist) {
			return c.explain(err)
		}
	}
	if err := disk.MakePrivate(half); err != nil {
		return c.explain(err)
	}
	text, err := from.Manifest(ctx, base)
	if err != nil {
		return err
	}
	m, err := parseAs(base, text)
	if err != nil {
		return fmt.Errorf("the manifest of base %s came damaged: %w", base.Name(), err)
	}
	if err := c.makeRoom(base, m.Size()); err != nil {
		return err
	}
	c.Note(fmt.Sprintf("fetching base %s, %d bytes", base.Name(), m.Size()))
	first := 0
	for _, f := range m.Files {
		err := c.fetchFile(ctx, filepath.Join(half, f.Name), f, func(k int) ([]byte, error) {
			return from.Piece(ctx, base, first+k, f.Pieces[k])
		})
		if err != nil {
			return fmt.Errorf("base %s: %w", base.Name(), err)
		}
		first += len(f.Pieces)
	}
	if err := os.WriteFile(filepath.Join(half, manifestFile), text, 0o600); err != nil {
		return c.explain(err)
	}
	if err := os.RemoveAll(dir); err != nil {
		return c.explain(err)
	}
	return c.explain(disk.Rename(half, dir))
}

// fetchFile writes the pieces of a file that path does not hold whole.
func (c *Cache) fetchFile(ctx context.Context, path string, f File, piece func(k int) ([]byte, error)) (err error) {
	if err := disk.MakePrivate(filepath.Dir(path)); err != nil {
		return c.explain(err)
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|disk.NoFollow, 0o600)
	if err != nil {
		return c.explain(err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	for k := range f.Pieces {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if _, err := readPiece(file, f, k); err == nil {
			continue
		}
		b, err := piece(k)
		if err != nil {
			return err
		}
		if err := f.verify(k, b); err != nil {
			return fmt.Errorf("piece %d of %s came damaged: %w", k, f.Name, err)
		}
		if _, err := file.WriteAt(b, int64(k)*PieceSize); err != nil {
			return c.explain(err)
		}
	}
	return c.explain(errors.Join(file.Truncate(f.Size), file.Sync()))
}

// explain says what a person can do about an error of the cache's disk.
func (c *Cache) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case disk.IsFull(err):
		return fmt.Errorf("the disk of the cache of bases %s is full: free some space; it is tried again (%w)", c.Dir, err)
	}
	return fmt.Errorf("the cache of bases %s cannot be written: %w", c.Dir, err)
}

// held is one base of the cache, or the beginning of one.
type held struct {
	path  string
	base  Hash
	bytes int64
	used  time.Time
}

func (c *Cache) list() (list []held, err error) {
	entries, err := os.ReadDir(c.Dir)
	if err != nil {
		return nil, c.explain(err)
	}
	for _, e := range entries {
		h, ok := parseHash(strings.TrimPrefix(e.Name(), halfPrefix))
		info, err := e.Info()
		if !ok || err != nil || !e.IsDir() {
			continue
		}
		b := held{path: filepath.Join(c.Dir, e.Name()), base: h, used: info.ModTime()}
		for _, f := range files {
			if info, err := os.Stat(filepath.Join(b.path, f.name)); err == nil {
				b.bytes += info.Size()
				if info.ModTime().After(b.used) {
					b.used = info.ModTime()
				}
			}
		}
		list = append(list, b)
	}
	return list, nil
}

// makeRoom evicts until a base of so many bytes fits.
func (c *Cache) makeRoom(base Hash, bytes int64) error {
	if c.Limit == 0 {
		return nil
	}
	list, err := c.list()
	if err != nil {
		return err
	}
	free, err := c.Room(c.Dir)
	if err != nil {
		return err
	}
	total, missing := bytes, bytes
	var old []held
	for _, b := range list {
		if b.base == base {
			missing -= b.bytes
			continue
		}
		total += b.bytes
		old = append(old, b)
	}
	excess := max(total-c.Limit, missing-int64(min(free, math.MaxInt64)))
	slices.SortStableFunc(old, func(a, b held) int { return a.used.Compare(b.used) })
	for _, b := range old {
		if excess <= 0 || time.Since(b.used) < inUse {
			break
		}
		if err := os.RemoveAll(b.path); err != nil {
			return c.explain(err)
		}
		excess -= b.bytes
	}
	return nil
}

// Keep removes the bases for which keep is false and that nobody has just asked
// for.
func (c *Cache) Keep(keep func(Hash) bool) error {
	list, err := c.list()
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, b := range list {
		if err == nil && !keep(b.base) && time.Since(b.used) >= inUse {
			err = c.explain(os.RemoveAll(b.path))
		}
	}
	return err
}
