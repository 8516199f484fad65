package guide

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/pipeline/internal/statistics/pooled"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokens"
	"github.com/dploda/dploda/worker"
)

// The files compat*.go build formats 3 to 5 around today's guide, which does not know them. Their stopped runs must resume to the same bytes.

const firstFormat = 3

// quirks are how such a guide differs from the others. The texture statistics' channels and levels belong to every format.
type quirks struct {
	coarse     bool // steering weights low frequencies up
	clusters   bool // a class may have components
	components int  // of each class, or 0 if it has one mean
	direct     bool // it steers nothing, so no unit is kept from the descent to validate it
}

func formatOf(r *phase.Run) int {
	format := firstFormat
	if r.Spec.Guide != nil {
		format = max(format, r.Spec.Guide.Format)
	}
	if r.Encoder != nil {
		format = max(format, config.LayoutFormat)
	}
	return format
}

func quirksOf(r *phase.Run) quirks {
	format := formatOf(r)
	hasTokens := r.Encoder != nil && format >= config.TokenFormat
	return quirks{coarse: format == firstFormat, clusters: format > firstFormat && r.Spec.Guide != nil && len(r.Attributes) == 0 && !hasTokens}
}

// earlierBlocks are the one that such a format has room for.
func earlierBlocks(r *phase.Run, s settings) []block {
	switch {
	case r.Encoder == nil:
		return nil
	case formatOf(r) < config.TokenFormat:
		return []block{{"pooled", pooled.ForRun(r.Encoder, s.image(), r.Spec.Guide)}}
	}
	return []block{{"tokens", tokens.ForRun(r.Encoder, s.image(), r.Spec.Guide)}}
}

// An earlierGuide has no pilot, and its share is one of ε.
type earlierGuide struct {
	*guide
	quirks
	blockOnly bool // the textures get no steps, so that an audit's few reach the block
}

// earlierPhase is nil if the run has no guide.
func earlierPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Direct.IsGuide() {
		return newDirect(r)
	}
	if r.Spec.Guide == nil {
		return nil, nil
	}
	p := newEarlier(r)
	if err := p.check(); err != nil {
		return nil, err
	}
	return p, p.calibrateShare()
}

// earlierWarmup has more steps than today's, with less momentum.
var earlierWarmup = statistics.Pass{Steps: 12, Rate: 0.09, Momentum: 0.8, Peaks: 0.02}

func newEarlier(r *phase.Run) *earlierGuide {
	p := &earlierGuide{guide: newGuide(r, earlierBlocks), quirks: quirksOf(r)}
	p.settings.warmup, p.settings.Coast = earlierWarmup, 0
	return p
}

func (p *earlierGuide) calibrateShare() error {
	c := p.run.Spec
	return p.calibrate(name, c.Guide.Share*c.Privacy.Epsilon, c.Guide.Steps, phase.UsualBatch, p.size)
}

// plan gives the centre up to a third of the steps, and all of a kind's blocks the same weight.
func (p *earlierGuide) plan(m plan.Mechanism) (trainings []*training) {
	steps := p.divideSteps(m.Steps)
	if p.blockOnly {
		steps = []int{0, m.Steps}
	}
	for i, model := range newRelease(p.settings).models {
		part := m
		part.Steps, model.Emphasis = steps[i], nil
		t := p.newTraining(model, part, p.selection(model, m), part.Steps/3)
		if p.components > 0 {
			addClustering(t, p.components)
		}
		trainings = append(trainings, t)
	}
	return trainings
}

func (p *earlierGuide) selection(m *model, whole plan.Mechanism) selection {
	s := p.guide.selection(m, whole)
	if p.run.LegacySelection {
		s = p.legacySelection(m, whole)
	}
	validates := s.validates
	s.validates = func(r *reader, images []uint32) bool { return !p.direct && validates(r, images) }
	return s
}

// legacySelection is that of phase.Run.LegacySelection, in which a unit's first image alone decides. It takes a thinned batch for whole.
func (p *earlierGuide) legacySelection(m *model, whole plan.Mechanism) selection {
	every := max(1, int(p.stepSignal(whole)/(uncachedSignal/2)))
	if m.Slow {
		every = max(1, p.run.Spec.Nominal()/phase.UsualBatch)
	}
	return selection{
		fraction: 1 / float64(every), scale: 1, validationEvery: validationEvery,
		reads: func(t *guideTask, images []uint32, round int) bool {
			return every == 1 || (crc32.ChecksumIEEE(t.Data.Image(int(images[0])))+uint32(round))%uint32(every) == 0
		},
		validates: func(r *reader, images []uint32) bool {
			return crc32.ChecksumIEEE(r.quantised(int(images[0])))%validationEvery == 0
		},
	}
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

// Encode leaves out a block whose classifier knows no class, unless nothing validates it or attributes need its means.
func (s earlierSchedule) Encode() ([]byte, error) {
	r := s.release(func(t *training) bool {
		return t.hasMeans() && (s.direct || t.classes == 1 || !t.effects.Empty() || t.steered() > 0)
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

// auditedEffects runs today's task for the effects. Format 5 only divides ε and the steps otherwise.
var auditedEffects = auditedEarlier(config.TokenFormat, false, 0)

var earlierVariants = []phase.Method{
	{Audit: auditedEarlier(config.LayoutFormat, false, 2), Attack: audit.Attack{Name: name + "-components", Design: audit.EveryStage}},
	{Audit: auditedEarlier(config.TokenFormat, true, 0), Attack: audit.Attack{Name: name + "-tokens", Design: audit.EveryStage}},
	// The tiny encoder has too few features to tell many canaries apart in one sum.
	{Audit: auditedEarlier(config.LayoutFormat, true, 2), Attack: audit.Attack{Name: name + "-encoder", Design: audit.OneByOne}},
}
