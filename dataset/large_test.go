package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/dploda/dploda/internal/data/spool"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/format/arrays"
)

// liveHeap leaves out what lies in a sync.Pool, such as the decoders' arenas, of which there are
// more on a busy machine: only a second collection frees that.
func liveHeap() int {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// TestLargeSetsLieOnTheDisk: beyond the limit pixels take no heap, be they of arrays, of files that
// were just decoded, of the cache or of both, and each image is its own.
func TestLargeSetsLieOnTheDisk(t *testing.T) {
	const side, size = maxSide, maxSide * maxSide
	const n = spool.HeapLimit/size + 8
	files, pixels := map[string][]byte{}, make([]byte, 0, n*size)
	for i := range n {
		files[fmt.Sprintf("a/%03d.png", i)] = greyPNG(t, side, side, uint8(i))
		pixels = append(pixels, bytes.Repeat([]byte{uint8(i)}, size)...)
	}
	check := func(what string, s Source, changed int) {
		t.Helper()
		before := liveHeap()
		o, err := s.Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		if held := liveHeap() - before; held > spool.HeapLimit/4 || o.Len() != n {
			t.Errorf("%s: %d images hold %d bytes", what, o.Len(), held)
		}
		dense, _ := o.Dense()
		for i := range n {
			shade := uint8(i)
			if i == changed {
				shade = 255
			}
			if image := o.Image(i); bytes.Count(image, []byte{shade}) != size || !bytes.Equal(image, dense.Data().([]uint8)[i*size:][:size]) {
				t.Fatalf("%s: image %d is another", what, i)
			}
		}
	}
	folder := Source{Kind: KindFolder, Folder: testfiles.Tree(t, files), Classes: ab, Kept: keptIn(t.TempDir(), []byte("a secret of this site"))}
	check("idx", Source{Kind: KindIdx, Classes: ab, Folder: testfiles.Tree(t, map[string][]byte{
		Train.images(): idxFile(arrays.IdxUint8, []uint32{n, side, side}, pixels...), Train.labels(): idxFile(arrays.IdxUint8, []uint32{n}, make([]byte, n)...),
	})}, -1)
	settle()
	check("decoded", folder, -1)
	check("cached", folder, -1)
	if err := os.WriteFile(filepath.Join(folder.Folder, "a", "005.png"), greyPNG(t, side, side, 255), 0o600); err != nil {
		t.Fatal(err)
	}
	check("cached but for one", folder, 5)
	check("after the cache was written from itself", folder, 5)
}

// BenchmarkLargeSet opens b.N black images of 3 x 64 x 64 in a sparse .npy file, reads each once for
// the fingerprint, and reports the most heap that the process has had.
func BenchmarkLargeSet(b *testing.B) {
	const size = 3 * 64 * 64
	dir := b.TempDir()
	for name, array := range map[string]struct {
		shape string
		each  int
	}{"images.npy": {"3, 64, 64", size}, "labels.npy": {"", 1}} {
		header := fmt.Sprintf("\x93NUMPY\x01\x00\x76\x00%-117s\n", fmt.Sprintf("{'descr': '|u1', 'fortran_order': False, 'shape': (%d, %s)}", b.N, array.shape))
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, []byte(header), 0o600), os.Truncate(path, int64(len(header)+b.N*array.each))); err != nil {
			b.Fatal(err)
		}
	}
	o, err := Source{Kind: KindNPZ, Folder: dir, Classes: ab}.Open(Train)
	if err != nil {
		b.Fatal(err)
	}
	Fingerprint([]byte("a key"), o, EachImage(o.Len()))
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.HeapSys)/1e6, "MB-heap")
}
