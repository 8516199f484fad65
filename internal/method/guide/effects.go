package guide

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// effectSettings say how attributes steer.
type effectSettings struct {
	// Contrast stretches the effects, of which an image takes on only a part.
	Contrast float32 `json:"contrast"`
	// Pull weighs an image's own error along the effects beside its cohort's error.
	Pull float32 `json:"pull"`
}

// Effects are stretched by half, so that a label stays visible. Source: trials on the labelled sets of tools/suite.py.
var defaultEffects = effectSettings{Contrast: 1.5, Pull: 1}

// productMeans returns the estimator of the mean product of attributes and residuals.
// Source: the margin is from trials on the labelled sets of tools/suite.py.
func (t *training) productMeans() clipped.Means {
	return clipped.Means{Groups: 1, Width: t.effectWidth, Sigma: t.sigma(), Margin: 1.1, Totals: &t.products}
}

// typicalNorm returns the usual norm of an image's emphasised features. It is valid after the meanStage.
func (t *training) typicalNorm() float32 { return t.totals.Radius / t.margin }

func (t *training) contributeEffects(dst *clip.Vector, images []uint32, r *reader) {
	t.productMeans().Contribute(dst, images, func(i int, row func(int) []float32) {
		class, residual := r.Data.Label(i), r.cached(i)
		linalg.AddScaled(residual, -1, t.means[class*t.dim:][:t.dim])
		linalg.Multiply(residual, residual, t.emphasis)
		t.effects.Add(row(0), class, r.worker.Row(i), residual, t.typicalNorm())
	})
}

func (t *training) setEffects(s shrinkage.Structure) {
	mean, noise := t.productMeans().Mean(0, 1)
	t.effects.Solve(mean, noise, t.typicalNorm(), s)
	restore := t.inverseEmphasis()
	for row := range slices.Chunk(t.effects.Weights, t.dim) {
		linalg.Multiply(row, row, restore)
	}
}

// The device's inputs for an image with attributes, in the statistics' units: −effect, and −(effect + class mean).
const effectName, predictionName = "effect", "prediction"

// withEffects returns the gradient that matches the statistics less the attributes' effects. Matching a cohort's mean
// would let any of its images show an attribute, so each image is also pulled to its own prediction. The pull acts only
// within the span of the effects, and so keeps the images' variety.
func (t term) withEffects(g *statistics.Graph, s effectSettings, values device.Value, match func(device.Value) device.Value) device.Value {
	if t.effects.Empty() {
		return match(values)
	}
	plus := func(name string) device.Value { return g.Add(values, g.Input(t.name(name), g.Shape(values))) }
	axes := t.effectAxes()
	rank, transposed := len(axes)/t.length, make([]float32, len(axes))
	for i, v := range axes {
		transposed[i%t.length*rank+i/t.length] = -s.Pull * v
	}
	along := g.Linear(plus(predictionName), g.Constant(t.name("effect_axes"), axes, rank, t.length), device.NoParam)
	return g.Add(match(plus(effectName)), g.Linear(along, g.Constant(t.name("effect_pull"), transposed, t.length, rank), device.NoParam))
}

// effectAxes returns the matrix that maps statistics to coordinates in the span of the effects. Up to a ridge, its axes
// are orthonormal in the metric of steering.
func (t term) effectAxes() (axes []float32) {
	const ridge = 0.1 // of the mean eigenvalue
	first, rows := t.dim-t.length, slices.Collect(slices.Chunk(t.effects.Weights, t.dim))
	metric, n := slices.Clone(t.Metric[first:]), len(rows)
	for _, skew := range t.Skews { // a peak's gradient would leave specks
		metric[skew.At] = 0
	}
	weighted, gram, trace := make([]float32, n*t.length), make([]float32, n*n), float32(1e-12)
	for i, row := range rows {
		own := weighted[i*t.length:][:t.length]
		linalg.Multiply(own, row[first:], metric)
		for j, other := range rows[:i+1] {
			gram[i*n+j] = linalg.Inner(own, other[first:])
			gram[j*n+i] = gram[i*n+j]
		}
		linalg.Multiply(own, own, t.gains[first:])
		trace += gram[i*n+i]
	}
	whitening := linalg.MapEigenvalues(gram, n, func(v float32) float32 { return 1 / linalg.Sqrt(max(v, 0)+ridge*trace/float32(n)) })
	for weights := range slices.Chunk(whitening, n) {
		axes = append(axes, linalg.Combine(weighted, weights)...)
	}
	return axes
}

// loadEffect sets a lane's inputs from an image's effect on the features. It overwrites effect.
func (t term) loadEffect(s device.Stream, lane, class int, effect []float32) error {
	first, prediction := t.dim-t.length, make([]float32, t.dim)
	for j, gain := range t.gains {
		effect[j] /= -gain
		prediction[j] = effect[j] - t.means[class*t.dim+j]/gain - t.centre[j]
	}
	return errors.Join(s.SetInput(t.name(effectName), lane, effect[first:]), s.SetInput(t.name(predictionName), lane, prediction[first:]))
}
