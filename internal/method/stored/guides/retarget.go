package guides

import (
	"errors"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Compile implements sampler.Steerer.
func (l Link) Compile(g *sampler.Generator) (sampler.Steering, error) {
	if len(l.components) == 0 {
		return l.Link.Compile(g)
	}
	return l.CompileRetargeted(g, func(t guide.Targets) (statistics.Kind, []float32) {
		means := l.components[t.About().Prefix]
		kind := &retargeting{Kind: t.Kind, targets: t, means: means, cohort: l.CohortSize()}
		return kind, means.Targets(t.Means, l.CohortSize())
	})
}

// retargeting is a kind of statistics in one pass. After the first step, it steers each image to a component of its
// class in place of the class's mean.
type retargeting struct {
	statistics.Kind
	targets guide.Targets
	means   Means
	cohort  int
	length  int // of an image's statistics
	metric  []float32
}

func (k *retargeting) output() string { return k.About().Prefix + "statistics" }

func (k *retargeting) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	return k.Kind.Gradient(g, func(values device.Value) device.Value {
		g.Output(k.output(), values)
		k.length = g.Shape(values).Len()
		k.metric = k.Objective(k.targets.Pass, k.targets.Gains, k.means.Dim-k.length).Metric
		return match(values)
	})
}

func (k *retargeting) Schedule(s device.Stream, first int, c sampler.Cohort, done float32) (err error) {
	if done == 1/float32(k.targets.Pass.Steps) && k.means.Distinct(c.Class) {
		values := make([][]float32, k.cohort)
		for j := range values {
			values[j] = make([]float32, k.length)
			err = errors.Join(err, s.Output(k.output(), first+j, values[j]))
		}
		for j, component := range k.means.Assign(c.Class, values, k.targets.Gains, k.metric) {
			row := k.means.Classes + c.Class*k.means.N + component
			err = errors.Join(err, s.SetIndex(k.targets.Index, first+j, row))
		}
	}
	return errors.Join(err, k.Kind.Schedule(s, first, c, done))
}
