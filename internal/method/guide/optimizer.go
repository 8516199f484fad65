package guide

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/diffusion"
)

// The names of the op list's inputs and outputs.
const (
	className, targetName                               = "class", "target"
	velocityName, varianceName, rateName, averagingName = "velocity", "variance", "rate", "averaging"
	regionalVarianceName                                = "regions.variance"
)

// An optimizer takes cohorts through a pass. Its op list is one step, and the pixels stay on the device between steps.
type optimizer struct {
	*statistics.Program
	settings
	pass     pass
	terms    []term
	regional statistics.RegionalPass // nil unless the pass steers regions
	loaders  int                     // goroutines that share the cohorts of one stream
}

// A term is a model that steers.
type term struct {
	*model
	statistics.Objective
	length     int       // of its statistics at the pass's shape
	classified []float32 // 1 for a class whose images the classifier steers, else 0
}

func (r *release) newOptimizer(gen *sampler.Generator, p pass) (_ *optimizer, err error) {
	o, g, number := &optimizer{settings: r.settings, pass: p, loaders: gen.Loaders()}, statistics.NewGraph(p.shape, gen.Encoder), device.Shape{C: 1, H: 1, W: 1}
	class, velocity, averaging := g.Index(className, r.Classes), g.Input(velocityName, p.shape), g.Input(averagingName, number)
	decay := p.Momentum
	g.Steers, g.Cohort = true, r.Steering.Cohort
	link, annotated := sampler.First[statistics.Regional](gen)
	if annotated && p.shape == r.image() {
		o.regional = link.NewPass()
		g.Regional = o.regional
	}
	plane := device.Shape{C: 1, H: p.shape.H, W: p.shape.W}
	for _, m := range p.models {
		t := term{model: m, classified: unpainted(gen, m.known)}
		gradient := m.kind.Gradient(g, func(values device.Value) device.Value {
			t.length = g.Shape(values).Len()
			t.Objective = m.kind.Objective(p.Pass, m.gains, m.dim-t.length)
			return t.withEffects(g, r.Effects, values, func(values device.Value) device.Value {
				return g.Match(values, class, g.Index(m.name(targetName), len(m.means)/m.dim), t.matching(g, r.Steering.Cohort))
			})
		})
		if annotated {
			t.Gain *= link.Damping(m.Info, m.pooledNoise())
		}
		g.Momentum(device.Momentum{
			Velocity: velocity, Variance: g.Input(m.name(varianceName), plane), Averaging: averaging,
			G: gradient, X: g.Image, Smoothing: t.Smoothing, Decay: decay, Gain: t.Gain,
		})
		o.terms, decay = append(o.terms, t), 1 // later terms add to the velocity that the first has left
	}
	if o.regional != nil {
		m := device.Momentum{Velocity: velocity, Variance: g.Input(regionalVarianceName, plane), Averaging: averaging, X: g.Image, Decay: 1}
		if m.G, m.Gain, m.Smoothing = o.regional.Filters(g); m.G != device.NoValue {
			g.Momentum(m)
		}
	}
	g.Step(g.Image, velocity, g.Input(rateName, number))
	g.Output(statistics.ImageName, g.Image)
	o.Program, err = g.Compile(gen.Device)
	return o, err
}

// unpainted returns the known classes that get no painted finding. In the others, the classifier would draw a second one.
func unpainted(g *sampler.Generator, known []float32) []float32 {
	known = slices.Clone(known)
	if painter, ok := sampler.First[sampler.Painter](g); ok {
		for class := range known {
			if painter.Paints(class) {
				known[class] = 0
			}
		}
	}
	return known
}

func (t term) matching(g *statistics.Graph, cohort int) device.Matching {
	vector := func(name string, values []float32) device.ParamID {
		return g.Constant(t.name(name), values, len(values))
	}
	return device.Matching{
		Cohort: cohort, Classifier: t.Objective.Classifier, Temperature: t.Temperature, Skews: t.Skews,
		Centre: vector("centre", t.centre), Gains: vector("gains", t.gains), Metric: vector("metric", t.Metric),
		Pooled: vector("pooled", t.Pooled), Relevance: vector("relevance", t.Relevance), Known: vector("known", t.classified),
		Means:   g.Constant(t.name("means"), t.means, len(t.means)/t.dim, t.dim),
		Weights: g.Constant(t.name("weights"), t.Weights, t.classes, logistic.Inputs(t.dim)),
	}
}

// pooledNoise returns the standard deviation of the noise in the mean of all classes: (Σ 1/σₖ²)^−½.
func (m *model) pooledNoise() float32 {
	var precision float32
	for _, noise := range m.noise {
		precision += 1 / (float32(noise*noise) + 1e-12)
	}
	return 1 / linalg.Sqrt(precision)
}

// A loadedCohort is a cohort in a stream's lanes.
type loadedCohort struct {
	sampler.Cohort
	first    int                       // lane
	rates    []float32                 // of each image's first step
	regional statistics.RegionalCohort // nil unless the pass steers regions
}

// steer moves cohorts toward their classes, in place. They must fit the device's lanes.
func (o *optimizer) steer(ctx context.Context, cohorts []sampler.Cohort) error {
	loaded := make([]loadedCohort, len(cohorts))
	each := func(do func(i int) error) error {
		return device.EachLane(len(cohorts), o.loaders, func(_, i int) error { return do(i) })
	}
	return o.WithStream(func(s device.Stream) error {
		err := each(func(i int) (err error) {
			loaded[i], err = o.load(s, cohorts[i], i*o.Steering.Cohort)
			return err
		})
		for step := 0; step < o.gradients(o.pass.Pass) && err == nil; step++ {
			if err = errors.Join(watch.Pulse(ctx), each(func(i int) error { return o.schedule(s, &loaded[i], step) })); err == nil {
				err = s.Run()
			}
			if err == nil && o.regional != nil {
				err = each(func(i int) error { return loaded[i].regional.Observe(s) })
			}
		}
		if err != nil {
			return err
		}
		return each(func(i int) error { return loaded[i].store(s) })
	})
}

// load sets the inputs that a cohort begins a pass with.
func (o *optimizer) load(s device.Stream, c sampler.Cohort, first int) (l loadedCohort, err error) {
	l = loadedCohort{Cohort: c, first: first}
	if o.regional != nil {
		l.regional = o.regional.Begin(c, first)
	}
	zeros := make([]float32, o.pass.shape.Len())
	plane := zeros[:o.pass.shape.H*o.pass.shape.W]
	for i, spread := range spreads(c.Images, o.pass.shape) {
		lane := first + i
		l.rates = append(l.rates, o.pass.Rate*(o.Steering.MinSpread+spread))
		err = errors.Join(err, s.SetIndex(className, lane, c.Class), s.SetInput(statistics.ImageName, lane, c.Images[i]), s.SetInput(velocityName, lane, zeros))
		if o.regional != nil {
			err = errors.Join(err, s.SetInput(regionalVarianceName, lane, plane))
		}
		for _, t := range o.terms {
			err = errors.Join(err, s.SetIndex(t.name(targetName), lane, c.Class), s.SetInput(t.name(varianceName), lane, plane))
			if !t.effects.Empty() {
				err = errors.Join(err, t.loadEffect(s, lane, c.Class, linalg.Scaled(o.Effects.Contrast, t.effects.Predict(c.Class, c.Attributes[i]))))
			}
		}
	}
	return l, err
}

// remaining returns the number of steps left, to which a step's rate is proportional. The last step with a gradient
// also takes the momentum of the steps without one.
func (o *optimizer) remaining(step int) float32 {
	left := float32(o.pass.Steps - step)
	if step+1 < o.gradients(o.pass.Pass) || left == 1 {
		return left
	}
	return left + float32(o.pass.Momentum*o.remaining(step+1))
}

// schedule sets a cohort's inputs that change from step to step.
func (o *optimizer) schedule(s device.Stream, c *loadedCohort, step int) (err error) {
	averaging, rate := []float32{1 / float32(min(step+1, o.Steering.Memory))}, []float32{0}
	for i, initial := range c.rates {
		rate[0] = initial * o.remaining(step) / float32(o.pass.Steps)
		err = errors.Join(err, s.SetInput(rateName, c.first+i, rate), s.SetInput(averagingName, c.first+i, averaging))
	}
	for _, t := range o.terms {
		err = errors.Join(err, t.kind.Schedule(s, c.first, c.Cohort, float32(step)/float32(o.pass.Steps)))
	}
	if c.regional != nil {
		err = errors.Join(err, c.regional.Schedule(s))
	}
	return err
}

func (c *loadedCohort) store(s device.Stream) error {
	for i, image := range c.Images {
		if err := s.Output(statistics.ImageName, c.first+i, image); err != nil {
			return err
		}
		if !linalg.Clamp(image, 1) {
			return fmt.Errorf("the guide %w", diffusion.ErrNotNumbers)
		}
	}
	return nil
}

// spreads returns, for each image, the root mean square of what is left once each channel's mean and the image's
// projection on the cohort's mean image are removed.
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
