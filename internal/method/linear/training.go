package linear

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/linearmodel"
)

// Source: trials on the sets of tools/private_classifier.py.
const (
	momentum = 0.7
	// The learning rate lets the noise of all steps add up to about logitNoise in a logit. Beyond maxRate over the
	// units of an average class, the descent would oscillate.
	logitNoise, maxRate = 1.5, 7.5
	// A model of three planes has three times the weights for the same units, and takes this instead of logitNoise.
	// Source: cross-validation within the training and validation volumes of the two sets of tools/volumes.py.
	logitNoiseOfPlanes = 1.0
	// One step in so many finds the centre.
	centreEvery = 8
	// The rate falls to zero in the last 1/cooldown of the steps, so that oscillations die down.
	cooldown = 5
	// The centre's clipping radius, over a typical unit's distance. Nearly all units are clipped, so the noise falls with
	// their distance at once, and does not wait for the radius to follow. The first radius is for each feature.
	centreMargin, firstRadius = 0.5, 0.3
)

// A stage is what a step sums.
type stage int

const (
	centreStage  stage = iota // the features, less the centre so far
	countStage                // the labels' values, in one step
	descentStage              // the gradient
)

// training is a model under way. It implements phase.Estimator.
type training struct {
	*linearmodel.Model
	phase.Fields
	mechanism   plan.Mechanism
	centreSteps int
	classes     int     // the outputs of the class; 0 without one
	partWeight  float32 // the most norm that the class gets, and the further labels together

	step     int32
	totals   clipped.Totals
	units    float32   // in a step, noised
	priors   []float32 // the logarithm of each value's noised count
	velocity []float32
}

func (p *linear) newTraining(m plan.Mechanism) *training {
	model := linearmodel.New(p.settings)
	t := &training{
		Model: model, mechanism: m, centreSteps: max(2, m.Steps/centreEvery), partWeight: 1,
		priors: slices.Clone(model.Bias), velocity: slices.Clone(model.Weights),
	}
	if len(p.run.Classes) > 1 {
		t.classes = len(p.run.Classes)
	}
	if t.classes > 0 && len(t.Labels) > 1 {
		t.partWeight = math.Sqrt2 / 2
	}
	t.totals = clipped.Totals{Radius: firstRadius * linalg.Sqrt(float32(len(t.Centre))), Rows: make([]float32, clipped.Dim(1, len(t.Centre)))}
	t.Fields = slices.Concat(t.broadcast(), phase.Fields{&t.units, t.velocity})
	return t
}

// broadcast returns the part of the state that the workers read.
func (t *training) broadcast() phase.Fields {
	return phase.Fields{&t.step, &t.totals.Radius, t.Centre, t.priors, t.Weights}
}

func (t *training) stage() stage {
	return stage(min(max(int(t.step)-t.centreSteps+1, 0), int(descentStage)))
}

func (t *training) sigma() float32 { return float32(phase.Sigma(t.mechanism)) }

func (t *training) mean() clipped.Means {
	return clipped.Means{Groups: 1, Width: len(t.Centre), Sigma: t.sigma(), Margin: centreMargin, Totals: &t.totals}
}

// countWeight is what an image adds to the count of its value of a label. The squares of all labels add up to 1.
func (t *training) countWeight(label int) float32 {
	if t.classes > 0 && label == 0 {
		return t.partWeight
	}
	return t.partWeight / linalg.Sqrt(float32(len(t.Labels)-min(t.classes, 1)))
}

// Update implements phase.Estimator.
func (t *training) Update(step int, sum []float32) error {
	if err := phase.CheckStep(t.mechanism, int(t.step), step, sum); err != nil {
		return err
	}
	switch t.stage() {
	case centreStage:
		e := t.mean()
		e.Add(sum)
		shift, noise := e.Mean(0, 1)
		linalg.JamesStein(shift, make([]float32, len(shift)), noise)
		linalg.AddScaled(t.Centre, 1, shift)
		e.Reset(e.Radius)
	case countStage:
		t.count(sum)
	case descentStage:
		t.descend(sum[:len(t.Weights)])
	}
	t.step++
	return nil
}

func (t *training) count(sum []float32) {
	priors := t.ByLabel(t.priors)
	for label, counts := range t.ByLabel(sum) {
		for value, count := range counts {
			priors[label][value] = linalg.Log(max(count, t.sigma())) // a smaller count is mostly noise
		}
		if label == 0 || t.classes == 0 { // a further label may be unknown for most units
			t.units = max(t.units, linalg.Sum(counts)/t.countWeight(label), 1)
		}
	}
}

// descend takes a step of gradient ascent with momentum on the log likelihood.
func (t *training) descend(gradient []float32) {
	steps, left := float32(t.mechanism.Steps-t.centreSteps-1), float32(t.mechanism.Steps-int(t.step))
	linalg.WeightedSum(t.velocity, momentum, t.velocity, 1, gradient)
	noise := float32(logitNoise * (1 - momentum))
	if t.ByPlane {
		noise = logitNoiseOfPlanes * (1 - momentum)
	}
	first, dim := 0, len(t.Centre)
	for _, l := range t.Labels {
		rate := min(maxRate*float32(len(l.Values))/(t.units*t.partWeight), noise/(t.sigma()*linalg.Sqrt(steps)))
		end := first + len(l.Values)*dim
		linalg.AddScaled(t.Weights[first:end], rate*min(1, cooldown*left/steps), t.velocity[first:end])
		first = end
	}
}

// Finish implements phase.Finisher.
func (t *training) Finish() (usable bool) { return int(t.step) > t.centreSteps+1 }
