package steering

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/logistic"
)

// Targets are the values of a [device.Matching]'s parameters.
type Targets struct {
	logistic.Classifier
	Centre, Gains, Metric, Means, Known []float32
}

// A Matcher computes a [device.Match].
type Matcher struct {
	op                                 *device.Matching
	targets                            Targets
	features                           [][]float32 // of each member
	mismatch, direction, input, ascent []float32
}

// NewMatcher reads the targets at every call.
func NewMatcher(op *device.Matching, t Targets) *Matcher {
	dim := len(t.Centre)
	m := &Matcher{op: op, targets: t, mismatch: floats(dim), direction: floats(dim), input: floats(logistic.Inputs(dim)), ascent: floats(logistic.Inputs(dim))}
	for range op.Cohort {
		m.features = append(m.features, floats(dim))
	}
	return m
}

// Set takes a member's statistics.
func (m *Matcher) Set(member int, statistics []float32) {
	t, features := m.targets, m.features[member]
	first := len(features) - len(statistics)
	copy(features[:first], t.Pooled)
	own := features[first:]
	kernel.Combine(own, 1, statistics, -1, t.Centre[first:])
	kernel.Multiply(own, own, t.Gains[first:])
}

// Match takes each member's target. It calls out with the last n values of each one's direction, which the next call overwrites.
func (m *Matcher) Match(class int, targets []int, n int, out func(member int, direction []float32)) {
	groups := map[int][]int{}
	for member, target := range targets {
		groups[target] = append(groups[target], member)
	}
	for target, members := range groups {
		m.matchGroup(class, target, members, n, out)
	}
}

func (m *Matcher) matchGroup(class, target int, members []int, n int, out func(member int, direction []float32)) {
	t, dim := m.targets, len(m.mismatch)
	copy(m.mismatch, t.Means[target*dim:])
	for _, member := range members {
		kernel.AddScaled(m.mismatch, -1/float32(len(members)), m.features[member])
	}
	kernel.Multiply(m.mismatch, m.mismatch, t.Metric)
	norm := linalg.Norm(m.mismatch)
	for _, member := range members {
		direction := m.mismatch
		if t.Known[class] != 0 {
			weight, ascent := m.ascend(m.features[member], class)
			kernel.Combine(m.direction, 1, m.mismatch, weight*norm/linalg.Norm(ascent), ascent)
			direction = m.direction
		}
		kernel.Multiply(m.direction, direction, t.Gains)
		own := m.direction[dim-n:]
		for _, s := range m.op.Skews {
			if own[s.At] > 0 {
				own[s.At] *= s.Up
			} else {
				own[s.At] *= s.Down
			}
		}
		out(member, own)
	}
}

// ascend returns the classifier's part of the direction, and its weight beside the mismatch.
func (m *Matcher) ascend(features []float32, class int) (weight float32, _ []float32) {
	t, ascent := m.targets, m.ascent[:len(features)]
	r := logistic.Residual(linalg.Scaled(1/m.op.Temperature, t.Logits(m.input, features)), class)
	clear(m.ascent)
	kernel.AddRows(m.ascent, r, t.Weights)
	kernel.AddScaled(ascent, -linalg.Inner(ascent, m.input), m.input[:len(features)]) // the input's norm is fixed
	kernel.Multiply(ascent, ascent, t.Relevance)
	return min(m.op.Classifier*r[class], 1), ascent
}
