package guide

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// A contribution has a row for each class: inputs values, and three counts of images. Its norm is about 1.
const (
	actual, predicted, correct, rowSize = inputs, inputs + 1, inputs + 2, inputs + 3
	tallyWeight                         = 0.57
	featureWeight                       = 0.43 // features have a norm of up to 1.9
)

const (
	// clipNorm is the norm of the residual from which gradients are clipped.
	clipNorm = 0.5
	// minResidual drops the rows of unlikely classes, so that a step's time hardly grows with their number.
	minResidual = 0.03
	momentum    = 0.85
	// The learning rate lets the noise of all steps add up to about logitNoise in a logit. Beyond
	// maxRate over the units of an average class, the descent would oscillate.
	logitNoise, maxRate = 2.2, 10
)

// training first sums the features for their means, and then descends on the cross entropy with
// momentum. The counts are priors in the loss, so that rare classes are learnt too (Menon et al.
// 2021, logit adjustment). The model is usable after every step.
type training struct {
	*model
	mechanism plan.Mechanism
	steering  steering

	step     int
	sums     []float32 // [class][feature]
	velocity []float32 // [class][input]
	units    []float32 // of each class, summed over the centring steps
	tallies  []float32 // the three counts of each class, summed over the later steps
	prior    []float32
}

func newTraining(m plan.Mechanism, s steering) *training {
	k := m.Dim / rowSize
	return &training{
		model: newModel(k), mechanism: m, steering: s, sums: make([]float32, k*dimensions),
		velocity: make([]float32, k*inputs), units: make([]float32, k), tallies: make([]float32, 3*k), prior: make([]float32, k),
	}
}

func (t *training) centringSteps() int { return max(1, t.mechanism.Steps/8) }

// contribute adds an image's part of the next sum to dst, and names the rows that it changed.
// Goroutines may share a training for it.
func (t *training) contribute(dst, features []float32, class int, touch func(from, to int)) {
	row := func(k int) []float32 {
		touch(k*rowSize, (k+1)*rowSize)
		return dst[k*rowSize:][:rowSize]
	}
	if t.step < t.centringSteps() {
		kernel.AddScaled(row(class)[:meansAt], featureWeight, features[:meansAt])
		kernel.AddScaled(row(0)[meansAt:dimensions], featureWeight, features[meansAt:]) // of all classes, with one row's noise
		row(class)[actual] += tallyWeight
		return
	}
	x, _ := t.input(features)
	logits := t.logits(x)
	if answer := argmax(logits); validates(features) {
		row(class)[actual] += tallyWeight
		row(answer)[predicted] += tallyWeight
		if answer == class {
			row(class)[correct] += tallyWeight
		}
		return
	}
	kernel.AddScaled(logits, 1, t.prior)
	r := residual(logits, class)
	for k, v := range scaled(1/max(sqrt(dot(r, r)), clipNorm), r) {
		if max(v, -v) > minResidual {
			kernel.AddScaled(row(k)[:inputs], v, x)
		}
	}
}

// Update implements phase.Estimator.
func (t *training) Update(step int, sum []float32) error {
	if m := t.mechanism; step != t.step || step >= m.Steps || len(sum) != m.Dim {
		return fmt.Errorf("the guide expects step %d of %d with %d coordinates, not step %d with %d", t.step, m.Steps, m.Dim, step, len(sum))
	}
	rows := slices.Collect(slices.Chunk(sum, rowSize))
	if t.step++; step < t.centringSteps() {
		t.updateMeans(rows)
	} else {
		t.descend(rows)
		t.tally(rows)
	}
	return nil
}

// tallyNoise is the standard deviation of a tally that is summed over so many steps.
func (t *training) tallyNoise(steps int) float32 {
	return float32(phase.Sigma(t.mechanism)) * sqrt(float32(steps)) / tallyWeight
}

func (t *training) totalUnits() (total float32) {
	for _, n := range t.units {
		total += n
	}
	return max(total, 1)
}

func (t *training) updateMeans(rows [][]float32) {
	for k, row := range rows {
		t.units[k] += float32(row[actual] / tallyWeight)
		t.counts[k] = t.units[k] / float32(float64(t.step)*t.mechanism.SampleRate())
		t.prior[k] = kernel.Log(max(t.units[k], 2*t.tallyNoise(t.step), 1))
		kernel.AddScaled(t.sums[k*dimensions:][:dimensions], 1/featureWeight, row[:dimensions])
	}
	total, noise := t.totalUnits(), t.tallyNoise(t.step)*(tallyWeight/featureWeight)
	copy(t.centre, scaled(1/total, t.sums[:dimensions]))
	for k := 1; k < t.classes(); k++ {
		kernel.AddScaled(t.centre[:meansAt], 1/total, t.sums[k*dimensions:][:meansAt])
	}
	for _, b := range spatialBlocks {
		common := zeroMean(t.centre[b[0]:b[1]])
		shrink(common, make([]float32, len(common)), noise*sqrt(float32(t.classes()))/total)
		for k, n := range t.units {
			n = max(n, 2*t.tallyNoise(t.step), 1)
			template := t.template(k)[b[0]:b[1]]
			copy(template, zeroMean(scaled(1/n, t.sums[k*dimensions:][b[0]:b[1]])))
			shrink(template, common, noise/n)
		}
	}
}

// zeroMean keeps a template from asking for edges everywhere.
func zeroMean(x []float32) []float32 {
	y := slices.Repeat([]float32{1}, len(x))
	kernel.Combine(y, 1, x, -dot(x, y)/float32(len(x)), y)
	return y
}

// shrink moves an estimate toward a prior by the share of their distance that is noise (James and Stein).
func shrink(estimate, prior []float32, sigma float32) {
	kernel.AddScaled(estimate, -1, prior)
	keep := max(0, 1-sigma*sigma*float32(len(estimate))/(dot(estimate, estimate)+1e-20))
	kernel.Combine(estimate, keep, estimate, 1, prior)
}

func (t *training) descend(gradient [][]float32) {
	total := float32(t.mechanism.Steps)
	perClass := t.totalUnits() / float32(t.centringSteps()*t.classes())
	rate := min(maxRate/perClass, logitNoise*(1-momentum)/(float32(phase.Sigma(t.mechanism))*sqrt(total)))
	rate *= min(1, 4*(total-float32(t.step-1))/total) // oscillations die down in the last quarter
	for k, row := range gradient {
		velocity := t.velocity[k*inputs:][:inputs]
		kernel.Combine(velocity, momentum, velocity, 1, row[:inputs])
		for j, v := range velocity {
			t.weights[j*t.stride()+k] += float32(rate * v)
		}
	}
}

// validates keeps a twelfth of the images out of the descent, each by its own features alone. On
// the training images, a guide that has learnt only their noise would beat chance.
func validates(features []float32) bool {
	var hash uint32
	for _, v := range features[meansAt:peaksAt] {
		hash = 31*hash + math.Float32bits(v)
	}
	return hash%12 == 0
}

// tally decides which classes the model knows: those of which it gets three standard deviations
// more validation images right than it would by giving the same answers at random.
func (t *training) tally(rows [][]float32) {
	var total float32
	for k, row := range rows {
		kernel.AddScaled(t.tallies[3*k:][:3], 1/tallyWeight, row[actual:])
		total += t.tallies[3*k]
	}
	steps := t.step - t.centringSteps()
	noise, visits := t.tallyNoise(steps), max(1, float32(float64(steps)*t.mechanism.SampleRate()))
	for k := range t.known {
		images, answers, hits := max(t.tallies[3*k], 0), t.tallies[3*k+1], t.tallies[3*k+2]
		chance := min(max(answers/max(total, 1), 0), 1)
		// Hypergeometric, of images that are each counted in so many visits.
		variance := float32(visits*images*chance*(1-chance)*max(0, 1-images/max(total, 1))) + float32(noise*noise)
		if t.known[k] = 0; hits-float32(chance*images) > 3*sqrt(variance) {
			t.known[k] = 1
		}
	}
}

func (t *training) vectors() [][]float32 {
	return [][]float32{t.centre, t.templates, t.sums, t.weights, t.counts, t.known, t.velocity, t.units, t.tallies, t.prior}
}

// State implements phase.Estimator.
func (t *training) State() []byte {
	return floatbits.Append(binary.LittleEndian.AppendUint32(nil, uint32(t.step)), slices.Concat(t.vectors()...))
}

// SetState implements phase.Estimator.
func (t *training) SetState(state []byte) error {
	values := slices.Concat(t.vectors()...)
	if len(state) < 4 || floatbits.Read(values, state[4:]) != nil {
		return errors.New("the guide's state is of another shape than this run's")
	}
	t.step = int(binary.LittleEndian.Uint32(state))
	for _, v := range t.vectors() {
		values = values[copy(v, values):]
	}
	return nil
}

// Encode implements phase.Estimator.
func (t *training) Encode() ([]byte, error) { return encode(t.model, t.steering) }
