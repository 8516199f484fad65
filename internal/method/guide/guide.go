// Package guide is the method that releases each class's mean statistics and a linear classifier of them. The
// statistics describe textures and, given a pre-trained encoder, objects. Drawn images are steered by the gradients of both.
package guide

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/statistics"
)

const name = "guide"

// File is the name of the guide in share/.
const File = "guide.safetensors"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Format: format, Membership: membership, Audit: audited, Attack: phase.Attack{Name: name, Design: phase.EveryStage}}

type guide struct {
	phase.Info
	run      *phase.Run
	settings settings
	descent  float64 // the most of the steps that the classifier gets
	trust    float64 // the part of these that it does get
	// The priors take seconds on large images, so all tasks and learners of a phase share their state.
	priorOnce sync.Once
	priors    []byte
	priorErr  error
}

const (
	// At most this fraction of the guide's steps trains the classifier. Source: trials on the sets of tools/suite.py.
	descentShare = 0.35
	// The most classes with a guide. Source: a limit on the length of a sum, which has about 7,000 values for each.
	maxClasses = 500
)

// Below this effective size the guide has under half as many texture statistics, since a sum's noise grows with the root of its length.
// Source: trials on the sets of tools/suite.py.
const minFullSignal = 600

// Fits reports whether a run's base and classes allow a guide.
func Fits(r *phase.Run) bool {
	return phase.DrawsPixels(r.Base) && max(r.Base.Traits.Image[1], r.Base.Traits.Image[2]) <= statistics.MaxSide && len(r.Classes) <= maxClasses
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Direct.IsGuide() {
		return newDirect(r)
	}
	if !r.Spec.Guide.Current() {
		return nil, nil
	}
	p := newGuide(r)
	if err := p.check(); err != nil {
		return nil, err
	}
	return p, p.calibrateShare()
}

// newGuide returns the phase before its noise is calibrated.
func newGuide(r *phase.Run) *guide {
	p := &guide{run: r, settings: newSettings(r, r.Base.Traits.Image, [2]int(r.Base.Thumbnails().Traits.Image[1:])), trust: 1}
	p.settings.Blocks = blocksOf(r, p.settings)
	if len(r.Classes) > 1 {
		p.descent = descentShare
	}
	p.Info = phase.Info{
		Name: name, Cheaper: "lower guide.share", File: File, Dispensable: true,
		Note:     "This phase privately measures each class's average image statistics, such as textures. The synthetic images will be optimised to match them.",
		Releases: File + " holds each class's noised count, and the noised means of its texture statistics and edge maps. It also holds a classifier fitted to noised sums",
	}
	p.mentionBlocks()
	if len(r.Attributes) > 0 {
		p.Releases += ". Each further label has a noised effect on the means"
	}
	return p
}

func (p *guide) mentionBlocks() {
	for _, k := range p.settings.kinds()[1:] {
		p.Releases += ". The file also holds each class's noised means of the " + k.About().Name + ", and a noised classifier on those features"
	}
}

func (p *guide) check() error {
	if !Fits(p.run) || !p.settings.valid() {
		return fmt.Errorf("a guide needs a base that draws grey or RGB pixels, sides of at most %d, and at most %d classes: leave the section guide out", statistics.MaxSide, maxClasses)
	}
	return p.checkSteps(p.run.Spec.Guide.Steps)
}

func (p *guide) checkSteps(steps int) error {
	if parts := p.divideSteps(steps); len(parts) > 1 && slices.Min(parts) < config.MinGuideSteps {
		return fmt.Errorf("a guide of %s needs at least %d steps, not %d", p.settings.statistics(), (len(parts)+1)*config.MinGuideSteps, steps)
	}
	return nil
}

func (p *guide) calibrateShare() error {
	c := p.run.Spec.Guide
	epsilon, err := p.run.ShareEpsilon(c.Share)
	if err != nil {
		return fmt.Errorf("%s: calibrate the noise: %w", name, err)
	}
	return p.calibrate(name, epsilon, c.Steps, p.run.BatchFor(epsilon, c.Steps), func(signal float64) int {
		p.trust = trust(signal / float64(p.settings.Classes))
		return newRelease(p.settings).sumDim()
	})
}

// calibrate sets the mechanism, and the depth of textures that its noise allows. size returns the length of a sum for a
// signal, which is the units over the noise of all steps together.
func (p *guide) calibrate(name string, epsilon float64, steps, batch int, size func(signal float64) int) error {
	m, err := p.run.Subsampled(name, epsilon, steps, batch, func(signal float64) int {
		if signal *= math.Sqrt(float64(steps)); signal < minFullSignal {
			p.settings.Depth = compactDepth
		}
		return size(signal)
	})
	p.Mechanisms, p.Epsilon = []plan.Mechanism{m}, epsilon
	return err
}

func (p *guide) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	s, err := p.newSchedule(m, p.plan(m))
	fit := s.learner(c)
	fit.PostProcess = &phase.PostProcess{
		File: func(ctx context.Context, pool phase.Pool) ([]byte, error) { return p.piloted(ctx, s, pool) },
		Piece: func(ctx context.Context, dev device.Device, threads int, piece []byte) ([]byte, error) {
			return s.pilotFeatures(ctx, &sampler.Generator{Encoder: p.run.Encoder, Device: dev, Threads: threads}, piece)
		},
	}
	return fit, err
}

func (p *guide) Report(ctx context.Context, o *phase.Outcome) (section.Section, error) {
	l, _ := sampler.First[Link](o.Generator)
	s := o.Summarise(l.Note())
	if n := l.Classes - l.texture().steered(); n > 0 && l.Classes > 1 {
		s.Phase.Summary += fmt.Sprintf(
			" The classifier knows %d of the %d classes no better than chance, and does not steer their images.", n, l.Classes)
	}
	if !p.run.Baselines() {
		return s, nil
	}
	g := &sampler.Generator{Encoder: p.run.Encoder, Device: o.Device, Threads: o.Generator.Threads}
	predicted, err := predictor{l.release, g}.Predict(ctx, o.Test)
	if err != nil {
		return s, err
	}
	s.Phase.Ablations = []*section.Ablation{{
		TrainedOn: "the guide itself",
		Meaning:   "A linear classifier of the real images, by its part of ε.",
		Accuracy:  new(classifier.Accuracy(o.Test, predicted)),
	}}
	return s, nil
}
