package guide

import (
	"hash/crc32"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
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
	ends      [descentStage]int // the step after each stage's last
	thinning  uint32            // one unit in so many takes part in the steps before the means

	step       int32
	deviations []float32 // of the public images' statistics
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
	t.thinning = p.thinning(m)
	centred := p.centreSteps(m)
	t.ends = [...]int{centred, centred + 1, max(centred+2, m.Steps-int(p.descent*float64(m.Steps-centred)))}
	p.prior.apply(t)
	t.Fields = append(t.totals.Fields(), &t.step, t.velocity, t.shares, t.tallies)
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

func (p *guide) thinning(m plan.Mechanism) uint32 {
	return uint32(max(1, p.run.Batch(m)/max(m.NoiseMultiplier(), 1)/uncachedSignal))
}

func (t *training) stage() stage {
	s, _ := slices.BinarySearch(t.ends[:], int(t.step)+1)
	return stage(s)
}

func (t *training) sigma() float32 { return float32(phase.Sigma(t.mechanism)) }

func (t *training) estimator() clipped.Means {
	m := clipped.Means{Groups: 1, Width: t.Dim, Sigma: t.sigma(), Totals: &t.totals}
	if t.stage() >= meanStage {
		m.Groups = t.classes()
	}
	return m
}

// contribute writes a unit's part of the next sum. Goroutines may share a training for it.
func (t *training) contribute(dst []float32, images []uint32, touch func(from, to int), r *reader) {
	switch stage := t.stage(); stage {
	case descentStage:
		t.gradient(dst, images, touch, r)
	case meanStage:
		t.estimator().Contribute(dst, images, touch, func(i int, row func(int) []float32) {
			kernel.AddScaled(row(r.Label(i)), 1, r.cached(i))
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
		e.Add(sum)
		t.updateMeans(e)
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
func (t *training) Finish() (usable bool) { return int(t.step) > t.ends[deviationStage] }

// updateMeans shrinks each class's mean toward the pooled one by a Wiener filter. The features' variances
// between the classes also say how relevant they are to the classifier.
func (t *training) updateMeans(e clipped.Means) {
	pooled, pooledNoise := e.Mean(0, t.classes())
	copy(t.pooled, pooled)
	linalg.JamesStein(t.pooled, make([]float32, t.Dim), pooledNoise)
	for k := range t.classes() {
		t.counts[k], t.shares[k] = e.Units(k)/float32(t.mechanism.SampleRate()), max(e.Units(k), e.UnitsNoise(), 1e-3)
	}
	linalg.Scale(t.shares, 1/linalg.Sum(t.shares))
	between, noise := make([]float32, t.Dim), float32(0)
	for k, share := range t.shares {
		var mean []float32
		mean, t.noise[k] = e.Mean(k, k+1)
		kernel.Combine(t.mean(k), 1, mean, -1, pooled)
		kernel.AddMultiplied(between, linalg.Scaled(share, t.mean(k)), t.mean(k))
		noise += float32(share * (1 - share) * t.noise[k] * t.noise[k])
	}
	// A variance from few classes is uncertain, so its block's counts as so many more.
	const priorClasses = 3
	own := float32(t.classes()-1) / float32(t.classes()-1+priorClasses)
	for _, b := range t.Blocks {
		block := between[b.From:b.To]
		mean := linalg.Sum(block) / float32(len(block))
		for j, v := range block {
			block[j] = max(float32(own*v)+float32((1-own)*mean)-noise, noise/20) + 1e-12
			t.relevance[b.From+j] = linalg.Sqrt(linalg.Sqrt(block[j]) / b.Weight())
		}
	}
	for k, share := range t.shares {
		mean, variance := t.mean(k), float32((1-share)*t.noise[k]*t.noise[k]/4) // the pull of other classes does more harm to an image than noise
		for j, v := range between {
			mean[j] = t.pooled[j] + mean[j]*v/(v+variance)
		}
	}
}
