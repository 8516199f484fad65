package guide

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/logistic"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/pipeline/internal/sampler"
)

const className, targetName, velocityName, varianceName, rateName, averagingName = "class", "target", "velocity", "variance", "rate", "averaging"

// An optimizer takes cohorts through a pass. Its op list is one step, and the pixels stay on the device between steps.
type optimizer struct {
	*program
	*release
	pass       pass
	shape      device.Shape
	models     []*model // that steer
	statistics []int    // how many each has at this shape
}

func (r *release) newOptimizer(dev device.Device, shape device.Shape, p pass, models []*model, encoder *vit.Model) (_ *optimizer, err error) {
	o, g, number := &optimizer{release: r, pass: p, shape: shape, models: models}, newGraph(shape, encoder), device.Shape{C: 1, H: 1, W: 1}
	class, velocity, averaging := g.Index(className, r.Classes), g.Input(velocityName, shape), g.Input(averagingName, number)
	for _, m := range models {
		statistics, target := g.statistics(m), g.Index(m.name(targetName), m.classes*(1+m.components))
		if m.components > 0 {
			g.Output(m.name(statisticsName), statistics)
		}
		o.statistics = append(o.statistics, g.Shape(statistics).Len())
		momentum := device.Momentum{
			Velocity: velocity, Variance: g.Input(m.name(varianceName), device.Shape{C: 1, H: shape.H, W: shape.W}), Averaging: averaging,
			G: g.Pullback(statistics, g.Match(statistics, class, target, o.matching(g, m, g.Shape(statistics).Len())), g.image), X: g.image,
			Smoothing: r.Steering.smoothing(), Decay: p.Momentum, Gain: 1,
		}
		if e := m.encoding; e != nil { // it adds to the velocity that the texture's gradient has left
			momentum.Smoothing, momentum.Decay, momentum.Gain = e.Smoothing, 1, e.Gain
		}
		g.Momentum(momentum)
	}
	g.Step(g.image, velocity, g.Input(rateName, number))
	g.Output(imageName, g.image)
	o.program, err = g.compile(dev)
	return o, err
}

// matching is for the last n of a model's statistics.
func (o *optimizer) matching(g *graph, m *model, n int) device.Matching {
	s, first := o.Steering, m.dim-n
	vector := func(name string, values []float32) device.ParamID {
		return g.constant(m.name(name), values, len(values))
	}
	match := device.Matching{
		Cohort: s.Cohort, Classifier: s.Classifier, Temperature: s.Temperature,
		Centre: vector("centre", m.centre), Gains: vector("gains", m.gains), Metric: vector("metric", o.metric(m, first)),
		Pooled: vector("pooled", m.Pooled), Relevance: vector("relevance", m.Relevance), Known: vector("known", m.known),
		Means: g.constant(m.name("means"), m.targets(s.Cohort), m.classes*(1+m.components), m.dim), Weights: g.constant(m.name("weights"), m.Weights, m.classes, logistic.Inputs(m.dim)),
	}
	if e := m.encoding; e != nil {
		match.Classifier, match.Temperature = e.Classifier, e.Temperature
	}
	for _, b := range m.blocks {
		if b.Kind != texture.Peaks || b.From < first {
			continue
		}
		outward := s.Fade
		if b.Level > m.pyramid.Thumbnail {
			outward = s.Grow
		}
		for least := b.From - first; least < b.To-first; least += 2 {
			match.Skews = append(match.Skews, device.Skew{At: least, Up: s.Fade, Down: outward}, device.Skew{At: least + 1, Up: outward, Down: s.Fade})
		}
	}
	return match
}

// metric is the weight of each feature's squared error, from the first on. Errors in textures count
// without the gains, which suit the noise but stress what nobody sees.
func (o *optimizer) metric(m *model, first int) []float32 {
	if m.encoding != nil {
		return slices.Repeat([]float32{1}, m.dim)
	}
	metric, weights := make([]float32, m.dim), [...]float32{texture.Gram: 1, texture.Peaks: o.pass.Peaks, texture.Plain: o.Steering.Maps}
	for _, b := range m.blocks {
		for j := max(b.From, first); j < b.To; j++ {
			metric[j] = weights[b.Kind] / (m.gains[j] * m.gains[j])
		}
	}
	return metric
}

// A member is an image of a cohort, in a lane.
type member struct {
	*sampler.Cohort
	image []float32
	rate  float32 // of the first step
}

// steer moves cohorts toward their classes, in place. They must fit the device's lanes.
func (o *optimizer) steer(ctx context.Context, cohorts []sampler.Cohort) error {
	var members []member
	for c := range cohorts {
		for i, spread := range spreads(cohorts[c].Images, o.shape) {
			members = append(members, member{&cohorts[c], cohorts[c].Images[i], o.pass.Rate * (o.Steering.MinSpread + spread)})
		}
	}
	return o.withStream(func(s device.Stream) error {
		err := o.load(s, members)
		for step := 0; step < o.pass.Steps && err == nil; step++ {
			if err = errors.Join(ctx.Err(), o.schedule(s, members, step)); err == nil {
				err = s.Run()
			}
			if step == 0 && err == nil && o.Components > 0 {
				err = o.retarget(s, members)
			}
		}
		if err != nil || o.pass.Steps <= 0 {
			return err
		}
		return store(s, members)
	})
}

func (o *optimizer) load(s device.Stream, members []member) (err error) {
	zeros := make([]float32, o.shape.Len())
	for lane, m := range members {
		err = errors.Join(err, s.SetIndex(className, lane, m.Class), s.SetInput(imageName, lane, m.image), s.SetInput(velocityName, lane, zeros))
		for _, model := range o.models {
			err = errors.Join(err, s.SetIndex(model.name(targetName), lane, m.Class), s.SetInput(model.name(varianceName), lane, zeros[:o.shape.H*o.shape.W]))
		}
	}
	return err
}

// schedule sets the inputs that change from step to step.
func (o *optimizer) schedule(s device.Stream, members []member, step int) (err error) {
	averaging, rate := []float32{1 / float32(min(step+1, o.Steering.Memory))}, []float32{0}
	for lane, m := range members {
		rate[0] = m.rate * float32(o.pass.Steps-step) / float32(o.pass.Steps)
		err = errors.Join(err, s.SetInput(rateName, lane, rate), s.SetInput(averagingName, lane, averaging))
		if e := o.models[len(o.models)-1].encoding; e != nil {
			err = errors.Join(err, s.SetInput(boxName, lane, e.box(m.Random)))
		}
	}
	return err
}

// retarget gives each member a component of its class in place of the class, by its statistics of the last step.
func (o *optimizer) retarget(s device.Stream, members []member) (err error) {
	for i, m := range o.models {
		for first := 0; first < len(members); first += o.Steering.Cohort {
			class, statistics := members[first].Class, make([][]float32, o.Steering.Cohort)
			if !m.hasComponents(class) {
				continue
			}
			for j := range statistics {
				statistics[j] = make([]float32, o.statistics[i])
				err = errors.Join(err, s.Output(m.name(statisticsName), first+j, statistics[j]))
			}
			for j, k := range m.assign(class, statistics, o.metric(m, m.dim-o.statistics[i])) {
				err = errors.Join(err, s.SetIndex(m.name(targetName), first+j, m.classes+class*m.components+k))
			}
		}
	}
	return err
}

func store(s device.Stream, members []member) error {
	for lane, m := range members {
		if err := s.Output(imageName, lane, m.image); err != nil {
			return err
		}
		if !linalg.Clamp(m.image, 1) {
			return fmt.Errorf("the guide %w", diffusion.ErrNotNumbers)
		}
	}
	return nil
}

// spreads are the root mean squares of the images' differences from their mean image, up to light and contrast.
func spreads(images [][]float32, shape device.Shape) (spreads []float32) {
	area := shape.H * shape.W
	uniform, common := slices.Repeat([]float32{1 / float32(area)}, area), make([]float32, shape.Len())
	x := make([]float32, shape.Len())
	centred := func(image []float32) []float32 {
		copy(x, image)
		for plane := range slices.Chunk(x, area) {
			linalg.AddScaled(plane, -linalg.Sum(plane), uniform)
		}
		return x
	}
	for _, image := range images {
		linalg.AddScaled(common, 1, centred(image))
	}
	linalg.Scale(common, 1/linalg.Norm(common))
	for _, image := range images {
		own := centred(image)
		linalg.AddScaled(own, -linalg.Inner(own, common), common)
		spreads = append(spreads, linalg.Norm(own)/linalg.Sqrt(float32(len(own))))
	}
	return spreads
}
