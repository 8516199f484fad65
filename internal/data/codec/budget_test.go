package codec

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"runtime"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
)

// TestAnnouncedPixelsTakeNoMemory: a file too short for its header is refused before they are allocated.
func TestAnnouncedPixelsTakeNoMemory(t *testing.T) {
	r := image.Rect(0, 0, 5, 3)
	png, jpeg := testfiles.PNG(t, testfiles.Drawn(image.NewRGBA64(r))), testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(r)))
	copy(png[16:], []byte{0, 0, 32, 0, 0, 0, 32, 0})
	binary.BigEndian.PutUint32(png[29:], crc32.ChecksumIEEE(png[12:29]))
	frame := bytes.Index(jpeg, []byte{0xff, jpegBaseline})
	copy(jpeg[frame+5:], []byte{32, 0, 32, 0})
	progressive := bytes.Clone(jpeg)
	progressive[frame+1] = jpegProgressive
	for name, file := range map[string][]byte{"PNG": png, "JPEG": jpeg, "progressive JPEG": progressive} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Decode(bytes.NewReader(file))
		if runtime.ReadMemStats(&after); err != errTruncated || after.TotalAlloc-before.TotalAlloc > 1<<20 {
			t.Errorf("%s: %v, after %d bytes", name, err, after.TotalAlloc-before.TotalAlloc)
		}
	}
}

// TestBudget: an image holds its part while it is used, the largest holds all, and none holds any
// afterwards.
func TestBudget(t *testing.T) {
	isFree := func(n int64) bool {
		ok := pixelBudget.TryAcquire(n)
		if ok {
			pixelBudget.Release(n)
		}
		return ok
	}
	r := image.Rect(0, 0, 50, 30)
	for _, file := range [][]byte{testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(r))), testfiles.PNG(t, testfiles.Drawn(image.NewRGBA64(r))), testfiles.JPEG(t, testfiles.Drawn(image.NewRGBA(r)))} {
		held, err := Use(Input{File: bytes.NewReader(file)}, func(p Image) (bool, error) { return !isFree(budgetBytes - int64(len(p.Pix))), nil })
		if _, cut := Decode(bytes.NewReader(file[:len(file)-30])); !held || err != nil || cut == nil || !isFree(budgetBytes) {
			t.Errorf("held: %v, free afterwards: %v (%v, %v)", held, isFree(budgetBytes), err, cut)
		}
	}
	var m lease
	defer m.release()
	if err := m.reserve(8192, 8192, 16); err != nil || isFree(1) {
		t.Errorf("the largest image is not alone (%v)", err)
	}
}
