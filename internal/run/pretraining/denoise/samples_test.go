package denoise

import (
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSamplesOfAnUntrainedNetworkAreNoise(t *testing.T) {
	general, err := pretrained.Load(pretrained.General)
	must(t, err)
	general, err = general.For([]int{3, 16, 16})
	must(t, err)
	untrained := *general
	untrained.Base, err = denoiser.NewBase(general.Config, draws.New(draws.SeedKey(1, "untrained")))
	must(t, err)
	// The pictures of the general base serve as latents. This decoder has random weights, and makes smooth images of anything.
	coder, err := autoencoder.Load("../../../../model/autoencoder/testdata/vq")
	must(t, err)
	onLatents := func(b pretrained.Base) *pretrained.Base {
		b.Traits.Image = [3]int{coder.Config.ImageChannels, 16 * coder.Config.Factor(), 16 * coder.Config.Factor()}
		must(t, b.UseAutoencoder(coder))
		return &b
	}
	for name, c := range map[string]struct {
		base *pretrained.Base
		want results.Nothing
	}{
		"trained": {general, ""}, "untrained": {&untrained, results.Noise},
		"trained, on latents": {onLatents(*general), ""}, "untrained, on latents": {onLatents(untrained), results.Noise},
	} {
		g := &sampler.Generator{Base: c.base, Classes: make([]string, max(1, c.base.PublicClasses())), Threads: 1, Device: cpu.New()}
		if got, err := InspectSamples(t.Context(), g); err != nil || got != c.want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
