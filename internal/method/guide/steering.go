package guide

import (
	"context"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// A hook is a method of sampler.Steering.
type hook int

const (
	prepare hook = iota
	finish
	enlarge
)

// A pass has its place in the sampling chain.
type pass struct {
	statistics.Pass
	hook   hook
	shape  device.Shape
	models []*model // that steer in it
}

// passes returns the passes of steering, in their order. A slow kind of statistics takes part only from its own pass
// on.
func (r *release) passes() []pass {
	fast := func(models []*model) []*model {
		return slices.DeleteFunc(slices.Clone(models), func(m *model) bool { return m.Slow })
	}
	passes := []pass{{r.Steering.Prepare, prepare, r.thumbnail(), fast(r.models)}, {r.Steering.Finish, finish, r.thumbnail(), fast(r.models)}}
	if r.enlarges() {
		passes = append(passes, pass{r.Steering.Enlarge, enlarge, r.image(), fast(r.models)})
	}
	for i, m := range r.models {
		passes = append(passes, pass{m.kind.LastPass(), enlarge, r.image(), slices.Concat(r.models[:i+1], fast(r.models[i+1:]))})
	}
	return slices.DeleteFunc(passes, func(p pass) bool { return p.Steps <= 0 })
}

// warmup takes the place of Enlarge where an encoder's pass follows, which then finds sharp outlines.
// Source: with this momentum, seven steps give the distance of twelve by tools/judge.py, on brain MRI and histology.
var warmup = statistics.Pass{Steps: 7, Rate: 0.126, Momentum: 0.88, Peaks: 0.02}

// weighKinds sets how strongly the textures steer beside an encoder, given the skill of each one's classifier. Textures
// that tell the classes apart clearly worse would fix wrong outlines, so they lose their own pass. Unless images are
// enlarged, their classifier is dropped too.
func (r *release) weighKinds(textures, encoder float32) {
	// The textures get no pass of their own if the encoder's classifier is so many times as far above chance as theirs.
	// Source: trials on the sets of tools/suite.py.
	const clearly = 1.1
	trails := encoder > clearly*textures
	if r.Steering.Enlarge = r.warmup; trails {
		r.Steering.Enlarge = statistics.Pass{}
	}
	if !slices.ContainsFunc(r.models, func(m *model) bool { return m.Targets }) {
		return
	}
	// Textures alone must not move a start far from its map.
	r.Steering.Prepare.Rate /= 2
	r.Steering.Enlarge.Rate /= 2
	if trails && !r.enlarges() {
		r.Steering.Classifier = 0
	}
}

// steering implements sampler.Steering.
type steering struct {
	*release
	generator  *sampler.Generator
	optimizers []*optimizer
}

// Compile implements sampler.Steerer.
func (l Link) Compile(g *sampler.Generator) (sampler.Steering, error) {
	return l.compile(g, l.passes())
}

// Targets are what one kind of statistics steers toward in one pass.
type Targets struct {
	statistics.Kind
	Pass  statistics.Pass
	Means []float32 // [class][feature]
	Gains []float32 // [feature]
	Index string    // the device's input that chooses a lane's row of the means
}

// CompileRetargeted compiles passes in which each kind is replaced by the one that retarget returns. The rows that it
// returns follow those of the means.
func (l Link) CompileRetargeted(
	g *sampler.Generator, retarget func(Targets) (_ statistics.Kind, rows []float32),
) (sampler.Steering, error) {
	passes := l.passes()
	for i, p := range passes {
		passes[i].models = nil
		for _, m := range p.models {
			kind, rows := retarget(Targets{m.kind, p.Pass, m.means, m.gains, m.name(targetName)})
			own := *m
			own.kind = kind
			own.means = slices.Concat(m.means, rows)
			passes[i].models = append(passes[i].models, &own)
		}
	}
	return l.compile(g, passes)
}

func (r *release) compile(g *sampler.Generator, passes []pass) (sampler.Steering, error) {
	s := &steering{release: r, generator: g}
	for _, p := range passes {
		o, err := r.newOptimizer(g, p)
		if err != nil {
			s.Close()
			return nil, err
		}
		s.optimizers = append(s.optimizers, o)
	}
	return s, nil
}

func (s *steering) run(ctx context.Context, h hook, cohorts []sampler.Cohort) (err error) {
	for _, o := range s.optimizers {
		if o.pass.hook == h && err == nil {
			err = o.steer(ctx, cohorts)
		}
	}
	return err
}

func (s *steering) paint(c sampler.Cohort) {
	if link, ok := sampler.First[statistics.Regional](s.generator); ok {
		for i, image := range c.Images {
			link.Paint(s.generator, c.Indices[i], image, s.image())
		}
	}
}

func (s *steering) Prepare(ctx context.Context, cohorts []sampler.Cohort) error {
	return s.run(ctx, prepare, cohorts)
}

func (s *steering) Finish(ctx context.Context, cohorts []sampler.Cohort) error {
	return s.run(ctx, finish, cohorts)
}

func (s *steering) Enlarge(ctx context.Context, cohorts []sampler.Cohort) error {
	if len(cohorts[0].Images[0]) < s.image().Len() {
		_ = device.EachLane(len(cohorts), s.generator.Loaders(), func(_, i int) error { // none fails
			s.interpolate(cohorts[i])
			s.paint(cohorts[i])
			return nil
		})
	}
	return s.run(ctx, enlarge, cohorts)
}

func (s *steering) Close() {
	for _, o := range s.optimizers {
		device.Close(o.Executable)
	}
}

// interpolate enlarges thumbnails, and adds the grain from which their detail grows.
func (s *steering) interpolate(c sampler.Cohort) {
	shape := s.image()
	scaler, grain := resample.New(s.thumbnail(), shape.H, shape.W), make([]float32, shape.H*shape.W)
	for i, thumbnail := range c.Images {
		c.Images[i] = make([]float32, shape.Len())
		resample.Scale(scaler, c.Images[i], thumbnail)
		c.Random.Normals(grain)
		for plane := range slices.Chunk(c.Images[i], len(grain)) {
			linalg.AddScaled(plane, s.Steering.Grain, grain)
		}
	}
}
