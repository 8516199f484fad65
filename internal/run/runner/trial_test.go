package runner

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// stageStopper stops a run where a stage begins.
type stageStopper struct {
	watch.Quiet
	prefix string
	stop   func()
}

func (s stageStopper) Stage(name string) {
	if strings.HasPrefix(name, s.prefix) {
		s.stop()
	}
}

// The adapters have learnt nothing, so strong guidance amplifies their noise.
func TestATrialRejectsHarmfulGuidanceForEverySampling(t *testing.T) {
	testtier.Need(t, "whole runs")
	t.Parallel()
	for _, guide := range []config.Guide{
		{Format: config.Format, Share: 0.5, Steps: 12},
		{Format: config.Format, Share: 0.5, Steps: 24, Encoder: vittest.Write(t, 1), EncoderSteps: 2},
	} {
		spec, opts := fromMixture(t, 2.5)
		spec.Mixture.Format, spec.Mixture.Share, spec.Guide = guide.Format, 0.4, &guide
		spec.Image, spec.Thumbnail, spec.Data.Transform.Resize = []int{1, 12, 12}, []int{8, 8}, []int{12, 12}
		spec.Adapter, spec.Evaluate.Classifiers, opts.TestSeed = tinySpec(t).Adapter, nil, new(uint64(1))
		spec.Sample = config.Sample{Images: 48, Sampler: "ddpm", Steps: 2, Autoguidance: true, Guidance: 90, RefineNoise: 0.25, Tune: true}
		must(t, spec.Validate())
		report, err := Run(t.Context(), spec, opts, nil)
		must(t, err)
		adapter, images := fileOf(t, opts.Out, "share", sampling.AdapterFile), fileOf(t, opts.Out, "share", results.ArchiveFile)
		_, metadata, err := safetensors.Decode(adapter)
		must(t, err)
		recipe, err := results.ParseRecipe(metadata["dploda.sampling"])
		must(t, err)
		told := fmt.Sprintf("a guidance of %g and a noise of %g", recipe.Sample.Guidance, recipe.Mixture.Noise)
		if summary := report.Phases["guide"].Summary; recipe.Sample.Tune || recipe.Sample.Guidance == 90 || !strings.Contains(summary, told) {
			t.Errorf("encoder %q: the recipe has %+v, and the report says: %s", guide.Encoder, recipe.Sample, summary)
		}
		again := sampling.SampleOptions{Files: sampling.SharedFiles{Run: opts.Out}, Out: t.TempDir(), Own: true, Formats: []string{sampling.FormatNPZ}}
		_, err = sampling.Sample(t.Context(), again, nil)
		if must(t, err); !bytes.Equal(fileOf(t, again.Out, results.ArchiveFile), images) {
			t.Errorf("encoder %q: 'sample' gives other images than the run", guide.Encoder)
		}
		if guide.Encoder != "" {
			continue
		}
		opts.Out = filepath.Join(t.TempDir(), "stopped")
		for _, stage := range []string{"sample a trial at guidance 0", "sample synthetic"} {
			ctx, stop := context.WithCancel(t.Context())
			if _, err := Run(ctx, spec, opts, stageStopper{prefix: stage, stop: stop}); err == nil || ctx.Err() == nil {
				t.Fatalf("the run did not stop at %q: %v", stage, err)
			}
		}
		_, err = Run(t.Context(), spec, opts, nil)
		if must(t, err); !bytes.Equal(fileOf(t, opts.Out, "share", results.ArchiveFile), images) || !bytes.Equal(fileOf(t, opts.Out, "share", sampling.AdapterFile), adapter) {
			t.Errorf("encoder %q: a resumed run has other files", guide.Encoder)
		}
	}
}
