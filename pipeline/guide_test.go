package pipeline

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/sampling"
)

func TestAGuideIsChargedAndSteersWhereverItIsSampled(t *testing.T) {
	testtier.Need(t, "a whole run with its baselines")
	t.Parallel()
	spec, opts := fromMixture(t, 1)
	spec.Mixture.Share, spec.Guide, spec.Adapter = 0.6, &config.Guide{Share: 0.5, Steps: 16}, tinySpec(t).Adapter
	spec.Sample.Images, spec.Evaluate.Epochs = 30, 1
	report, err := Run(t.Context(), spec, opts, nil)
	must(t, err)
	own := report.Phases["guide"]
	if alone, share := *own.EpsilonAlone, spec.Guide.Share*spec.Privacy.Epsilon; alone < 0.95*share || alone > share || *own.Ablations[0].Accuracy < 0.9 {
		t.Errorf("the guide costs %v, and has an accuracy of %v", alone, *own.Ablations[0].Accuracy)
	}
	again := sampling.SampleOptions{Files: sampling.SharedFiles{Run: opts.Out}, Out: t.TempDir(), Formats: []string{sampling.FormatNPZ, sampling.FormatFolder}, Threads: 3}
	_, err = sampling.Sample(t.Context(), again, nil)
	must(t, err)
	share := filepath.Join(opts.Out, "share")
	if !bytes.Equal(fileOf(t, again.Out, "samples.npz"), fileOf(t, share, "samples.npz")) {
		t.Error("'sample' gives other images than the run")
	}
	for _, folder := range []string{share, again.Out} {
		if !bytes.Contains(fileOf(t, folder, "README.md"), []byte("were steered")) {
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
