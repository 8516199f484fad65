package guide

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/shrinkage"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/clipped"
)

// A stage is what a step sums.
type stage int

const (
	centreStage    stage = iota // all features, which centre and whiten them
	deviationStage              // their absolute values, which give the gains
	meanStage                   // each class's features
	descentStage                // the classifier's gradient
)

// The steps before the means change the features, which so cannot be cached. They take at most maxUncached
// images of a unit, and about uncachedSignal times as many units as their noise multiplier.
const maxUncached, uncachedSignal = 16, 700

// training is a guide under way. It implements phase.Estimator.
type training struct {
	*model
	phase.Fields
	mechanism plan.Mechanism
	structure shrinkage.Structure
	ends      [descentStage]int // the step after each stage's last
	margin    float32
	thinning  uint32 // one unit in so many takes part in the steps before the means

	step       int32
	deviations []float32 // of the public images' statistics
	emphasis   []float32 // the features' weights in the sums of the means
	totals     clipped.Totals
	velocity   []float32 // as weights
	shares     []float32 // of the classes among the units
	tallies    []float32 // see validate
}

// dim is the length of a sum: of the means, or of the gradient and the tallies.
func (m *model) dim() int { return max(clipped.Dim(m.classes(), m.Dim), len(m.weights)+m.classes()) }

func (p *guide) newTraining(m plan.Mechanism) *training {
	s := p.settings
	t := &training{model: newModel(s), mechanism: m, shares: make([]float32, s.Classes), tallies: make([]float32, s.Classes)}
	t.deviations, t.velocity, t.totals.Rows = make([]float32, t.Dim), make([]float32, len(t.weights)), make([]float32, t.dim())
	t.structure, t.emphasis, t.thinning = t.Structure(), make([]float32, t.Dim), p.thinning(m)
	t.margin = p.margin(m)
	centred := p.centreSteps(m)
	t.ends = [...]int{centred, centred + 1, max(centred+2, m.Steps-int(p.descent*float64(m.Steps-centred)))}
	p.prior.apply(t)
	t.Fields = append(t.totals.Fields(), &t.step, t.emphasis, t.velocity, t.shares, t.tallies)
	for _, tensor := range t.tensors() {
		t.Fields = append(t.Fields, tensor.Data)
	}
	return t
}

// centreSteps are more where the noise is large. Each divides the centre's squared error by one plus its
// squared signal-to-noise ratio, and what is left of that error takes up the clipping radius.
func (p *guide) centreSteps(m plan.Mechanism) int {
	signal := p.run.Batch(m) / m.NoiseMultiplier()
	return max(1, min(3+int(4*float64(m.Dim/p.settings.Classes)/(signal*signal)), m.Steps/3))
}

// margin is wider where the noise is small: clipping discounts unusual images, which are then not drawn.
func (p *guide) margin(m plan.Mechanism) float32 {
	return min(max(linalg.Sqrt(linalg.Sqrt(float32(p.run.ClassSignal(m)/300))), 0.9), 1.8)
}

func (p *guide) thinning(m plan.Mechanism) uint32 {
	return uint32(max(1, p.run.Batch(m)/max(m.NoiseMultiplier(), 1)/uncachedSignal))
}

func (t *training) stage() stage {
	s, _ := slices.BinarySearch(t.ends[:], int(t.step)+1)
	return stage(s)
}

func (t *training) sigma() float32 { return float32(phase.Sigma(t.mechanism)) }

func (t *training) estimator() clipped.Means {
	m := clipped.Means{Groups: 1, Width: t.Dim, Sigma: t.sigma(), Margin: t.margin, Totals: &t.totals}
	if t.stage() >= meanStage {
		m.Groups = t.classes()
	}
	return m
}

// broadcast is all of the state that contribute reads in the next step.
func (t *training) broadcast() phase.Fields {
	fields := phase.Fields{&t.step, &t.totals.Radius, t.whitening, t.centre, t.gains, t.emphasis, t.pooled}
	if t.stage() == descentStage {
		fields = append(fields, t.relevance, t.weights, t.shares)
	}
	return fields
}

// receive takes a broadcast, whose step decides what follows it.
func (t *training) receive(state []byte) error {
	if _, err := binary.Decode(state, binary.LittleEndian, &t.step); err != nil {
		return err
	}
	return t.broadcast().SetState(state)
}

// contribute writes a unit's part of the next sum. Goroutines may share a training for it.
func (t *training) contribute(dst []float32, images []uint32, touch func(from, to int), r *reader) {
	switch stage := t.stage(); stage {
	case descentStage:
		t.gradient(dst, images, touch, r)
	case meanStage:
		t.estimator().Contribute(dst, images, touch, func(i int, row func(int) []float32) {
			kernel.AddMultiplied(row(r.Label(i)), t.emphasis, r.cached(i))
		})
	default:
		if (crc32.ChecksumIEEE(r.Image(int(images[0])))+uint32(t.step))%t.thinning != 0 {
			return
		}
		t.estimator().Contribute(dst, phase.Subsample(images, maxUncached, int(t.step)), touch, func(i int, row func(int) []float32) {
			features := r.exact(i)
			if stage == deviationStage {
				kernel.MultiplySign(features, features, features)
			}
			kernel.AddScaled(row(0), 1, features)
		})
	}
}

// Update implements phase.Estimator.
func (t *training) Update(step int, sum []float32) error {
	if err := phase.CheckStep(t.mechanism, int(t.step), step, sum); err != nil {
		return err
	}
	switch e := t.estimator(); t.stage() {
	case centreStage:
		e.Add(sum)
		t.recentre(e.Mean(0, 1))
		e.Reset(e.Radius)
	case deviationStage:
		e.Add(sum)
		e.Reset(e.Radius * t.setGains(e.Mean(0, 1)))
	case meanStage:
		if e.Add(sum); step+1 == t.ends[meanStage] {
			t.setMeans(e)
		}
	case descentStage:
		t.descend(sum[:len(t.weights)])
		t.tally(sum[len(t.weights):][:t.classes()])
	}
	t.step++
	return nil
}

// Encode implements phase.Estimator.
func (t *training) Encode() ([]byte, error) {
	s := t.settings
	s.Steering = steeringFor(linalg.Dot(t.shares, t.noise))
	return container.Encode(s, t.tensors())
}

// Finish implements phase.Finisher. Without means there is nothing to steer toward.
func (t *training) Finish() (usable bool) {
	usable = int(t.step) > t.ends[deviationStage]
	if usable && t.stage() == meanStage {
		t.setMeans(t.estimator())
	}
	return usable
}
