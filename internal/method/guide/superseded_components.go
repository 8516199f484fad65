package guide

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/method/guide/superseded/components"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/statistics"
)

// size chooses the components for a signal, and returns a sum's length.
func (p *earlierGuide) size(signal float64) int {
	if p.clusters {
		p.components = components.Count(signal / float64(p.settings.Classes))
	}
	r := newRelease(p.settings)
	dim := r.sumDim()
	for _, m := range r.models {
		dim = max(dim, clusteredDim(m, p.components))
	}
	return dim
}

// clusteredDim is the length of the longest sum, by class or by its n components.
func clusteredDim(m *model, n int) int { return max(m.classDim(), clipped.Dim(m.classes*n, m.dim)) }

// addComponents puts their tensors before the centre, as checkpoints have them.
func addComponents(m *model, n int) components.Means {
	at := slices.IndexFunc(m.tensors, func(t safetensors.Tensor) bool { return t.Name == m.name("centre") })
	later := slices.Clone(m.tensors[at:])
	m.tensors = m.tensors[:at]
	means := components.Means{Classes: m.classes, N: n, Dim: m.dim, Offsets: m.allocate("offsets", m.classes, n, m.dim), Proportions: m.allocate("proportions", m.classes, n)}
	m.tensors = append(m.tensors, later...)
	return means
}

// clustering are classSums with a row for each component in some steps.
type clustering struct {
	classMeans
	*components.KMeans
}

// addClustering is only for runs without attributes.
func addClustering(t *training, n int) {
	c := clustering{classMeans{t}, components.NewKMeans(addComponents(t.model, n), t.ends[deviationStage], t.ends[meanStage], clusteredDim(t.model, n))}
	t.classSums, t.state = c, append(t.state, c.Fields()...)
}

func (c clustering) broadcast() phase.Fields { return c.Broadcast(int(c.t.step)) }
func (c clustering) add(sum []float32)       { c.Add(c.t.estimator(), int(c.t.step), sum) }

func (c clustering) finish() {
	c.classMeans.finish()
	c.Finish(c.t.estimator(), c.t.Structure(), c.t.inverseEmphasis())
}

func (c clustering) contribute(dst []float32, images []uint32, touch func(from, to int), r *reader) {
	if !c.Sums(int(c.t.step)) {
		c.classMeans.contribute(dst, images, touch, r)
		return
	}
	c.Contribute(c.t.estimator(), dst, images, touch, func(i int) (int, []float32) {
		features := r.cached(i)
		linalg.Multiply(features, features, c.t.emphasis)
		return r.Data.Label(i), features
	})
}

// divided is the number of classes that have distinct components in some model.
func (l earlierLink) divided() (n int) {
	for class := range l.Classes {
		if slices.ContainsFunc(l.components, func(m components.Means) bool { return m.Distinct(class) }) {
			n++
		}
	}
	return n
}

// Compile gives each pass models of its own, whose means are followed by their components'.
func (l earlierLink) Compile(g *sampler.Generator) (sampler.Steering, error) {
	passes := l.passes()
	for i := 0; i < len(passes) && l.components != nil; i++ {
		passes[i].models = slices.Clone(passes[i].models)
		for j, m := range passes[i].models {
			own, means := *m, l.components[slices.Index(l.models, m)]
			own.means = slices.Concat(m.means, means.Targets(m.means, l.Steering.Cohort))
			own.kind, passes[i].models[j] = &retargeting{Kind: m.kind, model: m, means: means, pass: passes[i].Pass, cohort: l.Steering.Cohort}, &own
		}
	}
	return l.compile(g, passes)
}

// retargeting is a kind in one pass. After the first step, it gives each image a component in place of its class.
type retargeting struct {
	statistics.Kind
	model          *model
	means          components.Means
	pass           statistics.Pass
	cohort, length int
	metric         []float32
}

const statisticsName = "statistics"

func (k *retargeting) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	return k.Kind.Gradient(g, func(values device.Value) device.Value {
		g.Output(k.model.name(statisticsName), values)
		k.length = g.Shape(values).Len()
		k.metric = k.Objective(k.pass, k.model.gains, k.model.dim-k.length).Metric
		return match(values)
	})
}

func (k *retargeting) Schedule(s device.Stream, first int, c sampler.Cohort, done float32) (err error) {
	if m := k.model; done == 1/float32(k.pass.Steps) && k.means.Distinct(c.Class) {
		values := make([][]float32, k.cohort)
		for j := range values {
			values[j] = make([]float32, k.length)
			err = errors.Join(err, s.Output(m.name(statisticsName), first+j, values[j]))
		}
		for j, component := range k.means.Assign(c.Class, values, m.gains, k.metric) {
			err = errors.Join(err, s.SetIndex(m.name(targetName), first+j, m.classes+c.Class*k.means.N+component))
		}
	}
	return errors.Join(err, k.Kind.Schedule(s, first, c, done))
}
