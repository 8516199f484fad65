package joint

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/clipped"
)

// A kind is what a step sums.
type kind int

const (
	centreStage     kind = iota // all codes
	deviationStage              // their absolute values, which order and balance the terms
	principalStage              // the outer product of the first terms, whose principal axes span a latent space
	clusterStage                // points of that space, by their nearest centroid: an iteration of k-means
	componentStage              // what a centroid leaves of the code, by component
	offsetStage                 // what the component leaves, and which it is, by class
	covarianceStage             // the outer product of what the class leaves
)

// A stage is some steps that estimate the same means.
type stage struct {
	kind kind
	end  int // the step after its last
}

const steps = 30

var stages = []stage{
	{centreStage, 1}, {centreStage, 2}, {deviationStage, 3}, {principalStage, 6},
	{clusterStage, 7}, {clusterStage, 8}, {clusterStage, 9}, {clusterStage, 10}, {clusterStage, 11},
	{componentStage, 22}, {offsetStage, 26}, {covarianceStage, steps},
}

const (
	latentDim = 16
	margin    = 1.1 // the clipping radius over a typical norm
	// The side values beside a residual have these weights, relative to its typical norm.
	membershipWeight, spreadWeight = 0.5, 0.5
)

// fit is a mixture under way. It implements phase.Estimator.
type fit struct {
	spec
	*coder
	phase.Fields
	mechanism plan.Mechanism

	step   int32
	totals clipped.Totals
	norm   float32 // typical of a centred code
	// Features are a code less its centre, times the gains, in the order of their deviations.
	centre, gains, order []float32
	axes                 []float32 // [latent][varying]
	centroids            []float32 // [component][latent]
	means, offsets       []float32 // of the features: [component][term], [class][term]
	shares, spreads      []float32 // as in a Model
}

func newFit(s spec, m plan.Mechanism) *fit {
	n, floats := s.codeLen(), func(n int) []float32 { return make([]float32, n) }
	f := &fit{
		spec: s, coder: newCoder(s), mechanism: m, totals: clipped.Totals{Radius: 1.3, Rows: floats(s.dim())},
		centre: floats(n), gains: slices.Repeat([]float32{1}, n), order: floats(n), axes: floats(latentDim * s.Varying), centroids: floats(s.Components * latentDim),
		means: floats(s.Components * n), offsets: floats(s.Classes * n), shares: floats(s.Classes * s.Components), spreads: floats(s.Components),
	}
	for i := range f.order {
		f.order[i] = float32(i)
	}
	f.Fields = slices.Concat(f.broadcast(), f.totals.Fields(), phase.Fields{f.shares, f.spreads})
	return f
}

// broadcast is all of the state that contribute reads.
func (f *fit) broadcast() phase.Fields {
	return phase.Fields{&f.step, &f.totals.Radius, &f.norm, f.centre, f.gains, f.order, f.axes, f.centroids, f.means, f.offsets}
}

// layout is that of a sum.
func (s spec) layout(k kind) (groups, width int) {
	switch k {
	case principalStage, covarianceStage:
		return 1, linalg.Triangle(s.Varying)
	case clusterStage:
		return s.Components, latentDim
	case componentStage:
		return s.Components, s.codeLen() + 1
	case offsetStage:
		return s.Classes, s.codeLen() + s.Components
	}
	return 1, s.codeLen()
}

// dim is the length of the longest sum.
func (s spec) dim() (n int) {
	for _, stage := range stages {
		n = max(n, clipped.Dim(s.layout(stage.kind)))
	}
	return n
}

// stage is that of the next step, or else the last.
func (f *fit) stage() stage {
	return stages[slices.IndexFunc(stages, func(s stage) bool { return s.end > min(int(f.step), steps-1) })]
}

func (f *fit) estimator() clipped.Means {
	groups, width := f.layout(f.stage().kind)
	return clipped.Means{Groups: groups, Width: width, Sigma: float32(phase.Sigma(f.mechanism)), Margin: margin, Totals: &f.totals}
}

func (f *fit) centroid(k int) []float32 { return f.centroids[k*latentDim:][:latentDim] }

// rows divides a matrix of features.
func (f *fit) rows(matrix []float32) [][]float32 {
	return slices.Collect(slices.Chunk(matrix, f.codeLen()))
}

// nearest returns the component of some features, and their latent point less its centroid.
func (f *fit) nearest(features []float32) (best int, residual []float32) {
	point, difference, least := linalg.Apply(f.axes, features[:f.Varying]), make([]float32, latentDim), float32(math.Inf(1))
	for k := range f.Components {
		linalg.WeightedSum(difference, 1, point, -1, f.centroid(k))
		if distance := linalg.Inner(difference, difference); distance < least {
			best, least = k, distance
		}
	}
	linalg.AddScaled(point, -1, f.centroid(best))
	return best, point
}

// contribute adds an image's values to its group's row, and overwrites its code. Goroutines may share a fit for it.
func (f *fit) contribute(code []float32, class int, row func(group int) []float32) {
	linalg.AddScaled(code, -1, f.centre)
	linalg.Multiply(code, code, f.gains)
	x, n := gather(code, f.order), len(code)
	defer clear(x)
	k, latent := f.nearest(x)
	linalg.AddScaled(x, -1, f.means[k*n:][:n]) // both are zero until they are estimated
	linalg.AddScaled(x, -1, f.offsets[class*n:][:n])
	switch f.stage().kind {
	case centreStage:
		linalg.AddScaled(row(0), 1, x)
	case deviationStage:
		linalg.Rectify(x)
		linalg.AddScaled(row(0), 1, x)
	case principalStage, covarianceStage:
		linalg.AddOuter(row(0), x[:f.Varying])
	case clusterStage:
		linalg.AddScaled(row(k), 1, latent)
	case componentStage:
		values := row(k)
		linalg.AddScaled(values[:n], 1, x)
		values[n] += float32(spreadWeight * f.pixelNorm(x))
	case offsetStage:
		values := row(class)
		linalg.AddScaled(values[:n], 1, x)
		values[n+k] += float32(membershipWeight * f.norm)
	}
}

// pixelNorm is that of the features of the thumbnail that have a covariance.
func (f *fit) pixelNorm(features []float32) float32 {
	var squares float32
	for j, v := range features[:f.Varying] {
		if int(f.order[j]) < f.pixels {
			squares += float32(v * v)
		}
	}
	return linalg.Sqrt(squares)
}
