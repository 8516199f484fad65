package images

import (
	"bytes"
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"testing"
)

// A file's bytes depend on its image alone, not on what the folder's compressor has
// seen before.
func TestAFoldersFilesAreCompressedEachByItself(t *testing.T) {
	l := Layout{C: 3, H: 32, W: 32, Classes: []string{"a"}, Images: 40, Label: func(int) int { return 0 }}
	path := filepath.Join(t.TempDir(), "images")
	f, err := CreateFolder(path, l)
	if err != nil {
		t.Fatal(err)
	}
	want := make([]bytes.Buffer, l.Images)
	for i := range want {
		pixels := make([]uint8, l.C*l.H*l.W)
		for j := range pixels {
			pixels[j] = uint8(j * j >> (i / 4)) // four are alike, which tempts a compressor
		}
		fresh := png.Encoder{CompressionLevel: png.BestSpeed}
		if err := fresh.Encode(&want[i], Image{C: l.C, H: l.H, W: l.W, Pix: pixels}.standard()); err != nil {
			t.Fatal(err)
		}
		if err := f.Add(pixels); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	for i := range want {
		got, err := os.ReadFile(filepath.Join(path, "a", fmt.Sprintf("%06d.png", i)))
		if err != nil || !bytes.Equal(got, want[i].Bytes()) {
			t.Errorf("image %d has other bytes than by itself (%v)", i, err)
		}
	}
}
