package dpsgd

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
)

// noisedSums are steps of released sums, as if noise were all that was in them.
func noisedSums(steps, dim int, sigma float64) [][]int32 {
	sums := make([][]int32, steps)
	for i := range sums {
		s := draws.New(draws.SeedKey(uint64(i), "noised sums")).Stream(0, 0, draws.Noise)
		sums[i] = make([]int32, dim)
		for j := range sums[i] {
			sums[i][j] = int32(sigma * s.Normal())
		}
	}
	return sums
}

func state(t *testing.T, l coordinator.Learner) []byte {
	t.Helper()
	b, err := l.MarshalState()
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Every learner goes on from a checkpoint as if nothing had happened, and what
// it hands to the workers is of the same bits.
func TestLearnersResumeBitForBit(t *testing.T) {
	for name, make := range map[string]func(t *testing.T) (coordinator.Learner, [][]int32){
		"adam": func(t *testing.T) (coordinator.Learner, [][]int32) { return newLearner(t), learnerSums(t) },
		"sgd": func(t *testing.T) (coordinator.Learner, [][]int32) {
			return newLearner(t, "batch: 16", everyone, "clip: 0.1,", "clip: 0.1, optimizer: sgd,"), learnerSums(t)
		},
		"without average": func(t *testing.T) (coordinator.Learner, [][]int32) {
			return newLearner(t, "batch: 16", everyone, "clip: 0.1,", "clip: 0.1, ema: 0,"), learnerSums(t)
		},
		"adaptive clipping": func(t *testing.T) (coordinator.Learner, [][]int32) {
			return newLearner(t, "batch: 16", everyone, "clip: 0.1,", "clip: 0.1, optimizer: dp-adam, adaptive_clip: {quantile: 0.6},"), learnerSums(t)
		},
		"without curve": func(t *testing.T) (coordinator.Learner, [][]int32) {
			l := newLearner(t, "batch: 16", everyone, "clip: 0.1,", "clip: 0.1, training_curve: false,")
			return l, noisedSums(4, l.mechanism.Dim, float64(l.mechanism.SigmaInt))
		},
	} {
		t.Run(name, func(t *testing.T) {
			whole, sums := make(t)
			var at []byte
			for i, s := range sums {
				if i == len(sums)/2 {
					at = state(t, whole)
				}
				if err := whole.Apply(uint64(i), s); err != nil {
					t.Fatal(err)
				}
			}
			resumed, _ := make(t)
			if err := resumed.UnmarshalState(at); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(state(t, resumed), at) {
				t.Error("a state does not survive reading and writing")
			}
			for i := len(sums) / 2; i < len(sums); i++ {
				if err := resumed.Apply(uint64(i), sums[i]); err != nil {
					t.Fatal(err)
				}
			}
			if !bytes.Equal(state(t, resumed), state(t, whole)) || !bytes.Equal(resumed.Parameters(), whole.Parameters()) {
				t.Error("the resumed learner comes to another state")
			}
			if a, ok := whole.(*Learner); ok {
				if diff := cmp.Diff(a.Stats(), resumed.(*Learner).Stats()); diff != "" {
					t.Error("the resumed learner draws another curve:\n" + diff)
				}
			}
			if bytes.Equal(at, state(t, whole)) {
				t.Error("steps change nothing: the test sees nothing")
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const everyone = "batch: 60"

// newLearner trains 500 weights, by a config that is changed by pairs of old and new text.
func newLearner(t *testing.T, changes ...string) *Learner {
	t.Helper()
	spec, err := config.ParseRun("tiny.yaml", []byte(strings.NewReplacer(changes...).Replace(`
data: {kind: idx, public: true, class_names: [a, b], nominal_size: 60}
finetune: {batch: 16, steps: 4, clip: 0.1, copies: 1}
`)), nil)
	must(t, err)
	const dim = 2*partLen + 500
	m, err := Mechanism("finetune", spec, dim, 1)
	must(t, err)
	l, err := NewLearner(spec.Finetune, m, Model{Start: make([]float32, dim), Encode: func([]float32) ([]byte, error) { return nil, nil }})
	must(t, err)
	return l
}

func learnerSums(t *testing.T) [][]int32 {
	m := newLearner(t).mechanism
	return noisedSums(m.Steps, m.Dim, float64(m.SigmaInt))
}

// The released mean is the sum over the public divisor, whatever the batch was.
func TestLearnerDividesByThePublicConstant(t *testing.T) {
	l := newLearner(t, "batch: 16", everyone, "clip: 0.1,", "clip: 0.1, optimizer: sgd, beta1: 0, ema: 0, learning_rate: 1, final_learning_rate: 1,")
	l.Weights[3] = 0
	sum := make([]int32, l.mechanism.Dim)
	sum[3] = 12345
	if err := l.Apply(0, sum); err != nil {
		t.Fatal(err)
	}
	m := l.mechanism
	want := 12345 * m.ClipNorm / float64(m.GradientDelta()) / 60 // finetune.batch
	if got := -float64(l.Weights[3]); math.Abs(got/want-1) > 1e-6 {
		t.Errorf("a step of %v, want %v", got, want)
	}
	if math.Abs(l.curve.updateNorm/want-1) > 1e-9 {
		t.Errorf("the released norm is %v, want %v", l.curve.updateNorm, want)
	}
}

func TestAStepInPartsEqualsOneOfTheWholeVector(t *testing.T) {
	for _, optimizer := range []string{"adam", "sgd"} {
		changes := []string{"clip: 0.1,", "clip: 0.1, optimizer: " + optimizer + ","}
		parts, whole := newLearner(t, changes...), newLearner(t, changes...)
		for step, sum := range learnerSums(t) {
			gradient := make([]float32, len(whole.Weights))
			for i := range gradient {
				gradient[i] = float32(float64(sum[i]) * whole.mechanism.MeanScale())
			}
			must(t, parts.Apply(uint64(step), sum))
			must(t, whole.optimizer.Step(whole.Weights, gradient, whole.rates[step]))
			must(t, whole.average.Update(whole.Weights))
		}
		if !slices.Equal(parts.Weights, whole.Weights) || !slices.Equal(parts.average.Average(), whole.average.Average()) {
			t.Errorf("%s: the weights or their average differ", optimizer)
		}
	}
}

func TestAGroupHasItsOwnRate(t *testing.T) {
	for _, optimizer := range []string{"adam", "sgd"} {
		at := func(rate string) *Learner {
			return newLearner(t, "clip: 0.1,", "clip: 0.1, final_learning_rate: 0, optimizer: "+optimizer+", learning_rate: "+rate+",")
		}
		slow, fast, mixed := at("0.01"), at("0.04"), at("0.01")
		mixed.model.Group = Group{Offset: partLen - 20, Len: 50, RateScale: 4}
		for step, sum := range learnerSums(t) {
			for _, l := range []*Learner{slow, fast, mixed} {
				must(t, l.Apply(uint64(step), sum))
			}
		}
		tolerance := 1e-5 * float64(slices.Max(fast.Weights))
		for i, got := range mixed.Weights {
			want := slow.Weights[i]
			if i >= partLen-20 && i < partLen+30 {
				want = fast.Weights[i]
			}
			if !(math.Abs(float64(got-want)) < tolerance) {
				t.Fatalf("%s: weight %d is %v, want %v", optimizer, i, got, want)
			}
		}
	}
}

func TestLearnersRefuse(t *testing.T) {
	l := newLearner(t)
	dim := l.mechanism.Dim
	if err := l.Apply(0, make([]int32, dim+1)); err == nil {
		t.Error("a sum with its count coordinate is accepted")
	}
	if err := l.Apply(uint64(len(l.rates)), make([]int32, dim)); err == nil {
		t.Error("a step beyond the last is accepted")
	}
	whole := state(t, l)
	for name, damaged := range map[string][]byte{
		"cut": whole[:len(whole)-1], "longer": append(bytes.Clone(whole), 0), "empty": nil, "of a header": whole[:3],
	} {
		if err := newLearner(t).UnmarshalState(damaged); err == nil {
			t.Errorf("a checkpoint that is %s is accepted", name)
		}
	}
}
