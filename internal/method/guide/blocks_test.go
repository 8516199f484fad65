package guide

import (
	"bytes"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
)

// toy is a kind whose statistics are the pixels.
type toy struct {
	statistics.Info `json:"-"`
	Gain            float32 `json:"gain"`
}

func (k *toy) Valid() bool                { return k.Gain >= 0 }
func (k *toy) Dims() (dim, constants int) { return square.Len(), 0 }

func (k *toy) Kind(image device.Shape) statistics.Kind {
	k.Info = statistics.Info{
		Name: "pixels", Short: "pixels", Prefix: "toy.", Share: 2, MinDeviation: 0.1, Slow: true, Blocks: []texture.Block{{To: image.Len()}},
		Structure: func() shrinkage.Structure { return shrinkage.Structure{Ends: []int{image.Len()}} },
	}
	return k
}

func (k *toy) Record(g *statistics.Graph) device.Value {
	n := square.Len()
	identity := make([]float32, n*n)
	for i := range n {
		identity[i*n+i] = 1
	}
	return g.Conv2D(g.Image, g.Constant("toy.flatten", identity, n, 1, square.H, square.W), device.NoParam, device.Pad(0))
}

func (k *toy) Augment(device.Stream, int, statistics.Example) error       { return nil }
func (k *toy) Recentre(centre, mean []float32, _ float32)                 { linalg.AddScaled(centre, 1, mean) }
func (k *toy) Schedule(device.Stream, int, sampler.Cohort, float32) error { return nil }
func (k *toy) Cost(statistics.Load) statistics.Cost                       { return statistics.Cost{Name: "toy"} }
func (k *toy) LastPass() statistics.Pass                                  { return statistics.Pass{Steps: 12, Rate: 0.05} }

func (k *toy) Prior(_ *vit.Model, _, deviations []float32) (float32, error) {
	linalg.Fill(deviations, 0.1)
	return 2, nil
}

func (k *toy) Objective(_ statistics.Pass, gains []float32, _ int) statistics.Objective {
	return statistics.Objective{
		Metric: slices.Repeat([]float32{1}, len(gains)), Temperature: 1, Gain: k.Gain,
		Smoothing: device.Smoothing{Blur: 0.3, ChromaBlur: 1, CoarseBlur: 1, Window: 1, Epsilon: 1},
	}
}

func (k *toy) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	values := k.Record(g)
	return g.Pullback(values, match(values), g.Image)
}

// The toy is the third kind, after the textures and the encoder.
func TestANewKindNeedsOnlyItsRegistration(t *testing.T) {
	defer func(before []blockType) { blockTypes = before }(blockTypes)
	blockTypes = append(slices.Clip(blockTypes), blockType{"toy", func() statistics.Settings { return new(toy) }, func(*phase.Run, settings) statistics.Settings { return &toy{Gain: 6} }})

	random, encoder := phasetest.Random(1), vit.Random(1)
	data := phasetest.Images(t, square, 2, 100, func(class int) []float32 { return barred(0.8*float32(class), 0, random) })
	spec := todayAt(100, 20)
	spec.Guide.EncoderSteps = 1
	var states [][]byte
	file := phasetest.Fit(t, withEncoder(encoder), spec, data, func(f *phase.Fit) { states = append(states, f.State()) })
	resumed := phasetest.Fit(t, withEncoder(encoder), spec, data, func(f *phase.Fit) {
		for _, state := range [][]byte{make([]byte, len(states[0])), states[0]} {
			if err := f.SetState(state); err != nil {
				t.Fatal(err)
			}
		}
		states = states[1:]
	})
	r := decoded(t, file)
	if len(r.Blocks) != 2 || !bytes.Equal(file, resumed) {
		t.Fatalf("the file has the blocks %+v, or another one follows from a restored learner", r.Blocks)
	}
	bar := func() (mean float32) {
		c := sampler.Cohort{Class: 1, Random: phasetest.Random(2)}
		for range textures.MaxCohort {
			c.Images = append(c.Images, textured(plain, c.Random))
		}
		if err := compiled(t, Link{r}, encoder).Enlarge(t.Context(), []sampler.Cohort{c}); err != nil {
			t.Fatal(err)
		}
		for _, image := range c.Images {
			mean += leaning(image) / textures.MaxCohort
		}
		return mean
	}
	with := bar()
	r.Blocks[1].Settings.(*toy).Gain = 0
	if without := bar(); !(with > without+0.2) {
		t.Errorf("a bar of 0.8 is drawn at %v with the toy, and at %v without", with, without)
	}
}

// barred has a bar on its left, and another on its right, of these brightnesses.
func barred(left, right float32, random *draws.Stream) []float32 {
	image := textured(plain, random)
	for row := range slices.Chunk(image, square.W) {
		row[2], row[3], row[8], row[9] = row[2]+left, row[3]+left, row[8]+right, row[9]+right
	}
	return image
}

// leaning is how much brighter the left bar is than the right one.
func leaning(image []float32) (sum float32) {
	for row := range slices.Chunk(image, square.W) {
		sum += (row[2] + row[3] - row[8] - row[9]) / float32(2*square.H)
	}
	return sum
}
