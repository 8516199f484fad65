package guide

import (
	"slices"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
)

// A stage is what a step sums.
type stage int

const (
	centreStage    stage = iota // all features, which centre and whiten them
	deviationStage              // their absolute values, which give the gains
	meanStage                   // each class's features
	effectStage                 // what the class leaves of them, times the attributes
	descentStage                // the classifier's gradient
)

// training is a model under way.
type training struct {
	*model
	mechanism plan.Mechanism    // with its own steps alone
	ends      [descentStage]int // the step after each stage's last
	margin    float32
	selection

	state      phase.Fields // what a checkpoint has, beside the model
	step       int32
	deviations []float32 // their prior
	emphasis   []float32 // the features' weights in the sums of the means
	totals     clipped.Totals
	products   clipped.Totals // of the effectStage
	velocity   []float32      // as the weights
	shares     []float32      // of the classes among the units
	tallies    []float32      // see validate
}

// classDim returns the length of the longest sum by class: that of the means, or that of the gradient and the tallies.
func (m *model) classDim() int { return max(clipped.Dim(m.classes, m.dim), len(m.Weights)+m.classes) }

func (p *guide) newTraining(m *model, part plan.Mechanism, s selection, maxCentreSteps int) *training {
	floats := func(n int) []float32 { return make([]float32, n) }
	t := &training{
		model: m, mechanism: part, margin: p.margin(part, s.scale), selection: s,
		deviations: floats(m.dim), emphasis: floats(m.dim), totals: clipped.Totals{Rows: floats(m.classDim())},
		velocity: floats(len(m.Weights)), shares: floats(m.classes), tallies: floats(m.classes),
	}
	t.state = append(t.totals.Fields(), &t.step, t.emphasis, t.velocity, t.shares, t.tallies)
	centred := max(1, min(p.centreSteps(m, part), maxCentreSteps))
	descent := max(centred+2, part.Steps-int(p.trust*p.descent*float64(part.Steps-centred)))
	t.ends = [...]int{centred, centred + 1, descent, descent}
	if !m.effects.Empty() { // they take half of the means' steps, and a third of the classifier's
		t.ends[meanStage], t.ends[effectStage] = (centred+2+descent)/2, descent+(part.Steps-descent)/3
		t.products.Rows = floats(clipped.Dim(1, m.effectWidth))
		t.state = append(t.state, t.products.Fields()...)
	}
	return t
}

const minCentreSteps = 3

// centreSteps returns how many steps estimate the centre: more where the noise is large. Each step divides the centre's
// squared error by 1 + SNR², and the error that remains uses up clipping radius.
func (p *guide) centreSteps(m *model, part plan.Mechanism) int {
	const perNoise = 4
	signal := p.run.Batch(part) / part.NoiseMultiplier()
	return minCentreSteps + int(perNoise*float64(m.classDim()/m.classes)/(signal*signal))
}

// margin returns the clipping radius over a typical unit's norm. It is wider where the noise is small, since clipping
// discounts unusual images, which are then not drawn.
func (p *guide) margin(part plan.Mechanism, fraction float64) float32 {
	// The clipping radius over a typical unit's norm is 1 at this effective size of a class, and follows its fourth root within the limits.
	// Source: trials on the sets of tools/suite.py.
	const neutralSignal, least, most = 300, 0.9, 1.8
	return min(max(linalg.Sqrt(linalg.Sqrt(float32(fraction*p.run.ClassSignal(part)/neutralSignal))), least), most)
}

func (t *training) stage() stage {
	s, _ := slices.BinarySearch(t.ends[:], int(t.step)+1)
	return stage(s)
}

func (t *training) done() bool { return int(t.step) >= t.mechanism.Steps }

// hasMeans reports whether the means and the attributes' effects are estimated.
func (t *training) hasMeans() bool { return t.stage() == descentStage }

func (t *training) sigma() float32 { return float32(phase.Sigma(t.mechanism)) }

func (t *training) estimator() clipped.Means {
	m := clipped.Means{Groups: 1, Width: t.dim, Sigma: t.sigma(), Margin: t.margin, Totals: &t.totals}
	if t.stage() >= meanStage {
		m.Groups = t.classes
	}
	return m
}

// broadcast returns the part of the state that the workers read in the next step.
func (t *training) broadcast() phase.Fields {
	fields := slices.Concat(phase.Fields{&t.step, &t.totals.Radius}, fieldsOf(t.Fitted), phase.Fields{t.centre, t.gains, t.emphasis, t.Pooled})
	if t.stage() == effectStage {
		fields = append(fields, &t.products.Radius, t.means, t.effects.Means, t.effects.Basis)
	}
	if t.stage() == descentStage {
		fields = append(fields, t.Relevance, t.Weights, t.shares)
	}
	return fields
}

// contribute writes a unit's part of the next sum, from its selected images. Goroutines may share a training for it.
func (t *training) contribute(dst *clip.Vector, images []uint32, r *reader) {
	switch stage := t.stage(); {
	case len(images) == 0:
	case stage == descentStage:
		t.gradient(dst, images, r)
	case stage == effectStage:
		t.contributeEffects(dst, images, r)
	case stage == meanStage:
		t.estimator().Contribute(dst, images, func(i int, row func(int) []float32) {
			linalg.AddMultiplied(row(r.Data.Label(i)), t.emphasis, r.cached(i))
		})
	default:
		t.estimator().Contribute(dst, images, func(i int, row func(int) []float32) {
			features := r.exact(i)
			if stage == deviationStage {
				linalg.Rectify(features)
			}
			linalg.AddScaled(row(0), 1, features)
		})
	}
}

// update takes in the next step's noised sum, which may be longer than the stage needs.
func (t *training) update(sum []float32) {
	switch e := t.estimator(); t.stage() {
	case centreStage:
		e.Add(sum)
		mean, noise := e.Mean(0, 1)
		t.kind.Recentre(t.centre, mean, noise)
		e.Reset(e.Radius)
	case deviationStage:
		e.Add(sum)
		e.Reset(e.Radius * t.setGains(e.Mean(0, 1)))
	case meanStage:
		e.Add(sum)
		if int(t.step)+1 == t.ends[meanStage] {
			t.setMeans(t.Structure())
			t.products.Radius = e.Radius
		}
	case effectStage:
		if t.productMeans().Add(sum); int(t.step)+1 == t.ends[effectStage] {
			t.setEffects(t.Structure())
		}
	case descentStage:
		t.descend(sum[:len(t.Weights)])
		t.tally(sum[len(t.Weights):][:t.classes])
	}
	t.step++
}
