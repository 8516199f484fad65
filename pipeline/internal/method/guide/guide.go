// Package guide is the method that releases each class's mean texture statistics and a linear classifier
// of them. Drawn images are steered by the gradients of both.
package guide

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/method/guide/moments"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

const name, file = "guide", "guide.safetensors"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Format: &format, Audit: audited, Attack: audit.Attack{Name: name, Design: audit.FewCanaries}}

type guide struct {
	phase.Info
	run      *phase.Run
	settings settings
	descent  float64 // the classifier's share of the steps
	prior    prior
}

const (
	// maxBatch units are in a step: more would add time and little else.
	maxBatch = 16_000
	// descentShare of the steps after the centring train the classifier.
	descentShare = 0.35
	// maxClasses bounds a sum, which has about 7,000 values for each.
	maxClasses = 500
)

// A sum's noise grows with the root of its length. So where the units are fewer than minFullSignal times the
// noise multiplier of all steps together, the statistics are less than half as many.
const minFullSignal = 600

var fullDepth, compactDepth = moments.Depth{Levels: 3, Mapped: 2}, moments.Depth{Levels: 2}

func settingsOf(r *phase.Run) settings {
	return settings{Image: r.Base.Traits.Image, Thumbnail: [2]int(r.Base.Thumbnails().Traits.Image[1:]), Depth: fullDepth, Classes: len(r.Classes), Steering: steeringFor(0)}
}

// Fits reports whether a run's base and classes allow a guide.
func Fits(r *phase.Run) bool {
	return phase.DrawsPixels(r.Base) && settingsOf(r).valid() && len(r.Classes) <= maxClasses
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Direct.IsGuide() {
		return newDirect(r)
	}
	if r.Spec.Guide == nil {
		return nil, nil
	}
	if !Fits(r) {
		return nil, fmt.Errorf("a guide needs a base that draws grey or RGB pixels, sides of at most %d, and at most %d classes: leave the section guide out", maxSide, maxClasses)
	}
	return calibrate(r)
}

func calibrate(r *phase.Run) (phase.Phase, error) {
	p, epsilon := &guide{run: r, settings: settingsOf(r)}, r.Spec.Guide.Share*r.Spec.Privacy.Epsilon
	if len(r.Classes) > 1 {
		p.descent = descentShare
	}
	m, err := p.subsampled(name, epsilon, r.Spec.Guide.Steps, maxBatch)
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower guide.share", File: file,
		Releases: file + " holds each class's noised count, noised means of the private images' texture statistics and edge maps, and a classifier fitted to noised gradients; these steer the drawn images",
	}
	return p, err
}

// subsampled calibrates a mechanism, and sets the depth that its noise allows.
func (p *guide) subsampled(name string, epsilon float64, steps, batch int) (plan.Mechanism, error) {
	return p.run.Subsampled(name, epsilon, steps, batch, func(signal float64) int {
		if signal*math.Sqrt(float64(steps)) < minFullSignal {
			p.settings.Depth = compactDepth
		}
		return newModel(p.settings).dim()
	})
}

func (p *guide) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return newTask(p.newTraining(m), w), nil
}

func (p *guide) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	t := p.newTraining(m)
	return &phase.Fit{Estimator: t, Broadcast: t.broadcast, Mechanism: m, File: file, Describe: func(recipe *results.Recipe, hash string) {
		recipe.AddFile(file, hash)
	}}, nil
}

func (p *guide) Report(ctx context.Context, o *phase.Outcome) error {
	l, _ := sampler.First[*link](o.Generator)
	section := &results.Phase{Summary: l.Note(), EpsilonAlone: o.EpsilonAlone}
	if n := l.classes() - l.steered(); n > 0 && l.classes() > 1 {
		section.Summary += fmt.Sprintf(" The classifier knows %d of the %d classes no better than chance, and does not steer their images.", n, l.classes())
	}
	if p.run.Baselines() {
		predicted, err := predictor{l.model, o.Generator.Threads}.Predict(ctx, o.Test)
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

// audited has steps of every stage, two of them for the classifier. Few classes keep its sums short.
func audited(r *phase.Run, _ int) error {
	r.Classes = r.Classes[:3]
	r.Spec.Guide = &config.Guide{Share: 0.1, Steps: 7}
	return r.Add(phase.Method{New: calibrate})
}
