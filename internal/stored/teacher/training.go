package teacher

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// Spec is the public shape of a training.
type Spec struct {
	Encoder    string // its hash
	Classes    int
	Dimensions int // of the encoder
	Steps      int // the first sums the classes, the others descend
	Nominal    int // declared number of units
}

// Dim is the length of a contribution.
func (s Spec) Dim() int { return s.Classes * (s.Dimensions + 1) }

// Norm is the length to which contributions are clipped.
const Norm = 1

const (
	// clipNorm is the length of the gradient that has Norm as a contribution. The longest
	// has √2, but after a few steps most images are classified well and theirs are short.
	clipNorm = 0.5
	momentum = 0.8
	// The learning rate lets the noise of all steps add up to about scoreNoise in a class's
	// score, and is at most mostRate, beyond which the descent swings.
	scoreNoise = 0.9
	mostRate   = 300
)

// Training is gradient descent with momentum on the cross entropy of all images. The released
// counts are priors in the loss, so that rare classes are not argued away (Menon et al. 2021,
// logit adjustment).
type Training struct {
	Teacher
	spec     Spec
	step     int
	velocity [][]float32
	state    []float32 // the memory of all vectors
}

// NewTraining is one before its first step. noise is the standard deviation in each value of a
// released sum.
func NewTraining(s Spec, noise float64) *Training {
	state, k := make([]float32, 3*s.Dim()+s.Dimensions), s.Classes
	rows := slices.Collect(slices.Chunk(state, s.Dimensions+1))
	return &Training{
		Teacher: Teacher{Encoder: s.Encoder, Noise: float32(noise), Sums: rows[:k], Weights: rows[k : 2*k], Center: rows[3*k]},
		spec:    s, velocity: rows[2*k : 3*k], state: state,
	}
}

// Contribute adds an image's part of the next step's sum to dst, of Spec.Dim values. It is not
// clipped yet. Goroutines may share a Training for it.
func (t *Training) Contribute(dst, features []float32, class int) {
	x := t.input(features)
	row := func(k int) []float32 { return dst[k*len(x):][:len(x)] }
	if t.step == 0 {
		kernel.AddScaled(row(class), 1, x)
		return
	}
	least := LeastCount(float64(t.Noise))
	residual := t.posterior(x, 1, func(k int) float64 { return max(t.count(k), least, 1) })
	residual[class]--
	for k, r := range residual {
		kernel.AddScaled(row(k), r*(Norm/clipNorm), x)
	}
}

// Update takes in the released sum of a step.
func (t *Training) Update(step int, sum []float32) error {
	if step != t.step || step >= t.spec.Steps || len(sum) != t.spec.Dim() {
		return fmt.Errorf("a teacher of %d values at step %d of %d cannot take %d values of step %d", t.spec.Dim(), t.step, t.spec.Steps, len(sum), step)
	}
	rows := slices.Collect(slices.Chunk(sum, t.spec.Dimensions+1))
	if t.step == 0 {
		t.center(rows)
	} else {
		t.descend(rows)
	}
	t.step++
	return nil
}

// center keeps the classes' sums and takes their mean, shrunk by the share of it that is noise
// (James and Stein). What all private images have in common would else use up most of a
// gradient's length.
func (t *Training) center(sums [][]float32) {
	count, known := 0.0, 0
	for k, sum := range sums {
		copy(t.Sums[k], sum)
		if t.Knows(k) {
			kernel.AddScaled(t.Center, 1, sum[:len(t.Center)])
			count, known = count+t.count(k), known+1
		}
	}
	if square := dot(t.Center, t.Center); square > 0 {
		stretch(t.Center, max(0, square-t.noiseSquare(known))/math.Sqrt(square)/(directionLength*count))
	}
}

// noiseSquare is the expected squared length of the noise in the directions of so many Sums.
func (t *Teacher) noiseSquare(classes int) float64 {
	return float64(float64(classes*t.Dimensions()) * float64(t.Noise) * float64(t.Noise))
}

func (t *Training) descend(gradient [][]float32) {
	mean, steps := clipNorm/Norm/float64(t.spec.Nominal), float64(t.spec.Steps)
	rate := min(mostRate, scoreNoise*(1-momentum)/(mean*float64(t.Noise)*math.Sqrt(steps)))
	rate *= min(1, 4*(steps-float64(t.step))/steps) // swings die down in the last quarter
	for k, g := range gradient {
		kernel.Combine(t.velocity[k], momentum, t.velocity[k], float32(mean), g)
		kernel.AddScaled(t.Weights[k], float32(-rate), t.velocity[k])
	}
}

// centroidScale is the length of the weights of a nearest-centroid classifier, about that of trained ones.
const centroidScale = 10

// Finish ends a training that has fewer than Spec.Steps sums. Before the first gradient the weights
// are zero and would make every soft label uniform, so it takes the nearest class mean instead.
// The run can always go on: a teacher that knows no class leaves the hard labels.
func (t *Training) Finish() (usable bool) {
	for k, w := range t.Weights {
		if n := t.Dimensions(); t.step == 1 && t.Knows(k) {
			kernel.Combine(w[:n], float32(1/(directionLength*t.count(k))), t.Sums[k][:n], -1, t.Center)
			stretch(w, centroidScale)
		}
	}
	return true
}

// State is all that Update has changed, in canonical bytes.
func (t *Training) State() []byte {
	return floatbits.Append(binary.LittleEndian.AppendUint32(nil, uint32(t.step)), t.state)
}

// SetState takes the State of a training of the same Spec.
func (t *Training) SetState(state []byte) error {
	if len(state) != 4+4*len(t.state) {
		return errors.New("the teacher's state is of another shape than this run's")
	}
	t.step = int(binary.LittleEndian.Uint32(state))
	return floatbits.Read(t.state, state[4:])
}
