package dataset

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/cache"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMain(m *testing.M) {
	testtier.Setup(8)
	os.Exit(m.Run())
}

// keptIn keeps images in a folder, on a disk with room.
func keptIn(folder string, key []byte) Kept {
	return Kept{folder, key, func(string) (uint64, error) { return math.MaxInt64, nil }}
}

// settle waits until no change of a file goes unnoticed.
func settle() { time.Sleep(datadir.Settled + 100*time.Millisecond) }

// opened opens a data set and says how many of its files were decoded.
func opened(t *testing.T, s Source) (o *Opened, anew int) {
	t.Helper()
	l, err := s.list(Train)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	k := s.openCache(l, Train)
	defer k.before.File.Close()
	for _, f := range l.Images {
		if d := k.decode(l, f, nil)[0]; d.offset == 0 || d.err != nil {
			anew++
		}
	}
	if o, err = s.Open(Train); err != nil {
		t.Fatal(err)
	}
	return o, anew
}

// TestKept: a file that has not changed is not decoded again, and gives what it gave. One that has
// is, whatever was done to hide it, and its tag is its new content's: a tag of before would let an
// image escape the budget that it belongs to.
func TestKept(t *testing.T) {
	t.Parallel()
	dir, folder := tree(t, map[string][]byte{
		"a/1.png": greyPNG(t, 4, 6, 10), "a/2.png": greyPNG(t, 4, 6, 20), "a/broken.png": {'x'}, "b/1.png": greyPNG(t, 4, 6, 30),
	}), filepath.Join(t.TempDir(), "images")
	key, other := []byte("a secret of this site"), []byte("another's")
	s := Source{Kind: KindFolder, Folder: dir, Classes: ab, LeaveOut: true, Transform: Transform{Channels: RGB, Resize: [2]int{2, 3}}}
	// check holds what is opened against the same without anything kept.
	check := func(what string, key []byte, want int) {
		t.Helper()
		s.Kept = Kept{}
		plain, err := s.Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		s.Kept = keptIn(folder, key)
		o, anew := opened(t, s)
		if anew != want {
			t.Errorf("%s: %d files were decoded, want %d", what, anew, want)
		}
		if !bytes.Equal(o.pixels, plain.pixels) || !slices.Equal(o.labels, plain.labels) || !slices.Equal(o.Names, plain.Names) || !slices.Equal(o.LeftOut, plain.LeftOut) {
			t.Errorf("%s: other images than without anything kept", what)
		}
		for _, k := range [][]byte{[]byte("a secret of this site"), other} {
			if !slices.Equal(tagsOf(t, k, o), tagsOf(t, k, plain)) {
				t.Errorf("%s: other tags than without anything kept", what)
			}
		}
	}
	check("files written just now", key, 4)
	check("files that were too new to be kept", key, 4)
	settle()
	check("the first time", key, 4)
	check("afterwards", key, 1) // the broken one
	check("without a key", nil, 1)
	check("with the key again", key, 1)
	check("with another key", other, 4)
	check("with the other key again", other, 1)
	check("with the first key", key, 4)

	change := func(shade uint8) {
		t.Helper()
		path, changed := filepath.Join(dir, "a", "2.png"), greyPNG(t, 4, 6, shade)
		before, err := os.Stat(path)
		if err != nil || int64(len(changed)) != before.Size() {
			t.Fatalf("the changed file has another size, which tells on it (%v)", err)
		}
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.Write(changed); err != nil || file.Close() != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, before.ModTime(), before.ModTime()); err != nil {
			t.Fatal(err)
		}
	}
	change(21)
	settle()
	check("a file changed in place, with its time put back", key, 2)
	check("and again", key, 1)
	change(22)
	check("one that may change unnoticed", key, 2)
	check("and again", key, 2)
	settle()
	check("and when that is old", key, 2)

	if err := os.Remove(filepath.Join(dir, "b", "1.png")); err != nil {
		t.Fatal(err)
	}
	size := keptSize(t, folder)
	check("an image less", key, 1)
	if keptSize(t, folder) >= size {
		t.Error("an image that is gone is still kept")
	}
	s.Transform.Resize = [2]int{3, 3}
	check("another transform", key, 3)
}

// TestKeptOfArchives: so it is with the files of archives, also of one in another, which change with
// these. A path alone does not name them, for it begins at the folder that holds all others.
func TestKeptOfArchives(t *testing.T) {
	t.Parallel()
	files := func(second uint8) map[string][]byte {
		return map[string][]byte{"v/1.png": greyPNG(t, 4, 6, 10), "v/v/v/1.png": greyPNG(t, 4, 6, second)}
	}
	dir := tree(t, map[string][]byte{"v.zip": testfiles.Zip(t, zip.Store, files(20))})
	s := Source{Kind: KindFolder, Folder: dir, Classes: []string{"all"}, Layout: layout.Layout{Paths: "**"}, Kept: keptIn(t.TempDir(), []byte("a secret of this site"))}
	check := func(what string, decoded int, want string) {
		t.Helper()
		o, anew := opened(t, s)
		got := ""
		for i, name := range o.Names {
			got += fmt.Sprintf("%s %d, ", name, o.Image(i)[0])
		}
		if anew != decoded || got != want {
			t.Errorf("%s: %d files were decoded to %s want %d to %s", what, anew, got, decoded, want)
		}
	}
	write := func(name string, content []byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	settle()
	check("the first time", 2, "1.png 10, v/v/1.png 20, ")
	check("afterwards", 0, "1.png 10, v/v/1.png 20, ")
	write("z.zip", testfiles.Zip(t, zip.Store, map[string][]byte{"1.png": greyPNG(t, 4, 6, 40)}))
	check("with another archive beside it", 3, "v/v/1.png 10, v/v/v/v/1.png 20, z/1.png 40, ")
	if err := os.Remove(filepath.Join(dir, "z.zip")); err != nil {
		t.Fatal(err)
	}
	write("v.zip", testfiles.Zip(t, zip.Store, map[string][]byte{"y.tar": testfiles.Tar(t, files(30))}))
	settle()
	check("an archive in another", 2, "1.png 10, v/v/1.png 30, ")
	check("and afterwards", 0, "1.png 10, v/v/1.png 30, ")
}

func keptSize(t *testing.T, folder string) (size int64) {
	t.Helper()
	entries, err := os.ReadDir(folder)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("%s has mode %v, %v", e.Name(), info.Mode(), err)
		}
		size += info.Size()
	}
	return size
}

// TestKeptIsDamaged: whatever bit of the file is wrong, what is opened is right.
func TestKeptIsDamaged(t *testing.T) {
	t.Parallel()
	dir, folder, key := tree(t, map[string][]byte{"a/1.png": greyPNG(t, 2, 3, 10), "b/1.png": greyPNG(t, 2, 3, 20)}), t.TempDir(), []byte("a secret of this site")
	settle()
	s := Source{Kind: KindFolder, Folder: dir, Classes: ab, Transform: Transform{Channels: RGB}, Kept: keptIn(folder, key)}
	right, _ := opened(t, s)
	paths, err := filepath.Glob(filepath.Join(folder, "*"))
	if err != nil || len(paths) != 1 {
		t.Fatal(paths, err)
	}
	whole, err := os.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	height := len(cache.Magic) + 2*8
	turned := slices.Concat(whole[:height], whole[height+8:height+16], whole[height:height+8], whole[height+16:])
	damaged := map[string][]byte{"turned": turned}
	for i := range whole {
		damaged[fmt.Sprint("changed at byte ", i)] = slices.Concat(whole[:i], []byte{whole[i] ^ 1}, whole[i+1:])
		damaged[fmt.Sprint("cut at byte ", i)] = whole[:i]
	}
	for what, content := range damaged {
		if err := os.WriteFile(paths[0], content, 0o600); err != nil {
			t.Fatal(err)
		}
		o, anew := opened(t, s)
		if !bytes.Equal(o.pixels, right.pixels) || !slices.Equal(o.tags, right.tags) || anew == 0 {
			t.Fatalf("%s: %d files were decoded, to other images or tags", what, anew)
		}
	}
}

// TestKeptCostsNothing: where nothing can be written, and where others write and read at the same
// time, images are opened as they are. What has not been used for long makes room.
func TestKeptCostsNothing(t *testing.T) {
	t.Parallel()
	dir, folder := tree(t, map[string][]byte{"a/1.png": greyPNG(t, 2, 3, 10), "b/1.png": greyPNG(t, 2, 3, 20)}), t.TempDir()
	settle()
	s := Source{Kind: KindFolder, Folder: dir, Classes: ab}
	inTheWay := filepath.Join(folder, "file")
	if err := os.WriteFile(inTheWay, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.Kept = keptIn(inTheWay, nil)
	if o, anew := opened(t, s); o.Len() != 2 || anew != 2 {
		t.Errorf("%d images, %d decoded", o.Len(), anew)
	}
	folder = t.TempDir()
	s.Kept = keptIn(folder, nil)
	s.Kept.Room = func(string) (uint64, error) { return 100, nil }
	opened(t, s)
	if all, _ := os.ReadDir(folder); len(all) > 0 {
		t.Error("a full disk is filled")
	}
	const room = 3000
	s.Kept.Room = func(string) (uint64, error) { return uint64(room - keptSize(t, folder)), nil }
	for side := range 5 {
		s.Transform.Resize = [2]int{1, side + 1}
		opened(t, s)
		if size := keptSize(t, folder); size == 0 || size > room/cache.DiskShare {
			t.Errorf("%d data sets take %d bytes of a disk of %d", side+1, size, room)
		}
	}
	folder = t.TempDir()
	s.Kept = keptIn(folder, nil)
	var sets []string
	for side := range 2 * cache.MaxFiles {
		s.Transform.Resize = [2]int{1, side + 1}
		var all sync.WaitGroup
		for range 3 {
			all.Go(func() {
				if o, err := s.Open(Train); err != nil || o.Len() != 2 {
					t.Errorf("%v", err)
				}
			})
		}
		all.Wait()
		l, err := s.list(Train)
		if err != nil {
			t.Fatal(err)
		}
		sets = append(sets, filepath.Base(s.Kept.file(s.openCache(l, Train).key).Path))
		l.Close()
		old := time.Now().Add(time.Duration(side-100) * time.Minute)
		if err := os.Chtimes(filepath.Join(folder, sets[side]), old, old); err != nil {
			t.Fatal(err)
		}
	}
	entries, err := os.ReadDir(folder)
	if err != nil || len(entries) != cache.MaxFiles {
		t.Errorf("%d data sets are kept, %v", len(entries), err)
	}
	for _, e := range entries {
		if !slices.Contains(sets[cache.MaxFiles:], e.Name()) {
			t.Errorf("%s is kept, which was not used for longer than others", e.Name())
		}
	}
}

// TestPixelsAreThoseOfThisVersion: where this fails, decoders or transforms give other pixels than
// those that sites have kept: raise the number in cache.Magic with the hash.
func TestPixelsAreThoseOfThisVersion(t *testing.T) {
	t.Parallel()
	sum := sha256.New()
	add := func(file []byte, how Transform) {
		p, err := codec.Decode(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		for _, how.Resize = range [][2]int{{}, {3, 4}, {40, 40}} {
			if q, err := how.apply(p); err != nil {
				t.Fatal(err)
			} else {
				fmt.Fprint(sum, q.C, q.H, q.W, q.Pix)
			}
		}
	}
	goldenFiles(t, func(_ string, how Transform, _ int, _ codec.Image, file []byte) { add(file, how) })
	colours, err := os.ReadFile("../internal/data/codec/testdata/colours.jpg")
	if err != nil {
		t.Fatal(err)
	}
	add(colours, Transform{Channels: Grey})
	add(withEXIF(colours, binary.BigEndian, 6), Transform{})
	add(testfiles.PNG(t, testfiles.Drawn(image.NewNRGBA(image.Rect(0, 0, 5, 3)))), Transform{Background: White})
	const magic, want = "dploda kept images 6\n", "bc2ced88cd319204dfadde1645824053473209cee331113aeae3e3bf0acfb227"
	if got := fmt.Sprintf("%x", sum.Sum(nil)); got != want || cache.Magic != magic {
		t.Errorf("the pixels' hash is %s, want %s; the number is that of %q", got, want, cache.Magic)
	}
}

// TestKeptSurvey: a second survey tells what the first one did, and decodes what has changed.
func TestKeptSurvey(t *testing.T) {
	t.Parallel()
	dir, folder := tree(t, map[string][]byte{
		"a/1.png": greyPNG(t, 9, 9, 10), "a/2.png": greyPNG(t, 9, 9, 10), "a/broken.png": {'x'}, "b/1.png": rgbPNG(t, 9, 7, color.NRGBA{200, 10, 10, 255}),
	}), t.TempDir()
	settle()
	want, err := Survey(dir)
	if err != nil {
		t.Fatal(err)
	}
	known := Known{Kept: keptIn(folder, nil)}
	decodes := func() (n int) {
		l, err := layout.List(layout.Layout{}, dir, layout.Train, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		for _, f := range l.Images {
			if v := known.Kept.openSummaries(l); v.before[v.summarize(l, f, codec.Slices{})[0].id] == (summary{}) {
				n++
			}
		}
		return n
	}
	for _, left := range []int{4, 1} { // the broken one
		if n := decodes(); n != left {
			t.Errorf("%d files are to be decoded, want %d", n, left)
		}
		found, err := SurveyAs(dir, known)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, found); diff != "" {
			t.Error(diff)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "b", "1.png"), greyPNG(t, 9, 9, 10), 0o600); err != nil {
		t.Fatal(err)
	}
	if found, err := SurveyAs(dir, known); err != nil || len(found.Conflicts) != 1 {
		t.Errorf("a changed file is not seen: %+v, %v", found, err)
	}
	paths, _ := filepath.Glob(filepath.Join(folder, "*"))
	if len(paths) != 1 {
		t.Fatal(paths)
	}
	if err := os.Truncate(paths[0], 100); err != nil {
		t.Fatal(err)
	}
	if n := decodes(); n != 4 {
		t.Errorf("of what is damaged %d files are taken", 4-n)
	}
}
