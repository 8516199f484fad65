package sampling

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

func mustSample(t *testing.T, opts SampleOptions) *SampleReport {
	t.Helper()
	report, err := Sample(t.Context(), opts, nil)
	must(t, err)
	return report
}

// stopAfterTwoParts leaves 48 images.
func stopAfterTwoParts(t *testing.T, opts SampleOptions) {
	t.Helper()
	opts.Threads = 1
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := Sample(ctx, opts, &stopper{parts: filepath.Join(opts.Out, partsFolder), after: 2, cancel: cancel}); !errors.Is(err, context.Canceled) {
		t.Fatalf("stopped, it ends with %v", err)
	}
}

// sameAsOneCall compares a folder with that of an undisturbed sampling.
func sameAsOneCall(t *testing.T, opts SampleOptions) {
	t.Helper()
	got := contents(t, opts.Out)
	opts.Out, opts.Shard, opts.Finish = t.TempDir(), nil, false
	if mustSample(t, opts); !maps.Equal(got, contents(t, opts.Out)) {
		t.Errorf("formats %v: the folder is not that of one call", opts.Formats)
	}
	hasItsList(t, opts.Out)
}

func hasItsList(t *testing.T, folder string) {
	t.Helper()
	if v, err := privacy.VerifyAny(folder, nil); err != nil {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestAFolderThatGrowsListsNobodyElsesFile(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoDA, true).options(t, 3)
	opts.Formats = []string{FormatFolder}
	mustSample(t, opts)
	for _, name := range []string{"000000.png", "real.png"} {
		must(t, os.WriteFile(filepath.Join(opts.Out, imagesFolder, "a", name), []byte("real"), 0o644))
	}
	opts.Images = new(4)
	mustSample(t, opts)
	if v, err := privacy.VerifyAny(opts.Out, nil); err == nil || !strings.Contains(v.Text(), "extra: images/a/real.png; changed: images/a/000000.png\n") {
		t.Errorf("%+v, %v", v, err)
	}
}

// TestACompleteFolderLosesItsParts, which a kill after its last record leaves, unless another process has the lock.
func TestACompleteFolderLosesItsParts(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoDA, true).options(t, 7)
	mustSample(t, opts)
	left := filepath.Join(opts.Out, partsFolder)
	must(t, os.Mkdir(left, 0o755))
	must(t, os.WriteFile(filepath.Join(left, "0.dploda"), nil, 0o644))
	lock, err := disk.TryLock(filepath.Join(left, lockFile), 0o644)
	must(t, err)
	if !mustSample(t, opts).Complete || !disk.Exists(left, "0.dploda") {
		t.Error("a locked folder is not complete, or has lost a part")
	}
	lock.Close()
	if mustSample(t, opts).Drawn != 0 || disk.Exists(left) {
		t.Error("images were drawn, or the parts stay")
	}
}

func TestMoreImagesKeepThoseOfEveryFormat(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	for _, format := range losslessFormats {
		opts := r.options(t, 7)
		opts.Formats = []string{format}
		mustSample(t, opts)
		opts.Images, opts.Formats = new(12), []string{format, FormatGrid}
		if drawn := mustSample(t, opts).Drawn; drawn != 5 {
			t.Errorf("%s: %d images were drawn", format, drawn)
		}
		sameAsOneCall(t, opts)

		damaged := filepath.Join(opts.Out, formatFile[format])
		if format == FormatFolder {
			damaged = filepath.Join(damaged, "a", "000003.png")
		}
		must(t, os.Truncate(damaged, 50))
		opts.Images = new(13)
		mustSample(t, opts)
		sameAsOneCall(t, opts)
	}
}

func TestAStoppedSamplingGrowsOrEndsEarly(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, true)
	opts := r.options(t, 60)
	if stopAfterTwoParts(t, opts); !disk.Exists(opts.Out, parts.PreviewFile) {
		t.Error("there is no preview")
	}
	opts.Images = new(70)
	if drawn := mustSample(t, opts).Drawn; drawn != 70-48 {
		t.Errorf("%d images were drawn", drawn)
	}
	sameAsOneCall(t, opts)

	opts = r.options(t, 1000)
	opts.Seed = new(uint64(3))
	stopAfterTwoParts(t, opts)
	for _, planned := range []int{1000, 0} { // the second call finds it complete
		if got := mustSample(t, SampleOptions{Files: opts.Files, Out: opts.Out, Finish: true}); got.Drawn != 0 || got.Planned != planned || !got.Complete {
			t.Errorf("the report is %+v", got)
		}
	}
	opts.Images = new(48)
	sameAsOneCall(t, opts)
}

func TestLargerCountsKeepTheImages(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoDA, true).options(t, 0)
	opts.Images, opts.Counts = nil, map[string]int{"a": 75, "c": 25}
	stopAfterTwoParts(t, opts)
	if got := mustSample(t, SampleOptions{Files: opts.Files, Out: opts.Out, Finish: true}); !slices.Equal(got.Counts, []int{36, 0, 12}) {
		t.Fatalf("ended early, the classes have %v", got.Counts)
	}
	before := contents(t, filepath.Join(opts.Out, imagesFolder))
	opts.Counts = map[string]int{"a": 36, "b": 5, "c": 20}
	for _, drawn := range []int{13, 0} {
		if got := mustSample(t, opts); got.Drawn != drawn || !slices.Equal(got.Counts, []int{36, 5, 20}) {
			t.Errorf("the report is %+v", got)
		}
	}
	after := contents(t, filepath.Join(opts.Out, imagesFolder))
	for name, image := range before {
		if after[name] != image {
			t.Errorf("%s has changed", name)
		}
	}
	opts.Counts = map[string]int{"a": 35, "b": 50, "c": 20}
	if _, err := Sample(t.Context(), opts, nil); err == nil {
		t.Error("a class lost an image")
	}
}

func TestProportionsGrowByAnyNumber(t *testing.T) {
	weights := []float32{3, 0.4, 51, 0, 7.7, 0.9, 12, 0.2, 0.2}
	at := func(n int) *results.Sampled {
		s := &results.Sampled{Counts: apportion(weights, n)}
		s.Sample.Images = n
		return s
	}
	for n, known := 2, at(1); n < 400; n++ {
		s := at(n)
		if !extendCounts(s, known, true) || !slices.Equal(classOrder(s)[:n-1], classOrder(known)) {
			t.Fatalf("%v do not grow to %v", known.Counts, s.Counts)
		}
		known = s
	}
}

func TestAFolderWithoutARecordGrows(t *testing.T) {
	t.Parallel()
	opts := labelledShare(t).options(t, 7)
	mustSample(t, opts)
	must(t, os.Remove(filepath.Join(opts.Out, disk.RecordFile)))
	opts.Images = new(12)
	mustSample(t, opts)
	sameAsOneCall(t, opts)
}
