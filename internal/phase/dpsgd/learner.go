package dpsgd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
)

// Model is what DP-SGD trains.
type Model struct {
	Start  []float32 // the flat trainable vector
	Encode func(weights []float32) ([]byte, error)
	Save   func(out *phase.Output, weights []float32) error
	Group  Group
}

// Group is a part of the weights whose learning rate is a multiple of the others'.
type Group struct {
	Offset, Len int
	RateScale   float32
}

// Learner turns released sums into weights: the mean gradient, one optimizer step, the moving
// average. The side coordinates go into the curve and, with adaptive clipping, into the next
// step's clipping norm.
type Learner struct {
	Weights []float32

	model     Model
	mechanism plan.Mechanism // its ClipNorm is that of the step to come
	rates     []float32      // learning rate of each step
	optimizer optim.Partwise
	average   *optim.EMA
	curve     curve
	history   history
	adaptive  *adaptiveClip // nil: the clipping norm stays
}

// NewLearner returns a learner that has taken no step.
func NewLearner(f config.Finetune, m plan.Mechanism, model Model) (*Learner, error) {
	l := &Learner{mechanism: m, model: model, Weights: model.Start}
	l.curve.absent = AbsentShare(f)
	var err error
	l.rates, err = optim.Schedule{Shape: optim.Linear, Peak: f.LearningRate, Final: f.FinalLearningRate, Steps: f.Steps}.Table()
	if err != nil {
		return nil, err
	}
	var corrected *optim.Adam
	if f.Optimizer == "sgd" {
		l.optimizer, err = optim.NewSGD(m.GradientDim(), float32(f.Beta1))
	} else {
		var adam *optim.Adam
		if adam, err = optim.NewAdam(m.GradientDim(), optim.AdamConfig{Beta1: f.Beta1, Beta2: f.Beta2, Eps: 1e-8}); err != nil {
			return nil, err
		}
		l.optimizer = adam
		if f.Optimizer == "dp-adam" {
			corrected, err = adam, setNoise(adam, float64(m.NoiseStd()*m.NoiseStd()))
		}
	}
	if err != nil {
		return nil, err
	}
	if f.AdaptiveClip.Quantile > 0 {
		l.adaptive = newAdaptiveClip(f, corrected)
	}
	l.average, err = optim.NewEMA(l.Weights, float32(f.EMA))
	return l, err
}

// The sections of a checkpoint that Python reads too: the moving average of the weights, which share/ gets at the end;
// the weights themselves; and the training curve.
const (
	averageSection = "average.safetensors"
	weightsSection = "weights.safetensors"
	historySection = "curve.jsonl"
)

// Tensors implements coordinator.Tensors, in the layout of share/adapter.safetensors.
func (l *Learner) Tensors() ([]checkpoint.Section, error) {
	average, averageErr := l.model.Encode(l.average.Average())
	weights, weightsErr := l.model.Encode(l.Weights)
	history, err := l.history.encode()
	return []checkpoint.Section{{Name: averageSection, Data: average}, {Name: weightsSection, Data: weights}, {Name: historySection, Data: history}},
		errors.Join(averageErr, weightsErr, err)
}

// Recall implements coordinator.Recaller.
func (l *Learner) Recall(sections []checkpoint.Section) error {
	for _, s := range sections {
		if s.Name == historySection {
			return l.history.decode(s.Data, len(l.rates))
		}
	}
	return nil // without a history, the steps that this replica saw are still known
}

// Apply implements coordinator.Learner.
func (l *Learner) Apply(step uint64, noised []int32) error {
	if len(noised) != l.mechanism.Dim {
		return fmt.Errorf("a released sum has %d coordinates, the mechanism %d", len(noised), l.mechanism.Dim)
	}
	if step >= uint64(len(l.rates)) {
		return fmt.Errorf("step %d of %d", step, len(l.rates))
	}
	if l.adaptive != nil {
		if err := l.adaptive.correct(l.mechanism); err != nil {
			return err
		}
	}
	l.curve.add(l.step(noised[:len(l.Weights)], l.rates[step]), noised, l.mechanism)
	if l.adaptive != nil {
		l.mechanism.ClipNorm = l.adaptive.next(l.mechanism.ClipNorm, l.curve.clipped)
	}
	l.history.set(int(step)+1, l.Stats())
	return nil
}

// partLen weights are moved at a time, so that each vector passes through the cache once.
const partLen = 4096

// step moves the weights and their average, and returns the norm of the mean gradient. An optimizer's step is linear in
// its rate, so scaling the Group's change by RateScale is the same as scaling its rate.
func (l *Learner) step(sum []int32, rate float32) (norm float64) {
	optimize, average, g := l.optimizer.BeginStep(rate), l.average.BeginUpdate(), l.model.Group
	scale, square := l.mechanism.MeanScale(), 0.0
	gradient, before := make([]float32, partLen), make([]float32, partLen)
	for at := 0; at < len(sum); at += partLen {
		end := min(at+partLen, len(sum))
		for i, v := range sum[at:end] {
			mean := float64(v) * scale
			gradient[i] = float32(mean)
			square += float64(mean * mean)
		}
		var group []float32 // what this part has of it
		if from, to := max(at, g.Offset), min(end, g.Offset+g.Len); from < to && g.RateScale != 1 {
			group = l.Weights[from:to]
		}
		copy(before, group)
		optimize(at, l.Weights[at:end], gradient[:end-at])
		for i, w := range before[:len(group)] {
			group[i] = w + float32(g.RateScale*(group[i]-w))
		}
		average(at, l.Weights[at:end])
	}
	return math.Sqrt(square)
}

// Parameters implements coordinator.Learner.
func (l *Learner) Parameters() []byte {
	return task.EncodeParameters(l.mechanism.ClipNorm, l.Weights)
}

// Save implements phase.Learner.
func (l *Learner) Save(out *phase.Output) error { return l.model.Save(out, l.average.Average()) }

// MarshalState implements coordinator.Learner.
func (l *Learner) MarshalState() ([]byte, error) { return slices.Concat(l.StatePieces()...), nil }

// StatePieces implements coordinator.Piecewise. The sections are those that phase.CutSection reads.
func (l *Learner) StatePieces() (pieces [][]byte) {
	for _, section := range [][][]byte{{floatbits.View(l.Weights)}, l.optimizer.StatePieces(), l.average.StatePieces(), {l.scalars().State()}} {
		size := 0
		for _, piece := range section {
			size += len(piece)
		}
		pieces = append(append(pieces, binary.LittleEndian.AppendUint32(nil, uint32(size))), section...)
	}
	return pieces
}

// scalars are the state beside the vectors, in their order.
func (l *Learner) scalars() phase.Fields {
	c := &l.curve
	s := phase.Fields{&c.updateNorm, &c.loss, &c.clipped, &c.lossSum, &c.weight, &l.mechanism.ClipNorm}
	if l.adaptive != nil {
		s = append(s, &l.adaptive.noise, &l.adaptive.weight)
	}
	return s
}

// UnmarshalState implements coordinator.Learner.
func (l *Learner) UnmarshalState(state []byte) error {
	var sections [4][]byte
	for i := range sections {
		var whole bool
		if sections[i], state, whole = phase.CutSection(state); !whole {
			return fmt.Errorf("checkpoint of the fine-tuning: section %d of %d is cut short", i+1, len(sections))
		}
	}
	if len(state) != 0 {
		return fmt.Errorf("checkpoint of the fine-tuning: %d bytes after the last section", len(state))
	}
	if err := l.scalars().SetState(sections[3]); err != nil {
		return fmt.Errorf("checkpoint of the fine-tuning: %w", err)
	}
	return errors.Join(l.optimizer.UnmarshalState(sections[1]), l.average.UnmarshalState(sections[2]), floatbits.Read(l.Weights, sections[0]))
}
