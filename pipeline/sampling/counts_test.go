package sampling

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestSampleOfGivenCounts(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoDA, false).options(t, 5)
	opts.Counts = map[string]int{"a": 4, "c": 1}
	if _, err := Sample(t.Context(), opts, nil); err == nil || !strings.Contains(err.Error(), "leave --n") {
		t.Errorf("with --n: %v", err)
	}
	opts.Images = nil
	_, err := Sample(t.Context(), opts, nil)
	must(t, err)
	for _, class := range []string{"a", "b", "c"} {
		if found, _ := filepath.Glob(filepath.Join(opts.Out, imagesFolder, class, "*.png")); len(found) != opts.Counts[class] {
			t.Errorf("class %s has %q", class, found)
		}
	}
}

func TestProportions(t *testing.T) {
	counts := apportion([]float32{610, -8, 290, 100}, 10)
	if want := []int{6, 0, 3, 1}; !slices.Equal(counts, want) {
		t.Errorf("counts %v, want %v", counts, want)
	}
	if got, want := interleave(counts), []int{0, 2, 0, 0, 2, 3, 0, 0, 2, 0}; !slices.Equal(got, want) {
		t.Errorf("order %v, want %v", got, want)
	}
}
