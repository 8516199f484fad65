package runner

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

func TestASamplingEndsEarlyWithAReport(t *testing.T) {
	testtier.Need(t, "a whole run with a guide")
	t.Parallel()
	spec, opts := guided(t, 1, 5)
	spec.Sample.Images, spec.Evaluate.Epochs = 5000, 1
	opts.Finish = func() bool { return true }
	if _, err := Run(t.Context(), spec, opts, nil); err == nil || !strings.Contains(err.Error(), "has not begun to sample") {
		t.Fatalf("a new run: %v", err)
	}
	ctx, stop := context.WithCancel(t.Context())
	opts.Finish, opts.Drawn = nil, func(dataset.Dataset) { stop() }
	if _, err := Run(ctx, spec, opts, nil); !errors.Is(err, context.Canceled) || !disk.Exists(opts.Out, parts.PreviewFile) {
		t.Fatalf("stopped after a part, it has no preview or ends with %v", err)
	}
	shown := 0
	opts.Finish, opts.Drawn = func() bool { return shown >= 160 }, func(some dataset.Dataset) { shown += some.Len() }
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	n := report.SyntheticImages
	if n < 144 || n > shown || n > 2500 || report.PlannedImages != 5000 || !bytes.Contains(fileOf(t, opts.Out, "share/report.html"), []byte("ended early")) {
		t.Errorf("%d images were shown, and the report is of %d of %d", shown, n, report.PlannedImages)
	}
	// The same come from a folder that grows from the middle of its cohorts.
	again := sampling.SampleOptions{Files: sampling.SharedFiles{Run: opts.Out}, Out: t.TempDir(), Own: true, Formats: []string{sampling.FormatNPZ}}
	for _, step := range [][2]int{{0, 55}, {55, n}} {
		again.Images = &step[1]
		if more, err := sampling.Sample(t.Context(), again, nil); err != nil || more.Drawn != step[1]-step[0] {
			t.Fatalf("%+v, %v", more, err)
		}
	}
	if !bytes.Equal(fileOf(t, again.Out, results.ArchiveFile), fileOf(t, opts.Out, "share/"+results.ArchiveFile)) {
		t.Error("'sample' gives other images than the run")
	}
}
