package mixture5

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/method/mixture/finding"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/effects"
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
	detectorStage               // the tokens that each class's detector prefers: an iteration of multiple-instance learning
	findingStage                // the tokens, colour and place of an image's finding, by class
	effectStage                 // what the class leaves, times the attributes
	covarianceStage             // the outer product of what all these leave
)

// A stage is some steps that estimate the same means.
type stage struct {
	kind kind
	end  int // the step after its last
}

func (s spec) stages() (stages []stage) {
	end := 0
	add := func(k kind, lengths ...int) {
		for _, n := range lengths {
			end += n
			stages = append(stages, stage{k, end})
		}
	}
	add(centreStage, 1, 1)
	add(deviationStage, 1)
	add(principalStage, 3)
	add(clusterStage, 1, 1, 1, 1, 1)
	add(componentStage, 22) // the noise in these means limits the pictures more than any other
	add(offsetStage, 4)
	if s.Findings {
		add(detectorStage, 1, 1, 1, 1, 1)
		add(findingStage, 1)
	}
	if effects.Rank(s.Attributes) > 0 {
		add(effectStage, 16)
	}
	add(covarianceStage, 4)
	return stages
}

func (s spec) steps() int {
	stages := s.stages()
	return stages[len(stages)-1].end
}

func (s spec) latentDim() int { return min(16, s.Varying) }

const (
	margin = 0.9 // the clipping radius over a typical norm
	// The side values beside a residual have these weights, relative to its typical norm.
	membershipWeight, spreadWeight = 0.5, 0.5
)

// fit is a mixture under way. It implements phase.Estimator.
type fit struct {
	spec
	*coder
	phase.Fields
	mechanism   plan.Mechanism
	schedule    []stage
	coordinator *phase.Coordinator // nil on a worker

	step   int32
	totals clipped.Totals
	norm   float32 // typical of a centred code
	// Features are a code less its centre, times the gains, in the order of their deviations.
	centre, gains, order []float32
	axes                 []float32 // [latent][varying]
	centroids            []float32 // [component][latent]
	means, offsets       []float32 // of the features: [component][term], [class][term]
	shares, spreads      []float32 // as in a Model
	effects              *effects.Model
	search               finding.Search
}

func newFit(s spec, m plan.Mechanism) *fit {
	n, floats := s.codeLen(), func(n int) []float32 { return make([]float32, n) }
	f := &fit{
		spec: s, coder: newCoder(s), mechanism: m, totals: clipped.Totals{Radius: 1.3, Rows: floats(s.dim())},
		centre: floats(n), gains: slices.Repeat([]float32{1}, n), order: floats(n), axes: floats(s.latentDim() * s.Varying), centroids: floats(s.Components * s.latentDim()),
		means: floats(s.Components * n), offsets: floats(s.Classes * n), shares: floats(s.Classes * s.Components), spreads: floats(s.Components),
		schedule: s.stages(), effects: s.newEffects(),
	}
	if s.Findings {
		f.search = finding.NewSearch(s.finding(), s.Classes)
	}
	for i := range f.order {
		f.order[i] = float32(i)
	}
	f.Fields = slices.Concat(f.broadcast(), f.totals.Fields(), phase.Fields{f.spreads, f.search.ZScores, f.search.Findings})
	return f
}

// broadcast is all of the state that contribute reads.
func (f *fit) broadcast() phase.Fields {
	return phase.Fields{
		&f.step, &f.totals.Radius, &f.norm, f.centre, f.gains, f.order, f.axes, f.centroids, f.means, f.offsets, f.shares,
		f.search.Detectors, f.search.Shares, f.effects.Means, f.effects.Basis, f.effects.Weights,
	}
}

// layout is that of a sum.
func (s spec) layout(k kind) (groups, width int) {
	switch k {
	case principalStage, covarianceStage:
		return 1, linalg.Triangle(s.Varying)
	case clusterStage:
		return s.Components, s.latentDim()
	case componentStage:
		return s.Components, s.codeLen() + 1
	case offsetStage:
		return s.Classes, s.codeLen() + s.Components
	case detectorStage:
		return 1, s.Classes * s.Map.Channels
	case findingStage:
		return s.Classes, s.finding().Len() + 1
	case effectStage:
		return 1, effects.Width(s.Attributes, s.codeLen()+s.Components)
	}
	return 1, s.codeLen()
}

// dim is the length of the longest sum.
func (s spec) dim() (n int) {
	for _, stage := range s.stages() {
		n = max(n, clipped.Dim(s.layout(stage.kind)))
	}
	return n
}

// stage is that of the next step, or else the last.
func (f *fit) stage() stage {
	return f.schedule[slices.IndexFunc(f.schedule, func(s stage) bool { return s.end > min(int(f.step), f.mechanism.Steps-1) })]
}

func (f *fit) estimator() clipped.Means {
	groups, width := f.layout(f.stage().kind)
	return clipped.Means{Groups: groups, Width: width, Sigma: float32(phase.Sigma(f.mechanism)), Margin: margin, Totals: &f.totals}
}

func (f *fit) centroid(k int) []float32 { return f.centroids[k*f.latentDim():][:f.latentDim()] }

// rows divides a matrix of features.
func (f *fit) rows(matrix []float32) [][]float32 {
	return slices.Collect(slices.Chunk(matrix, f.codeLen()))
}

// nearest returns the component of some features, and their latent point less its centroid.
func (f *fit) nearest(features []float32) (best int, residual []float32) {
	point, difference, least := linalg.Apply(f.axes, features[:f.Varying]), make([]float32, f.latentDim()), float32(math.Inf(1))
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
func (f *fit) contribute(code []float32, class int, labels attributes.Row, row func(group int) []float32) {
	linalg.AddScaled(code, -1, f.centre)
	linalg.Multiply(code, code, f.gains)
	x, n := gather(code, f.order), len(code)
	defer clear(x)
	k, latent := f.nearest(x)
	linalg.AddScaled(x, -1, f.means[k*n:][:n]) // zero until they are estimated
	stage := f.stage().kind
	if stage > offsetStage {
		linalg.AddScaled(x, -1, f.offsets[class*n:][:n])
		linalg.AddScaled(x, -1, f.effects.Predict(class, labels)[:n])
	}
	switch stage {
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
	case detectorStage:
		f.search.AddDetections(row(0), f.termsOf(x), class)
	case findingStage:
		f.search.AddFinding(row(class), f.termsOf(x), class)
	case effectStage:
		membership := linalg.Scaled(-membershipWeight*f.norm, f.shares[class*f.Components:][:f.Components])
		membership[k] += float32(membershipWeight * f.norm)
		f.effects.Add(row(0), class, labels, slices.Concat(x, membership), f.norm)
	}
}

// termsOf returns all terms of a difference of features.
func (f *fit) termsOf(features []float32) []float32 {
	terms := make([]float32, f.shape().Len()+f.Map.Len())
	for j, at := range f.order {
		i := int(at)
		terms[f.terms[i]] = features[j] / (f.gains[i] * f.weights[i])
	}
	return terms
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
