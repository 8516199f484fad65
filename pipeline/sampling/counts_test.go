package sampling

import (
	"os"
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

func TestReleasedProportionsOfAScore(t *testing.T) {
	r, opts := tinyShare(t, asLoDA, false), SampleOptions{Proportions: ProportionsReleased}
	m, err := openShared(r.files)
	must(t, err)
	if _, err := m.counts(opts, 10); err == nil || !strings.Contains(err.Error(), "released no class counts") {
		t.Errorf("without a report: %v", err)
	}
	const report = `{"score": {"by_class": {"classes": [{"units": 69}, {"units": 0}, {"units": 31}]}}}`
	must(t, os.WriteFile(filepath.Join(r.share, "report.json"), []byte(report), 0o644))
	if counts, err := m.counts(opts, 10); !slices.Equal(counts, []int{7, 0, 3}) {
		t.Errorf("counts %v, %v", counts, err)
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
