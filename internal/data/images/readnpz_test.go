package images

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// FuzzReadNPZ: an archive with any byte changed gives the images that were written, or an error.
func FuzzReadNPZ(f *testing.F) {
	for at := uint(0); at < 900; at += 45 {
		f.Add(at, byte(at))
	}
	pixels, soft := []uint8("three channels, 2 images"), []float32{0.25, 0.75, 1, 0}
	l := Layout{Images: 2, C: 3, H: 1, W: 4, Classes: []string{"a", "b"}, Label: func(i int) int { return i }, Probabilities: func(i int) []float32 { return soft[2*i:][:2] }}
	path := filepath.Join(f.TempDir(), "samples.npz")
	z, err := CreateNPZ(path, l)
	if err != nil || z.Add(pixels[:12]) != nil || z.Add(pixels[12:]) != nil || z.Close() != nil {
		f.Fatal("cannot write the archive", err)
	}
	whole, _ := os.ReadFile(path)
	f.Fuzz(func(t *testing.T, at uint, change byte) {
		content := slices.Clone(whole)
		content[at%uint(len(content))] ^= change
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
		var got []uint8
		probabilities, err := ReadNPZ(path, l, func(image []uint8) error { got = append(got, image...); return nil })
		if err == nil && !slices.Equal(got, pixels) || change == 0 && (err != nil || !slices.Equal(probabilities, soft)) {
			t.Errorf("images %q, probabilities %v, %v", got, probabilities, err)
		}
	})
}
