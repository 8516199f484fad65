package steering

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
)

// Targets are the values of a [device.Matching]'s parameters.
type Targets struct {
	logistic.Classifier
	Centre, Gains, Metric, Means, Known []float32
}

// A Matcher computes a [device.Match].
type Matcher struct {
	op                                *device.Matching
	targets                           Targets
	features, mismatch, input, ascent []float32
}

// NewMatcher reads the targets at every call.
func NewMatcher(op *device.Matching, t Targets) *Matcher {
	dim := len(t.Centre)
	return &Matcher{op: op, targets: t, features: floats(dim), mismatch: floats(dim), input: floats(logistic.Inputs(dim)), ascent: floats(logistic.Inputs(dim))}
}

// standardise returns a member's features, which the next call overwrites.
func (m *Matcher) standardise(statistics []float32) []float32 {
	t, first := m.targets, len(m.features)-len(statistics)
	copy(m.features[:first], t.Pooled)
	own := m.features[first:]
	kernel.Combine(own, 1, statistics, -1, t.Centre[first:])
	kernel.Multiply(own, own, t.Gains[first:])
	return m.features
}

// Match sets the direction of each member of a cohort, from their statistics and targets.
func (m *Matcher) Match(directions, statistics [][]float32, class int, targets []int) {
	groups := map[int][]int{}
	for member, target := range targets {
		groups[target] = append(groups[target], member)
	}
	t, dim := m.targets, len(m.mismatch)
	for target, members := range groups {
		copy(m.mismatch, t.Means[target*dim:])
		for _, member := range members {
			kernel.AddScaled(m.mismatch, -1/float32(len(members)), m.standardise(statistics[member]))
		}
		kernel.Multiply(m.mismatch, m.mismatch, t.Metric)
		norm := linalg.Norm(m.mismatch)
		for _, member := range members {
			direction := m.mismatch
			if t.Known[class] != 0 {
				weight, ascent := m.ascend(m.standardise(statistics[member]), class)
				kernel.Combine(ascent, 1, m.mismatch, weight*norm/linalg.Norm(ascent), ascent)
				direction = ascent
			}
			m.unstandardise(directions[member], direction)
		}
	}
}

// unstandardise takes a direction of the features to the last statistics.
func (m *Matcher) unstandardise(dst, direction []float32) {
	first := len(direction) - len(dst)
	kernel.Multiply(dst, direction[first:], m.targets.Gains[first:])
	for _, s := range m.op.Skews {
		if dst[s.At] > 0 {
			dst[s.At] *= s.Up
		} else {
			dst[s.At] *= s.Down
		}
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
