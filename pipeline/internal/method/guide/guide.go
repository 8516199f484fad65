// Package guide is the method that releases each class's mean statistics and a linear classifier of them. The
// statistics describe textures and, given a pre-trained encoder, objects. Drawn images are steered by the gradients of both.
package guide

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/pipeline/results"
)

const name, file = "guide", "guide.safetensors"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Format: &format, Membership: membership, Audit: audited, Attack: audit.Attack{Name: name, Design: audit.EveryStage}, Variants: earlierVariants}

type guide struct {
	phase.Info
	run      *phase.Run
	settings settings
	descent  float64 // the classifier's share of the steps
	trust    float64 // in a piloted guide, the descent has only this part of that share
	// The priors take seconds on large images, so all tasks and learners of a phase share their state.
	priorOnce sync.Once
	priors    []byte
	priorErr  error
	// blocksOnly gives the textures no steps, so that an audit's few reach the blocks.
	blocksOnly bool
}

const (
	// descentShare of the steps after the centring train the classifier.
	descentShare = 0.35
	// maxClasses bounds a sum, which has about 7,000 values for each.
	maxClasses = 500
)

// A sum's noise grows with the root of its length. So where the units are fewer than minFullSignal times the
// noise multiplier of all steps together, the statistics are less than half as many.
const minFullSignal = 600

// Fits reports whether a run's base and classes allow a guide.
func Fits(r *phase.Run) bool {
	return phase.DrawsPixels(r.Base) && max(r.Base.Traits.Image[1], r.Base.Traits.Image[2]) <= statistics.MaxSide && len(r.Classes) <= maxClasses
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Direct.IsGuide() {
		return newDirect(r)
	}
	if r.Spec.Guide == nil {
		return nil, nil
	}
	if !Fits(r) || !settingsOf(r).valid() {
		return nil, fmt.Errorf("a guide needs a base that draws grey or RGB pixels, sides of at most %d, and at most %d classes: leave the section guide out", statistics.MaxSide, maxClasses)
	}
	p := &guide{run: r, settings: settingsOf(r), trust: 1}
	return p, p.calibrate()
}

func (p *guide) calibrate() error {
	r := p.run
	epsilon, batch := r.Spec.Guide.Share*r.Spec.Privacy.Epsilon, phase.UsualBatch
	if p.settings.piloted {
		var err error
		if epsilon, err = r.ShareEpsilon(r.Spec.Guide.Share); err != nil {
			return fmt.Errorf("%s: calibrate the noise: %w", name, err)
		}
		batch = r.BatchFor(epsilon, r.Spec.Guide.Steps)
	}
	if len(r.Classes) > 1 {
		p.descent = descentShare
	}
	m, err := p.subsampled(name, epsilon, r.Spec.Guide.Steps, batch)
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower guide.share", File: file,
		Releases: file + " holds each class's noised count, noised means of the private images' texture statistics and edge maps, and a classifier fitted to noised sums; these steer the drawn images",
	}
	p.mentionBlocks()
	if len(r.Attributes) > 0 {
		p.Releases += ". Each further label has a noised effect on the means"
	}
	return err
}

func (p *guide) mentionBlocks() {
	for _, k := range p.settings.kinds()[1:] {
		p.Releases += ". It holds such means and such a classifier of " + k.About().Short + " too"
	}
}

// subsampled calibrates a mechanism, and sets the depth that its noise allows.
func (p *guide) subsampled(name string, epsilon float64, steps, batch int) (plan.Mechanism, error) {
	if parts := p.divideSteps(steps); len(parts) > 1 && !p.blocksOnly && slices.Min(parts) < config.MinGuideSteps {
		return plan.Mechanism{}, fmt.Errorf("a guide of %s needs at least %d steps, not %d", p.settings.statistics(), (len(parts)+1)*config.MinGuideSteps, steps)
	}
	return p.run.Subsampled(name, epsilon, steps, batch, func(signal float64) (dim int) {
		total := signal * math.Sqrt(float64(steps))
		if total < minFullSignal {
			p.settings.Depth = compactDepth
		}
		if p.settings.piloted {
			p.trust = trust(total / float64(p.settings.Classes))
		} else {
			p.settings.chooseComponents(total)
		}
		for _, m := range newRelease(p.settings).models {
			dim = max(dim, m.sumDim())
		}
		return dim
	})
}

func (p *guide) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	s, err := p.newSchedule(m)
	s.coordinator = c
	fit := &phase.Fit{Estimator: s, Broadcast: s.broadcast, Mechanism: m, File: file, Describe: func(recipe *results.Recipe, hash string) {
		recipe.AddFile(file, hash)
	}}
	if p.settings.piloted {
		fit.PostProcess = func(ctx context.Context) ([]byte, error) { return p.piloted(ctx, s) }
	}
	return fit, err
}

func (p *guide) Report(ctx context.Context, o *phase.Outcome) error {
	l, _ := sampler.First[link](o.Generator)
	section := &results.Phase{Summary: l.Note(), EpsilonAlone: o.EpsilonAlone}
	if n := l.Classes - l.texture().steered(); n > 0 && l.Classes > 1 {
		section.Summary += fmt.Sprintf(" The classifier knows %d of the %d classes no better than chance, and does not steer their images.", n, l.Classes)
	}
	if !l.piloted {
		section.Summary += p.earlierNotes(l.release)
	}
	if p.run.Baselines() {
		predicted, err := predictor{l.release, &sampler.Generator{Encoder: p.run.Encoder, Device: o.Device, Threads: o.Generator.Threads}}.Predict(ctx, o.Test)
		if err != nil {
			return err
		}
		section.Ablations = []*results.Ablation{{
			TrainedOn: "the guide itself", Meaning: "A linear classifier of the real images, by its share of ε.", Accuracy: new(classifier.Accuracy(o.Test, predicted)),
		}}
	}
	o.Report.Phases[name] = section
	return nil
}
