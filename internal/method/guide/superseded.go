package guide

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/statistics/tokens"
	"github.com/dploda/dploda/worker"
)

// The files superseded*.go build formats 3 to 5 from the unexported parts of today's guide, which does not know them.
// Their stopped runs must resume to the same bytes.

// WithEarlierFormats makes today's method fit and read them. Only package method/superseded calls it.
func WithEarlierFormats(m phase.Method) phase.Method {
	today := m.New
	m.New = func(r *phase.Run) (phase.Phase, error) {
		if r.Spec.Guide == nil || r.Spec.Guide.Current() {
			return today(r)
		}
		p := newEarlier(r)
		if err := p.check(); err != nil {
			return nil, err
		}
		return p, p.calibrateShare()
	}
	m.Format = m.Format.With(holdsEarlier, &sampler.Format{Open: openEarlier, Describe: describeEarlier})
	m.Variants = slices.Concat(earlierVariants, m.Variants)
	return m
}

// quirks are how such a guide differs from the others. The texture statistics' channels and levels belong to every format.
type quirks struct {
	coarse     bool // steering weights low frequencies up
	clusters   bool // a class may have components
	components int  // of each class, or 0 if it has one mean
}

func formatOf(r *phase.Run) int {
	if r.Encoder != nil {
		return max(r.Spec.Guide.Format, config.LayoutFormat)
	}
	return max(r.Spec.Guide.Format, textureFormat)
}

func quirksOf(r *phase.Run) quirks {
	format := formatOf(r)
	hasTokens := r.Encoder != nil && format >= config.TokenFormat
	return quirks{coarse: format == textureFormat, clusters: format > textureFormat && len(r.Attributes) == 0 && !hasTokens}
}

// earlierBlocks are the one that such a format has room for.
func earlierBlocks(r *phase.Run, s settings) []block {
	if r.Encoder != nil && formatOf(r) >= config.TokenFormat {
		return []block{{"tokens", tokens.ForRun(r.Encoder, s.image(), r.Spec.Guide)}}
	}
	return pooledBlocks(r, s)
}

// An earlierGuide has no pilot, and its share is one of ε.
type earlierGuide struct {
	*guide
	quirks
	blockOnly bool // the textures get no steps, so that an audit's few reach the block
}

func newEarlier(r *phase.Run) *earlierGuide {
	p := &earlierGuide{guide: newGuide(r, earlierBlocks), quirks: quirksOf(r)}
	p.settings.warmup, p.settings.Coast = longWarmup, 0
	return p
}

func (p *earlierGuide) calibrateShare() error {
	c := p.run.Spec
	return p.calibrate(name, c.Guide.Share*c.Privacy.Epsilon, c.Guide.Steps, phase.UsualBatch, p.size)
}

func (p *earlierGuide) plan(m plan.Mechanism) []*training {
	steps := p.divideSteps(m.Steps)
	if p.blockOnly {
		steps = []int{0, m.Steps}
	}
	trainings := p.planWithoutPilot(m, steps)
	for i := 0; i < len(trainings) && p.components > 0; i++ {
		addClustering(trainings[i], p.components)
	}
	return trainings
}

func (p *earlierGuide) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return p.newTask(m, p.plan(m), w)
}

func (p *earlierGuide) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	s, err := p.newSchedule(m, p.plan(m))
	fit := s.learner(c)
	fit.Estimator = earlierSchedule{s, p.quirks}
	return fit, err
}

func (p *earlierGuide) Forecast() phase.Forecast {
	return p.summarised(p.cost(p.plan(p.Mechanisms[0]), 0))
}

func (p *earlierGuide) Report(ctx context.Context, o *phase.Outcome) error {
	l, _ := sampler.First[earlierLink](o.Generator)
	if err := p.report(ctx, o, l.link); err != nil {
		return err
	}
	summary := &o.Report.Phases[name].Summary
	for _, k := range p.settings.kinds() {
		if !slices.ContainsFunc(l.models, func(m *model) bool { return m.Name == k.About().Name }) {
			*summary += " The guide leaves " + k.About().Short + " aside, since a classifier of them knew no class better than chance."
		}
	}
	if n := l.divided(); n > 0 {
		*summary += fmt.Sprintf(" Two distinct modes were found, and are kept apart, in %d of the %d classes.", n, l.Classes)
	}
	return nil
}

type earlierSchedule struct {
	*schedule
	quirks
}

// Encode leaves out a block whose classifier knows no class, unless there is one class or attributes need its means.
func (s earlierSchedule) Encode() ([]byte, error) {
	r := s.release(func(t *training) bool {
		return t.hasMeans() && (t.classes == 1 || !t.effects.Empty() || t.steered() > 0)
	})
	stored, container := s.store(r.settings)
	return container.Encode(stored, r.tensors())
}

// auditedEarlier is audited for a format. With an encoder, which is tiny and has random weights, all steps are its block's.
// Components add a step that sums by them.
func auditedEarlier(format int, encoder bool, components int) func(*phase.Run, int) error {
	return func(r *phase.Run, _ int) error {
		r.Classes = r.Classes[:3]
		r.Spec.Guide = &config.Guide{Format: format, Share: 0.1, Steps: 7}
		if encoder {
			r.Encoder = vit.Random(1)
		}
		return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
			p := newEarlier(r)
			if err := p.calibrateShare(); err != nil {
				return nil, err
			}
			p.blockOnly, p.components = encoder, components
			models := newRelease(p.settings).models
			p.Mechanisms[0].Dim = max(p.Mechanisms[0].Dim, clusteredDim(models[len(models)-1], components))
			return p, nil
		}})
	}
}

var earlierVariants = []phase.Method{
	{Audit: auditedEarlier(config.LayoutFormat, false, 2), Attack: audit.Attack{Name: name + "-components", Design: audit.EveryStage}},
	{Audit: auditedEarlier(config.TokenFormat, true, 0), Attack: audit.Attack{Name: name + "-tokens", Design: audit.EveryStage}},
	// The tiny encoder has too few features to tell many canaries apart in one sum.
	{Audit: auditedEarlier(config.LayoutFormat, true, 2), Attack: audit.Attack{Name: name + "-encoder", Design: audit.OneByOne}},
}
