package images

import (
	"bytes"
	"image/jpeg"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestLargeImagesAreShownAtTheirOwnSize, fewer in a row; their preview is small and of the same shape.
func TestLargeImagesAreShownAtTheirOwnSize(t *testing.T) {
	const side = 512
	m := Image{C: 1, H: side, W: side, Pix: make([]uint8, side*side)}
	row, path := slices.Repeat([]Image{m}, 8), filepath.Join(t.TempDir(), "samples.png")
	if err := (Grid{RowLabels: make([]string, 3), Scale: 2, Panels: []Panel{{Rows: [][]Image{row, row, row}}}}).Write(path); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	whole, err := png.DecodeConfig(bytes.NewReader(content))
	if err != nil || whole.Width/side != 2 || whole.Height/side != 3 {
		t.Fatalf("a picture of %d x %d: %v", whole.Width, whole.Height, err)
	}
	if content, err = Preview(content); err != nil {
		t.Fatal(err)
	}
	small, err := jpeg.DecodeConfig(bytes.NewReader(content))
	if skew := small.Width*whole.Height - small.Height*whole.Width; err != nil || small.Width*small.Height > previewPixels || max(skew, -skew) > whole.Height {
		t.Errorf("a preview of %d x %d: %v", small.Width, small.Height, err)
	}
}
