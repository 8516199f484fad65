package denoise

import (
	"math"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// Of white signal of variance v under noise of variance s², Wiener's filter leaves v·s²/(v+s²).
func TestTheFilterReachesWienersError(t *testing.T) {
	shape, d := device.Shape{C: 3, H: 8, W: 8}, draws.New(draws.SeedKey(1, "wiener"))
	images := make([][]float32, 400)
	for i := range images {
		images[i] = make([]float32, shape.Len())
		d.Stream(uint64(i), 0, draws.Start).Normals(images[i])
	}
	filter, mean := newWiener(shape, images), 0.0
	for i, image := range images {
		x := make([]float32, len(image))
		d.Stream(uint64(i), 0, draws.Noise).Normals(x)
		diffusion.AddNoise(x, image, x, 0.6, 0.8)
		mean += squaredError(filter.denoise(x, 0.6, 0.8), image, false) / float64(len(images))
	}
	if math.Abs(mean-0.64) > 0.015 { // 4.5 standard errors
		t.Errorf("the mean squared error is %.4f, want 0.64", mean)
	}
}

func TestTheShippedBaseBeatsTheFilterAndAnUntrainedOneDoesNot(t *testing.T) {
	base, err := pretrained.Load(pretrained.General)
	if err != nil {
		t.Fatal(err)
	}
	parts := drawn.Parts(1, 16, drawn.Format{Side: 32, Colour: true}) // which it has never seen
	images := make([][]float32, parts.Len())
	for i := range images {
		images[i] = make([]float32, base.Codec().Size())
		diffusion.Levels(images[i], parts.Image(i))
	}
	for _, trained := range []bool{true, false} {
		if !trained {
			if base.Base, err = denoiser.NewBase(base.Config, draws.New(draws.SeedKey(1, "untrained"))); err != nil {
				t.Fatal(err)
			}
		}
		scores, err := Measure(t.Context(), base, images, choice.Current(), 1)
		if err != nil || len(scores) != len(Levels) || scores.BeatFilter() != trained {
			t.Errorf("trained %v: %v, %v", trained, scores, err)
		}
	}
}
