package guide

import (
	"bytes"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/phase/statistics/tokens"
)

// withEncoder is the method in a run that has one.
func withEncoder(encoder *vit.Model) phase.Method {
	return phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		r.Encoder = encoder
		return newPhase(r)
	}}
}

func threeTextures(t *testing.T) dataset.Dataset {
	random := phasetest.Random(1)
	return phasetest.Images(t, square, 3, 450, func(class int) []float32 { return textured(class, random) })
}

// fittedEncoder is the file of a guide with an encoder, and its state after each step.
var fittedEncoder struct {
	file   []byte
	states [][]byte
}

// encoderGuide is a guide of threeTextures with the encoder vit.Random(1), which is fitted once.
func encoderGuide(t *testing.T) *release {
	if fittedEncoder.file == nil {
		var states [][]byte
		fittedEncoder.file = phasetest.Fit(t, withEncoder(vit.Random(1)), guideAt(100, 30), threeTextures(t), func(f *phase.Fit) { states = append(states, f.State()) })
		fittedEncoder.states = states
	}
	return decoded(t, fittedEncoder.file)
}

// Even random weights tell a spot from plain ground. With a gain of 0 the same steps follow the textures alone.
func TestAnEncoderSteersTowardItsClassMeans(t *testing.T) {
	encoder, data := vit.Random(1), threeTextures(t)
	r := encoderGuide(t)
	if r.Blocks == nil {
		t.Fatal("the encoder was left aside")
	}
	m := r.models[1]
	if n := right(t, &release{r.settings, r.models[1:]}, encoder, data); n < data.Len()/2 {
		t.Errorf("the encoder's classifier is right on %d of %d images, and chance on a third", n, data.Len())
	}
	e, err := statistics.NewExtractor(m.kind, square, encoder, cpu.New(), 1)
	if err != nil {
		t.Fatal(err)
	}
	mismatch := func(gain float32) float32 {
		r.Blocks[0].Settings.(*tokens.Block).Encoder.Gain = gain
		random := phasetest.Random(2)
		c := sampler.Cohort{Class: spotted, Random: random}
		for range r.Steering.Cohort {
			c.Images = append(c.Images, textured(plain, random))
		}
		if err := compiled(t, Link{r}, encoder).Enlarge(t.Context(), []sampler.Cohort{c}); err != nil {
			t.Fatal(err)
		}
		const crops = 256
		vectors, err := e.Extract(t.Context(), crops, func(i int) statistics.Example {
			return statistics.Example{Image: c.Images[i%len(c.Images)], Random: random}
		})
		if err != nil {
			t.Fatal(err)
		}
		mean := linalg.Combine(slices.Concat(vectors...), slices.Repeat([]float32{1.0 / crops}, crops))
		return linalg.Norm(linalg.Combine(slices.Concat(m.standardise(mean, mean), m.means[spotted*m.dim:][:m.dim]), []float32{1, -1}))
	}
	if with, without, against := mismatch(4), mismatch(0), mismatch(-4); !(with < without && without < against) {
		t.Errorf("the features miss their means by %v with the encoder, %v without, and %v against its gradient", with, without, against)
	}
}

// A learner that is restored after every step ends with the same file, and one that ends before the encoder's means has none.
func TestBothTrainingsGoOnFromAnyStep(t *testing.T) {
	const early = 24 // the last step without them
	encoderGuide(t)
	want, states, step := fittedEncoder.file, fittedEncoder.states, 0
	got := phasetest.Fit(t, withEncoder(vit.Random(1)), guideAt(100, 30), threeTextures(t), func(f *phase.Fit) {
		if step++; step == 1 || step == early || step == early+1 {
			if file, err := f.Encode(); err != nil || step <= early && decoded(t, file).Blocks != nil {
				t.Fatalf("after step %d the guide has an encoder, or fails: %v", step, err)
			}
		}
		if err := f.SetState(make([]byte, len(states[0]))); err != nil {
			t.Fatal(err)
		}
		if err := f.SetState(states[0]); err != nil {
			t.Fatal(err)
		}
		states = states[1:]
	})
	if !bytes.Equal(got, want) || decoded(t, got).Blocks == nil {
		t.Error("the restored learner has another guide, or none with an encoder")
	}
}

func TestAGuideRefusesAnotherEncoder(t *testing.T) {
	s := settings{Image: [3]int{1, 12, 12}, Thumbnail: [2]int{12, 12}, Depth: compactDepth, Classes: 2, Steering: textures.SteeringFor(0), Blocks: []block{{"pooled", pooled.NewSettings(vit.Random(1), square)}}}
	for _, encoder := range []*vit.Model{nil, vit.Random(2)} {
		if _, err := (Link{newRelease(s)}).Compile(&sampler.Generator{Device: cpu.New(), Encoder: encoder}); err == nil {
			t.Error("it steers without its encoder")
		}
	}
}

// The means are random, so the encoder would change every pixel.
func TestAnEncoderLeavesFlatGroundFlat(t *testing.T) {
	encoder := vit.Random(1)
	s := settings{Image: [3]int{1, 48, 12}, Thumbnail: [2]int{48, 12}, Depth: compactDepth, Classes: 2, Steering: textures.SteeringFor(0)}
	own := pooled.NewSettings(encoder, s.image())
	own.Pass.Steps, own.Pass.Rate, own.Gain = 4, 1e-4, 1000 // the textures hardly count
	s.Blocks = []block{{"pooled", own}}
	r, third := randomRelease(t, s, encoder, phasetest.Random(0)), s.image().Len()/3
	groundOverThing := func() float32 {
		start, c := make([]float32, 3*third), sampler.Cohort{Random: phasetest.Random(1)}
		c.Random.Normals(start[:third])
		linalg.Scale(start, 0.25)
		for range s.Steering.Cohort {
			c.Images = append(c.Images, slices.Clone(start))
		}
		if err := compiled(t, Link{r}, encoder).Enlarge(t.Context(), []sampler.Cohort{c}); err != nil {
			t.Fatal(err)
		}
		var ground, thing float32
		for _, change := range c.Images {
			linalg.AddScaled(change, -1, start)
			ground, thing = ground+linalg.Norm(change[2*third:]), thing+linalg.Norm(change[:third])
		}
		return ground / thing
	}
	masked := groundOverThing()
	own.Smoothing.Masking = 0
	if unmasked := groundOverThing(); !(masked < 0.1 && unmasked > 0.5) {
		t.Errorf("flat ground changes %.3f times as much as a thing, and %.3f times without the mask", masked, unmasked)
	}
}
