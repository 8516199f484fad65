package guide

import (
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/method/guide/moments"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

const (
	// ridge is added to the Gram matrices' eigenvalues before they are inverted.
	ridge = 0.012
	// minDeviation is added to a statistic's mean absolute deviation before it is inverted.
	minDeviation = 0.02
	// priorImages give the first centre and gains, which few units can hardly improve on.
	priorImages = 32
)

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
	moments.NewBlur(size, size, random.Uniform(0.3, 0.7)).Apply(image, image)
	random.Normals(grain)
	amplitude := linalg.Exp(float32(random.Uniform(-6, -3)))
	for plane := range slices.Chunk(image, area) {
		kernel.AddScaled(plane, amplitude, grain)
	}
	kernel.Clamp(image, 1)
	return image
}

// prior keeps the result of setPrior, which takes seconds on large images, for all tasks and learners of a phase.
type prior struct {
	once  sync.Once
	state []byte
}

func (p *prior) apply(t *training) {
	fields := phase.Fields{&t.totals.Radius, t.whitening, t.centre, t.gains, t.deviations}
	p.once.Do(func() {
		t.totals.Radius = t.setPrior()
		p.state = fields.State()
	})
	_ = fields.SetState(p.state) // all trainings of a phase have the same sizes
}

// setPrior standardises the features for public images, and returns their typical norm.
func (t *training) setPrior() (radius float32) {
	for _, b := range t.Blocks {
		for i := range b.Side {
			t.whitening[b.Level*moments.WhiteningSize+i*b.Side+i] = 1
		}
	}
	linalg.Fill(t.gains, 1)
	random, e := draws.New(draws.SeedKey(0, name)).Stream(0, 0, draws.Init), t.Extractor(t.Image, t.whitening)
	images, features, mean := make([][]float32, priorImages), make([]float32, t.Dim), make([]float32, t.Dim)
	for i := range images {
		images[i] = deadLeaves(t.Image, random)
		t.features(features, e, images[i])
		kernel.AddScaled(mean, 1.0/priorImages, features)
	}
	t.recentre(t.structure.Symmetric(mean), 0)
	for _, image := range images {
		t.features(features, e, image)
		kernel.MultiplySign(features, features, features)
		kernel.AddScaled(t.deviations, 1.0/priorImages, features)
		radius += float32(linalg.Norm(features) / priorImages)
	}
	return radius
}

// recentre moves the centre by what stands out of the noise in the mean features, and whitens the Gram
// matrices by the new centre, as CoinPress does (Biswas et al. 2020). The gains must still be 1.
func (t *training) recentre(mean []float32, noise float32) {
	symmetric := t.structure.Symmetric(mean)
	for _, b := range t.Blocks {
		if n, sure := b.Side, symmetric[b.From:b.To]; n > 0 { // large eigenvalues are surer than single values
			linalg.Pack(sure, linalg.Shrink(linalg.Unpack(sure, n), make([]float32, n*n), n, 0.9*noise), n)
			kernel.AddScaled(t.centre[b.From:b.To], 1, sure)
			kernel.AddScaled(mean[b.From:b.To], -1, sure)
		}
	}
	t.structure.Denoise([][]float32{mean}, []float32{noise})
	kernel.AddScaled(t.centre, 1, mean)

	// A symmetric whitening keeps the statistics' structure.
	symmetric, scratch := t.structure.Symmetric(t.centre), make([]float32, 2*moments.WhiteningSize)
	for _, b := range t.Blocks {
		if b.Kind != moments.Gram {
			continue
		}
		n, centre := b.Side, t.centre[b.From:b.To]
		gram, even, whitening := linalg.Unpack(centre, n), linalg.Unpack(symmetric[b.From:b.To], n), t.whitening[b.Level*moments.WhiteningSize:][:n*n]
		inverse := linalg.MapEigenvalues(whitening, n, func(v float32) float32 { return 1 / v })
		moments.Congruence(gram, inverse, scratch, n)
		moments.Congruence(even, inverse, scratch, n)
		copy(whitening, linalg.MapEigenvalues(even, n, func(v float32) float32 { return 1 / linalg.Sqrt(linalg.Abs(v)+ridge) }))
		moments.Congruence(gram, whitening, scratch, n)
		linalg.Pack(centre, linalg.MapEigenvalues(gram, n, func(v float32) float32 { return max(v, 0) }), n)
	}
}

// setGains evens the statistics' deviations out, and returns the factor by which the vectors of the means are longer than the statistics.
func (t *training) setGains(deviations []float32, noise float32) (stretch float32) {
	prior := linalg.Scaled(max(linalg.Sum(deviations)/linalg.Sum(t.deviations), 0.1), t.deviations)
	linalg.JamesStein(deviations, prior, noise)
	t.structure.Equalise(deviations)
	before := linalg.Norm(deviations)
	for _, b := range t.Blocks {
		for j := b.From; j < b.To; j++ {
			t.gains[j] = 1 / (max(deviations[j], 0)/b.Weight() + minDeviation)
		}
	}
	// The noise in the means is least, summed over the statistics, when these are weighted by the roots of their gains.
	kernel.InverseSqrt(t.emphasis, 1, t.gains, 0)
	kernel.Multiply(deviations, deviations, t.gains)
	kernel.Multiply(deviations, deviations, t.emphasis)
	return linalg.Norm(deviations) / before
}
