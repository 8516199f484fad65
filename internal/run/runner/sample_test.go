package runner

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/pipeline/sampling"
)

// tinyShare is the share/ of a run whose model is not trained but random, and
// that run.
func tinyShare(t testing.TB, changes ...string) (share string, r *prepared, m *model) {
	t.Helper()
	r = tinyRun(t, append([]string{"batch: 16", everyone}, changes...)...)
	r.identity.RunID = [16]byte{1, 2, 3}
	m = trained(t, r)
	if err := saveModel(r, m); err != nil {
		t.Fatal(err)
	}
	return r.folder.Share(), r, m
}

// tinyOptions draw n images from a tiny run.
func tinyOptions(t testing.TB, share string, r *prepared, n int) sampling.SampleOptions {
	t.Helper()
	base := filepath.Join(t.TempDir(), "base")
	if err := r.Base.Save(base); err != nil {
		t.Fatal(err)
	}
	return sampling.SampleOptions{
		Files: sampling.SharedFiles{Run: share, Base: base}, Out: filepath.Join(t.TempDir(), "out"), Images: &n, Own: true,
		Formats: []string{sampling.FormatFolder, sampling.FormatNPZ, sampling.FormatGrid},
	}
}

// inAPart is how many images package sampling stores at a time.
const inAPart = 256

// TestSampleIsTheRunsOwn: from the shared files alone come the images that the
// run itself draws, whatever the threads, and the default gives others.
func TestSampleIsTheRunsOwn(t *testing.T) {
	t.Parallel()
	share, r, m := tinyShare(t)
	const n = inAPart + 20 // more than a part
	own, err := m.Sample(context.Background(), n)
	if err != nil {
		t.Fatal(err)
	}
	opts := tinyOptions(t, share, r, n)
	for _, threads := range []int{1, 3} {
		opts.Threads, opts.Out = threads, filepath.Join(t.TempDir(), "out")
		report, err := sampling.Sample(context.Background(), opts, nil)
		if err != nil {
			t.Fatal(err)
		}
		if report.Drawn != n || !report.Complete || report.Sample.Images != n {
			t.Errorf("the report says %+v", report)
		}
		for _, i := range []int{0, 1, 2, 3, inAPart - 1, inAPart, n - 1} {
			got := readImage(t, opts.Out, r, i)
			if !bytes.Equal(got, own.Image(i)) {
				t.Fatalf("%d threads: image %d is not the run's", threads, i)
			}
		}
	}
	opts.Own = false
	if report, err := sampling.Sample(context.Background(), opts, nil); err != nil || report.Drawn != 0 || report.Seed != nil {
		t.Errorf("a folder of the run's own images does not stay one: %+v, %v", report, err)
	}
	opts.Out = filepath.Join(t.TempDir(), "out")
	if _, err := sampling.Sample(context.Background(), opts, nil); err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if bytes.Equal(readImage(t, opts.Out, r, i), own.Image(i)) {
			t.Fatalf("by default, image %d is the run's own", i)
		}
	}
}

// readImage is image i of a folder of all classes in turn.
func readImage(t *testing.T, out string, r *prepared, i int) []uint8 {
	t.Helper()
	classes := r.data.Train.Images.Classes()
	m, err := images.ReadPNG(filepath.Join(out, "images", classes[i%len(classes)], fmt.Sprintf("%06d.png", i)))
	if err != nil {
		t.Fatal(err)
	}
	return m.Pix
}
