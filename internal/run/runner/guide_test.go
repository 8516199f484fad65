package runner

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/sampling"
)

func TestAGuideIsChargedAndSteersWhereverItIsSampled(t *testing.T) {
	testtier.Need(t, "a whole run with its baselines")
	t.Parallel()
	spec, opts := guided(t, 1, 16)
	spec.Sample.Images, spec.Evaluate.Epochs = 30, 1
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	own := report.Phases["guide"]
	epsilon, err := (&phase.Run{Spec: spec}).ShareEpsilon(spec.Guide.Share)
	must(t, err)
	if alone := *own.EpsilonAlone; alone < 0.95*epsilon || alone > epsilon || *own.Ablations[0].Accuracy < 0.9 {
		t.Errorf("the guide costs %v, and has an accuracy of %v", alone, *own.Ablations[0].Accuracy)
	}
	again := sampling.SampleOptions{Files: sampling.SharedFiles{Run: opts.Out}, Out: t.TempDir(), Own: true, Formats: []string{sampling.FormatNPZ, sampling.FormatFolder}, Threads: 3}
	_, err = sampling.Sample(t.Context(), again, nil)
	must(t, err)
	share := filepath.Join(opts.Out, "share")
	if !bytes.Equal(fileOf(t, again.Out, "samples.npz"), fileOf(t, share, "samples.npz")) {
		t.Error("'sample' gives other images than the run")
	}
	for _, folder := range []string{share, again.Out} {
		if !bytes.Contains(fileOf(t, folder, "README.md"), []byte("(steered)")) {
			t.Errorf("the card in %s does not say that the images were steered", folder)
		}
	}
	// The three classes have 300 images each, and a count's noise is below 10: off by a sixth is over 5 deviations.
	again.Out, again.Proportions, again.Images = t.TempDir(), sampling.ProportionsReleased, new(9)
	drawn, err := sampling.Sample(t.Context(), again, nil)
	must(t, err)
	if !slices.Equal(drawn.Counts, []int{3, 3, 3}) {
		t.Errorf("the released proportions give %v", drawn.Counts)
	}
}
