package bases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

const weights = "diffusion_pytorch_model.safetensors"

// folder writes a base of random bytes and returns what a base calls its files.
func folder(t *testing.T, sizes map[string]int) (string, map[string]string) {
	t.Helper()
	dir, paths := t.TempDir(), map[string]string{}
	rng := rand.New(rand.NewPCG(uint64(len(sizes)), uint64(sizes[weights])))
	for name, n := range sizes {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(rng.Uint32())
		}
		paths[name] = filepath.Join(dir, name)
		if err := os.WriteFile(paths[name], b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir, paths
}

func source(t *testing.T, n int) *Source {
	t.Helper()
	dir, paths := folder(t, map[string]int{"config.json": 100, weights: n, "dploda.json": 10})
	s, err := Open(dir, paths)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestManifest(t *testing.T) {
	s := source(t, 2*PieceSize+5)
	m, err := Parse(s.Encode())
	if err != nil || m.Hash() != s.Hash() || m.Size() != 2*PieceSize+115 || len(m.Pieces()) != 5 {
		t.Fatal(m, err)
	}
	if h, named, err := ParseName(s.Hash().Name()); h != s.Hash() || !named || err != nil {
		t.Error(h, named, err)
	}
	for _, name := range []string{"sha256:", "sha256:" + strings.Repeat("A", 64), "sha256:../../etc"} {
		if _, named, err := ParseName(name); !named || err == nil {
			t.Errorf("%s is taken", name)
		}
	}
	if _, named, err := ParseName("builtin:demo"); named || err != nil {
		t.Error(err)
	}
}

func TestOptionalFilesChangeTheName(t *testing.T) {
	sizes := map[string]int{"config.json": 100, weights: 5, "dploda.json": 10}
	dir, paths := folder(t, sizes)
	plain, err := Open(dir, paths)
	if err != nil {
		t.Fatal(plain, err)
	}
	if err := os.Mkdir(filepath.Join(dir, "vae"), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"encoder.safetensors", transformerFile, "public.safetensors", "vae/config.json"} {
		paths[name] = filepath.Join(dir, name)
		if err := os.WriteFile(paths[name], []byte("knowledge"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	more, err := Open(dir, paths)
	if err != nil || more.Hash() == plain.Hash() {
		t.Fatal(more, err)
	}
	if m, err := Parse(more.Encode()); err != nil || m.Hash() != more.Hash() {
		t.Error(m, err)
	}
}

// TestManifestRefuses: nothing but a base's own files gets a place in a cache's
// folder, whatever a manifest says.
func TestManifestRefuses(t *testing.T) {
	good := string(source(t, 5).Encode())
	hash := strings.Repeat("ab", 32) + "\n"
	for what, text := range map[string]string{
		"does not begin":          "",
		"no file \"../config":     strings.Replace(good, "config.json", "../config.json", 1),
		"no file \"/etc/passwd":   good + "/etc/passwd 1\n" + hash,
		"no file \"dploda.json\"": good + "dploda.json 5\n" + hash,
		"no file \"more.json\"":   good + "more.json 5\n" + hash,
		"is missing":              "dploda base 1\nconfig.json 1\n" + hash,
		"pieces: 1, not 2":        good + hash,
		"4294967296 are allowed":  strings.Replace(good, weights+" 5", weights+" 4294967297", 1),
		"not a file's size":       strings.Replace(good, weights+" 5", weights+" many", 1),
		"1 to 1048576":            strings.Replace(good, "config.json 100", "config.json -100", 1),
		"not written as this":     strings.Replace(good, "config.json 100", "config.json +100", 1),
		"not the hash":            strings.Replace(good, "\n", "\nGG\n", 1),
		"524288 are allowed":      good + strings.Repeat(hash, 10_000),
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), what) {
			t.Errorf("want %q: %v", what, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	hash := strings.Repeat("ab", 32) + "\n"
	f.Add([]byte("dploda base 1\nconfig.json 1\n" + hash + weights + " 1048577\n" + hash + hash))
	f.Add([]byte("dploda base 1\nconfig.json 9223372036854775807\n"))
	f.Add([]byte("dploda base 1\n\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := Parse(text)
		if err != nil {
			return
		}
		if !bytes.Equal(m.Encode(), text) {
			t.Error("another spelling of the same manifest")
		}
		for _, file := range m.Files {
			if filepath.Base(file.Name) != file.Name || file.Name == manifestFile || file.Size < 1 {
				t.Errorf("%q of %d bytes", file.Name, file.Size)
			}
			for k := range file.Pieces {
				if n := file.length(k); n < 1 || n > PieceSize {
					t.Errorf("a piece of %d bytes", n)
				}
			}
		}
	})
}

// TestOpenRefuses: what is uploaded is what lies in the folder as plain files.
func TestOpenRefuses(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	replace := func(name string, with func(path string) error) func(string, map[string]string) error {
		return func(_ string, paths map[string]string) error {
			return errors.Join(os.Remove(paths[name]), with(paths[name]))
		}
	}
	for want, spoil := range map[string]func(dir string, paths map[string]string) error{
		"config.json is a link": replace("config.json", func(p string) error { return os.Symlink(secret, p) }),
		"is not a plain file":   replace("config.json", func(p string) error { return syscall.Mkfifo(p, 0o600) }),
		"has 4294967297 bytes":  func(_ string, paths map[string]string) error { return os.Truncate(paths[weights], MaxSize+1) },
		"has 1048577 bytes":     func(_ string, paths map[string]string) error { return os.Truncate(paths["config.json"], maxSmall+1) },
		"has 0 bytes":           func(_ string, paths map[string]string) error { return os.Truncate(paths["config.json"], 0) },
		"no such file":          replace(weights, func(string) error { return nil }),
		"scheduler is a link, and ": func(dir string, paths map[string]string) error {
			link := filepath.Join(dir, "scheduler")
			paths["scheduler_config.json"] = filepath.Join(link, "secret")
			return os.Symlink(filepath.Dir(secret), link)
		},
	} {
		dir, paths := folder(t, map[string]int{"config.json": 10, weights: 10})
		if err := spoil(dir, paths); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(dir, paths); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q: %v", want, err)
		}
	}
	dir, paths := folder(t, map[string]int{"config.json": 10, weights: 10})
	s, err := Open(dir, paths)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(paths[weights], []byte("0123456789"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Piece(1); err == nil || !strings.Contains(err.Error(), "has changed since it was hashed") {
		t.Error(err)
	}
}

// origin gives pieces of a source, and counts them.
type origin struct {
	*Source
	mu    sync.Mutex
	given int
	spoil func(k int, b []byte) ([]byte, error)
}

func (o *origin) Manifest(context.Context, Hash) ([]byte, error) { return o.Encode(), nil }

func (o *origin) Piece(_ context.Context, _ Hash, k int, hash Hash) ([]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.given++
	b, err := o.Source.Piece(k)
	if o.Pieces()[k] != hash {
		return nil, fmt.Errorf("piece %d is asked for by another's hash", k)
	}
	if err == nil && o.spoil != nil {
		return o.spoil(k, b)
	}
	return b, err
}

type notes struct{ lines []string }

func newCache(t *testing.T) (*Cache, *notes) {
	n := &notes{}
	return &Cache{Dir: filepath.Join(t.TempDir(), "cache"), Note: func(s string) { n.lines = append(n.lines, s) }}, n
}

func same(t *testing.T, dir string, s *Source) {
	t.Helper()
	for i, f := range s.Files {
		want, err1 := os.ReadFile(s.paths[i])
		got, err2 := os.ReadFile(filepath.Join(dir, f.Name))
		if err1 != nil || err2 != nil || !bytes.Equal(want, got) {
			t.Errorf("%s is another file: %v, %v", f.Name, err1, err2)
		}
	}
}

// TestCache: a base is fetched once; a flipped bit, a cut file, a missing one and
// one too many bytes are found, and no more is fetched than was damaged; a fetch
// that broke off is gone on with.
func TestCache(t *testing.T) {
	o := &origin{Source: source(t, 3*PieceSize+7)} // 6 pieces with the small files
	c, n := newCache(t)
	broken := errors.New("the network is gone")
	o.spoil = func(k int, b []byte) ([]byte, error) {
		if k == 3 {
			return nil, broken
		}
		return b, nil
	}
	if _, err := c.Folder(t.Context(), o.Hash(), o); !errors.Is(err, broken) {
		t.Fatal(err)
	}
	o.spoil = nil
	dir, err := c.Folder(t.Context(), o.Hash(), o)
	if err != nil {
		t.Fatal(err)
	}
	same(t, dir, o.Source)
	if o.given != 7 { // 3 and the one that broke, then it and two more
		t.Errorf("%d pieces were fetched in two attempts", o.given)
	}
	path := filepath.Join(dir, weights)
	flip := func(at int64) {
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		var b [1]byte
		_, err = f.ReadAt(b[:], at)
		b[0] ^= 4
		_, err2 := f.WriteAt(b[:], at)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
	}
	for what, damage := range map[string]struct {
		do   func()
		want int
	}{
		"nothing":      {func() {}, 0},
		"a bit":        {func() { flip(PieceSize + 3) }, 1},
		"the end":      {func() { _ = os.Truncate(path, 2*PieceSize+9) }, 2},
		"a file":       {func() { _ = os.Remove(path) }, 4},
		"the manifest": {func() { _ = os.WriteFile(filepath.Join(dir, manifestFile), []byte("x"), 0o600) }, 0},
		"more bytes":   {func() { _ = os.Truncate(path, 5*PieceSize) }, 0},
	} {
		o.given, n.lines = 0, nil
		damage.do()
		again, err := c.Folder(t.Context(), o.Hash(), o)
		if err != nil || again != dir || o.given != damage.want {
			t.Errorf("%s: %s, %v, %d pieces fetched, want %d", what, again, err, o.given, damage.want)
		}
		same(t, dir, o.Source)
		if told := strings.Contains(strings.Join(n.lines, "\n"), "is damaged"); told != (what != "nothing") {
			t.Errorf("%s: %q", what, n.lines)
		}
	}
}

// A coordinator that gives something else gets nothing into the cache.
func TestCacheVerifies(t *testing.T) {
	o := &origin{Source: source(t, 100), spoil: func(k int, b []byte) ([]byte, error) { return append(b, 0), nil }}
	c, _ := newCache(t)
	if _, err := c.Folder(t.Context(), o.Hash(), o); err == nil || !strings.Contains(err.Error(), "came damaged") {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(c.Dir, o.Hash().String())); !errors.Is(err, fs.ErrNotExist) {
		t.Error("the folder is there: ", err)
	}
	other := &origin{Source: source(t, 101)}
	if _, err := c.Folder(t.Context(), o.Hash(), other); err == nil || !strings.Contains(err.Error(), "the manifest of base") {
		t.Error("another base's manifest: ", err)
	}
}

// TestCacheIsShared: processes that ask at once fetch once.
func TestCacheIsShared(t *testing.T) {
	o := &origin{Source: source(t, 2*PieceSize)}
	c, _ := newCache(t)
	c.Note = func(string) {}
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			if _, err := c.Folder(t.Context(), o.Hash(), o); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	if o.given != 4 {
		t.Errorf("%d pieces were fetched", o.given)
	}
	c.Dir = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(c.Dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Folder(t.Context(), o.Hash(), o); err == nil || !strings.Contains(err.Error(), "the cache of bases "+c.Dir+" cannot be written") {
		t.Error(err)
	}
}

func TestFullDisk(t *testing.T) {
	c, _ := newCache(t)
	err := c.explain(&fs.PathError{Op: "write", Path: "x", Err: syscall.ENOSPC})
	if !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "the disk of the cache of bases "+c.Dir+" is full: free some space") {
		t.Error(err)
	}
}

// TestCacheEvicts: the longest unused goes first, never one just asked for, over the limit and
// where the disk is smaller than that.
func TestCacheEvicts(t *testing.T) {
	t.Run("over the limit", func(t *testing.T) { testEvicts(t, 2500, math.MaxUint64) })
	t.Run("on a full disk", func(t *testing.T) { testEvicts(t, 1<<40, 500) })
}

func testEvicts(t *testing.T, limit int64, free uint64) {
	c, _ := newCache(t)
	c.Limit, c.Room = limit, func(string) (uint64, error) { return free, nil }
	var dirs []string
	for i := range 3 {
		o := &origin{Source: source(t, 1000+i)}
		dir, err := c.Folder(t.Context(), o.Hash(), o)
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
		if i == 0 { // it has not been used for long
			then := time.Now().Add(-time.Hour)
			for _, path := range append(o.names(dir), dir) {
				if err := os.Chtimes(path, then, then); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	for i, dir := range dirs {
		if _, err := os.Stat(dir); (err == nil) != (i > 0) {
			t.Errorf("base %d: %v", i, err)
		}
	}
	if err := c.Keep(func(Hash) bool { return false }); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(dirs[2]); err != nil {
		t.Error("one that is in use was removed: ", err)
	}
}

func (s *Source) names(dir string) (list []string) {
	for _, f := range s.Files {
		list = append(list, filepath.Join(dir, f.Name))
	}
	return list
}
