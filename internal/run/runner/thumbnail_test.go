package runner

import (
	"bytes"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// The base is untrained, so the accuracy is that of mixture and guide. A class has over 100 times the noise's deviation.
func TestARunOnThumbnailsIsSampledAgain(t *testing.T) {
	testtier.Need(t, "a whole run")
	t.Parallel()
	spec, opts := guided(t, 0.4, 8)
	spec.Image, spec.Thumbnail, spec.Data.Transform.Resize = []int{1, 14, 22}, []int{8, 12}, []int{14, 22}
	spec.Sample.Images = 130 // the last cohorts are not whole
	spec.Evaluate.Epochs, spec.Evaluate.Batch, spec.Evaluate.Baselines = 3, 8, false
	must(t, spec.Validate())
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	if *report.ClassifierAccuracy < 0.9 {
		t.Errorf("the accuracy is %v", *report.ClassifierAccuracy)
	}
	again := sampling.SampleOptions{Files: sampling.SharedFiles{Run: opts.Out}, Out: t.TempDir(), Own: true, Formats: []string{sampling.FormatNPZ}, Threads: 3}
	drawn, err := sampling.Sample(t.Context(), again, nil)
	must(t, err)
	if !bytes.Equal(fileOf(t, again.Out, results.ArchiveFile), fileOf(t, opts.Out, "share", results.ArchiveFile)) || drawn.Shape != [3]int(spec.Image) {
		t.Errorf("'sample' gives other images than the run, of %v", drawn.Shape)
	}
}
