package dataset

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// TestDerivedVectorsAreComputedOnce: and again only of images that are new, under another name, or
// where the file is damaged. Nothing stays of an image that is gone.
func TestDerivedVectorsAreComputedOnce(t *testing.T) {
	k, stop := keptIn(filepath.Join(t.TempDir(), "images"), nil), errors.New("stopped")
	derive := func(name string, failAt uint8, pixels ...uint8) (computed []uint8) {
		t.Helper()
		images, err := NewMemory(1, 1, 1, []string{"a"}, pixels, make([]uint16, len(pixels)))
		if err != nil {
			t.Fatal(err)
		}
		of := func(p uint8) []float32 { return []float32{float32(p) / 3, float32(len(name))} }
		vectors, err := k.Derive("here", images, Derivation{Name: name, Size: 2, AtOnce: 1, Compute: func(ids []int) ([][]float32, error) {
			if p := pixels[ids[0]]; p != failAt {
				computed = append(computed, p)
				return [][]float32{of(p)}, nil
			}
			return nil, stop
		}})
		if (err == stop) != slices.Contains(pixels, failAt) {
			t.Fatal(err)
		}
		for i, v := range vectors {
			if !reflect.DeepEqual(v, of(pixels[i])) {
				t.Errorf("image %d has the vector %v", pixels[i], v)
			}
		}
		return computed
	}
	expect := func(what string, got []uint8, want ...uint8) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: computed %v, want %v", what, got, want)
		}
	}
	expect("stopped midway", derive("first", 3, 1, 2, 3), 1, 2)
	expect("going on", derive("first", 0, 1, 2, 3), 3)
	expect("in another order", derive("first", 0, 3, 1, 2))
	expect("one image less", derive("first", 0, 3, 1))
	expect("one more, and that one again", derive("first", 0, 4, 3, 2, 1), 4, 2)

	files, _ := filepath.Glob(filepath.Join(k.Folder, "*"))
	content, err := os.ReadFile(files[0])
	if err != nil || len(files) != 1 || !strings.HasPrefix(string(content), derivedMagic+"first") {
		t.Fatalf("kept are %v: %v", files, err)
	}
	for _, path := range []string{k.Folder, files[0]} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s is open to others: %v", path, err)
		}
	}
	content[len(content)-33]++ // the last vector
	if err := os.WriteFile(files[0], content, 0o600); err != nil {
		t.Fatal(err)
	}
	expect("damaged", derive("first", 0, 4, 3, 2, 1), 1)
	expect("under another name", derive("second", 0, 1, 2), 1, 2)
	k.Folder = ""
	expect("kept nowhere", derive("first", 0, 1, 2), 1, 2)
}
