package mixture

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// The clipping radius over a typical unit's norm. Source: trials on the sets of tools/suite.py.
const margin = 0.9

// fit is a mixture under way. It implements phase.Estimator.
type fit struct {
	*model
	phase.Fields
	mechanism   plan.Mechanism
	steps       []step
	coordinator *phase.Coordinator // nil on a worker

	step         int32
	totals       clipped.Totals
	templates    []float32 // [class][term]: rough means
	centre       []float32 // the mean of the templates
	gains        []float32 // by which the terms are multiplied in a sum
	norm         float32   // the typical norm of a residual after the gains
	varyingShare float32   // the part of norm² that the varying terms hold
	order        []float32 // of the terms, by falling deviation
	clusters     []float32 // [latent][varying]: the axes of k-means
	anchors      []float32 // [class][latent]: the templates along these
	centroids    []float32 // [component][2 latent]
	axes         []float32 // [varying][varying]: the residuals' principal axes,
	variances    []float32 // and their variances
}

func newFit(s spec, m plan.Mechanism) *fit {
	floats := func(n int) []float32 { return make([]float32, n) }
	f := &fit{
		model: newModel(s), mechanism: m, steps: s.schedule(), totals: clipped.Totals{Radius: linalg.Sqrt(float32(len(s.blocks))), Rows: floats(s.dim())},
		templates: floats(s.Classes * s.terms), centre: floats(s.terms), gains: slices.Repeat([]float32{1}, s.terms), order: floatsOf(argsort(floats(s.terms))),
		clusters: floats(s.latent() * s.Varying), anchors: floats(s.Classes * s.latent()), centroids: floats(s.Components * 2 * s.latent()), axes: floats(s.Varying * s.Varying), variances: floats(s.Varying),
	}
	f.varying = f.order[:s.Varying]
	f.Fields = slices.Concat(f.broadcast(), f.totals.Fields(), phase.Fields{&f.varyingShare, f.variances, f.search.ZScores, f.search.Findings, f.blobs.Values})
	return f
}

// broadcast returns the part of the state that the workers read.
func (f *fit) broadcast() phase.Fields {
	return phase.Fields{
		&f.step, &f.totals.Radius, &f.norm, f.templates, f.centre, f.gains, f.order, f.clusters, f.anchors, f.centroids, f.axes,
		f.means, f.offsets, f.shares, f.groups, f.search.Detectors, f.search.Shares, f.blobs.Detectors, f.effects.Means, f.effects.Basis, f.effects.Weights,
	}
}

// stage returns the stage of the next step, or the last stage when all are done.
func (f *fit) stage() stage { return f.steps[min(int(f.step), len(f.steps)-1)].stage }

func (f *fit) estimator() clipped.Means {
	groups, width := f.layout(f.stage())
	return clipped.Means{Groups: groups, Width: width, Sigma: float32(phase.Sigma(f.mechanism)), Margin: margin, Totals: &f.totals}
}

// membershipWeight returns the weight of a component's indicator beside a residual in a sum.
func (f *fit) membershipWeight() float32 {
	return f.norm * float32(f.Components) / float32(2*f.Components+4)
}

// point returns gains·(code − centre) for the terms that have a covariance.
func (f *fit) point(code []float32) []float32 {
	point := make([]float32, f.Varying)
	for j, at := range f.varying {
		i := int(at)
		point[j] = f.gains[i] * (code[i] - f.centre[i])
	}
	return point
}

// latentOf returns the point that k-means clusters: a code's coordinates along the principal axes, followed by those of
// its class's template. So classes share components where they are alike, and get their own where they are not.
func (f *fit) latentOf(code []float32, class int) []float32 {
	return append(linalg.Apply(f.clusters, f.point(code)), row(f.anchors, class, f.latent())...)
}

// nearest returns the component whose centroid is nearest to a code's latent point, and the point less that centroid.
func (f *fit) nearest(code []float32, class int) (best int, residual []float32) {
	if f.stage() < clusterStage || f.Components == 1 {
		return 0, nil
	}
	latent, least := f.latentOf(code, class), float32(math.Inf(1))
	for k := range f.Components {
		var distance float32
		for i, v := range row(f.centroids, k, len(latent)) {
			distance += float32((v - latent[i]) * (v - latent[i]))
		}
		if distance < least {
			best, least = k, distance
		}
	}
	linalg.AddScaled(latent, -1, row(f.centroids, best, len(latent)))
	return best, latent
}

// contribute adds an image's values for the current stage to its group's row. It overwrites the code x. Goroutines may
// share a fit for it.
func (f *fit) contribute(x []float32, class int, labels attributes.Row, group func(int) []float32) {
	k, latent := f.nearest(x, class)
	switch f.stage() {
	case principalStage:
		linalg.AddOuter(group(0), f.point(x))
	case clusterStage:
		linalg.AddScaled(group(k), 1, latent)
	case detectorStage:
		f.search.AddDetections(group(0), f.unexplained(x, k, class, f.mapTerms), class)
	case findingStage:
		f.search.AddFinding(group(class), f.unexplained(x, k, class, f.codeTerms), class)
	default:
		if f.addMean(x, -1, k, class); f.stage() > effectStage && !f.effects.Empty() {
			linalg.AddScaled(x, -1, f.effects.Predict(class, labels)[:len(x)])
		}
		linalg.Multiply(x, x, f.gains)
		f.addResidual(x, k, class, labels, group)
	}
}

func (f *fit) addResidual(x []float32, k, class int, labels attributes.Row, group func(int) []float32) {
	switch f.stage() {
	case centreStage:
		linalg.AddScaled(group(0), 1, x)
	case templateStage:
		linalg.AddScaled(group(class), 1, x)
	case deviationStage:
		linalg.Rectify(x)
		linalg.AddScaled(group(0), 1, x)
	case componentStage:
		linalg.AddScaled(group(k), 1, x)
	case offsetStage:
		values := group(class)
		linalg.AddScaled(values[:len(x)], 1, x)
		values[len(x)+k] += f.membershipWeight()
	case effectStage:
		membership := linalg.Scaled(-f.membershipWeight(), row(f.shares, class, f.Components))
		membership[k] += f.membershipWeight()
		f.effects.Add(group(0), class, labels, slices.Concat(x, membership), f.norm)
	case covarianceStage:
		linalg.AddOuter(group(0), gather(x, f.varying))
	case localStage:
		linalg.AddOuter(group(int(f.groups[k])), linalg.Apply(f.axes[:f.Local*f.Varying], gather(x, f.varying)))
	}
}
