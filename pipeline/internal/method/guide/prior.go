package guide

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// priorImages give the first centre and gains, which few units can hardly improve on.
const priorImages = 32

// deadLeaves is a public image: overlapping discs of random sizes and colours, with grain.
func deadLeaves(s device.Shape, random *draws.Stream) []float32 {
	image, area := make([]float32, s.Len()), s.H*s.W
	contrast, discs := float32(random.Uniform(0.1, 0.5)), 2<<random.Intn(7)
	light, z := float32(random.Uniform(-0.5, 0.5)), make([]float32, s.C+1)
	for disc := range discs {
		y, x, squaredRadius := random.Intn(s.H), random.Intn(s.W), 2*area/(1+8*disc)
		random.Normals(z)
		for i := range area {
			for c := 0; c < s.C && (i/s.W-y)*(i/s.W-y)+(i%s.W-x)*(i%s.W-x) < squaredRadius; c++ {
				image[c*area+i] = light + float32(contrast*(z[s.C]+z[c]/3))
			}
		}
	}
	size, grain := [2]int{s.H, s.W}, make([]float32, area)
	texture.NewBlur(size, size, random.Uniform(0.3, 0.7)).Apply(image, image)
	random.Normals(grain)
	amplitude := linalg.Exp(float32(random.Uniform(-6, -3)))
	for plane := range slices.Chunk(image, area) {
		linalg.AddScaled(plane, amplitude, grain)
	}
	linalg.Clamp(image, 1)
	return image
}

// prior keeps the result of setTexturePrior, which takes seconds on large images, for all tasks and learners of a phase.
type prior struct {
	once  sync.Once
	state []byte
	err   error
}

func (p *prior) apply(t *training) error {
	fields := phase.Fields{&t.totals.Radius, t.whitening, t.centre, t.gains, t.deviations}
	p.once.Do(func() {
		p.err = t.setTexturePrior()
		p.state = fields.State()
	})
	return cmp.Or(p.err, fields.SetState(p.state))
}

// setTexturePrior standardises the features for public images, and takes their typical norm as the radius.
// It computes on the processor, since all replicas must find the same bits.
func (t *training) setTexturePrior() error {
	for _, b := range t.blocks {
		for i := range b.Side {
			t.whitening[b.Level*texture.WhiteningSize+i*b.Side+i] = 1
		}
	}
	linalg.Fill(t.gains, 1)
	size := t.pyramid.Levels[0].Size
	shape, random := device.Shape{C: t.pyramid.Colours, H: size[0], W: size[1]}, draws.New(draws.SeedKey(0, name)).Stream(0, 0, draws.Init)
	images := make([]example, priorImages)
	for i := range images {
		images[i].image = deadLeaves(shape, random)
	}
	eachImage := func(use func(features []float32)) error {
		e, err := newExtractor(t.model, shape, nil, cpu.New(), 1)
		if err != nil {
			return err
		}
		statistics, err := e.extract(context.Background(), len(images), func(i int) example { return images[i] })
		for _, s := range statistics {
			use(t.standardise(s, s))
		}
		return err
	}
	mean := make([]float32, t.dim)
	err := eachImage(func(features []float32) { linalg.AddScaled(mean, 1.0/priorImages, features) })
	if err != nil {
		return err
	}
	t.recentre(t.structure.Symmetric(mean), 0)
	return eachImage(func(features []float32) {
		linalg.Rectify(features)
		linalg.AddScaled(t.deviations, 1.0/priorImages, features)
		t.totals.Radius += float32(linalg.Norm(features) / priorImages)
	})
}

// setEncoderPrior needs no images: a layer norm bounds each token's root mean square by 1. A mean over
// the patches varies less than the class token.
func (t *training) setEncoderPrior() {
	const meanDeviation, tokenDeviation, firstRadius = 0.25, 0.65, 0.7
	for _, b := range t.blocks {
		t.structure.Ends = append(t.structure.Ends, b.To)
	}
	linalg.Fill(t.gains, 1)
	linalg.Fill(t.deviations, meanDeviation)
	linalg.Fill(t.deviations[t.dim-t.encoding.Width:], tokenDeviation)
	t.totals.Radius = firstRadius * linalg.Sqrt(float32(t.dim))
}
