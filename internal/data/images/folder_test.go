package images

import (
	"bytes"
	"errors"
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

func TestRenamedClassesAreListed(t *testing.T) {
	for class, want := range map[string]string{
		"cat":       "",
		"trains":    "",
		">=65":      `{"file_name":"class-0/000000.png","label":">=65"}`,
		"<5 mm":     `{"file_name":"_5 mm/000000.png","label":"<5 mm"}`,
		"train":     `{"file_name":"train(class)/000000.png","label":"train"}`,
		"dev_test2": `{"file_name":"dev(class)_test(class)2/000000.png","label":"dev_test2"}`,
	} {
		path := filepath.Join(t.TempDir(), "images")
		f, err := CreateFolder(path, Layout{C: 1, H: 1, W: 1, Classes: []string{class}, Images: 1, Label: func(int) int { return 0 }})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(f.Add([]uint8{0}), f.Close()); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(filepath.Join(path, metadataFile)); string(bytes.TrimSpace(got)) != want {
			t.Errorf("%s: %s", class, got)
		}
	}
}
