// Package score is the phase that releases noisy counts, by class, of the held-out units that the
// run's classifier gets right and wrong, and likewise for its direct classifier. With several labels, the same release has the histograms of package labelprobe,
// and with masks or boxes the overlaps of package segmenter. With score.specificity it has the histograms of package roc.
package score

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
)

// AuditedOn registers the phase. Its audit scores the untrained classifier of another method.
func AuditedOn(trainer phase.Method) phase.Method {
	return phase.Method{New: newPhase, Fixed: inSequenceEpsilon, Unused: unused, Attack: phase.Attack{Name: "score", Design: phase.OneByOne},
		Audit: func(r *phase.Run, steps int) error { return audited(r, steps, trainer) },
		Variants: []phase.Method{
			variant{name: "score of several labels", classes: 2, labels: attributes.MaxLabels - 1}.of(trainer),
			variant{name: "score of labels without a class", classes: 1, labels: attributes.MaxLabels - 1}.of(trainer),
			variant{name: "score of regions", classes: 1, kinds: 1}.of(trainer),
			variant{name: "score of regions and labels", classes: 2, labels: 2, kinds: regions.MaxKinds}.of(trainer),
			variant{name: "score of two classifiers", classes: 2, linear: true}.of(trainer),
			variant{name: "score with curves", classes: 2, labels: 2, linear: true, curves: true}.of(trainer),
			variant{name: "score of a direct run's curves", classes: 2, labels: 2, direct: true, curves: true}.of(trainer),
		}}
}

// file keeps the count for the report.
const file = "private/score.json"

// maxParameters bounds the classifier, which a worker hands back as text beside its scores.
const maxParameters = wire.MaxWork / 8

type score struct {
	phase.Info
	network  classifier.Spec
	run      *phase.Run
	classDim int // the coordinates before those of the attributes and regions
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Score
	if c == nil {
		return nil, nil
	}
	classDim, norm := layout(r)
	p := &score{run: r, classDim: classDim}
	if r.Opener == nil && classDim > 0 {
		p.network = classifier.Spec{Network: classifier.Network(r.Spec.Evaluate.Classifiers[0]), Shape: r.Base.Codec().Image, Classes: len(r.Classes)}
		if n, err := p.network.Parameters(); err != nil || n > maxParameters {
			return nil, cmp.Or(err, fmt.Errorf("score: the first of evaluate.classifiers has %s parameters, and one that is counted at most %s: name %s first, or take smaller images", terminal.Grouped(n), terminal.Grouped(maxParameters), classifier.CNN))
		}
	}
	b := budgetOf(r)
	z, err := b.noiseMultiplier(r)
	if err != nil {
		return nil, fmt.Errorf("calibrate the noise to score.epsilon %g: %w", b.epsilon, err)
	}
	// The number of test images is not declared. That of the training images bounds it.
	nominal := cmp.Or(r.Spec.NominalHeldOut(), r.Spec.Data.NominalSize)
	if r.Spec.SharesScore() { // all sites need one grid, whatever each holds out
		nominal = r.Spec.Nominal()
	}
	m, err := plan.New(plan.Spec{
		Phase: domain.PhaseScore, SampleRate: 1, Nominal: nominal, NoiseMultiplier: z,
		ClipNorm: norm, Dim: classDim + extensionDim(r), Steps: b.steps, Reserve: phase.SmallReserve,
	})
	if err != nil {
		return nil, fmt.Errorf("score: %w", err)
	}
	m.Parallel = b.parallel
	p.Info = phase.Info{Name: "score", Mechanisms: []plan.Mechanism{m}, Epsilon: b.epsilon, Cheaper: "lower score.epsilon", TestImages: c.TestImages}
	p.Note = "This phase tests the classifier on real images that were kept out of training."
	if b.parallel {
		p.Note += " Training and this test read different images, so the ε of this test is not added to the ε of the training."
	}
	if c.TestImages {
		p.Releases = "the held-out images of the phase \"score\" are the owner's own test set, and ε covers them like the training images. " +
			"dploda normally uses the owner's test set only if that set is not very small. So its use hints at its size, and ε does not cover this hint"
		switch {
		case r.Spec.SplitsApart():
			p.Releases += ". No image was used for both training and testing, except images of one flat colour"
		case b.parallel:
			p.Releases += ". An image that is among both the training and the test images counts as two"
		}
	} else {
		p.HoldOut, p.Releases = c.HeldOut, "some units were held out of training to test the classifier. Each unit was assigned to training or testing by a hash of its own pixels"
	}
	if r.Spec.SharesScore() {
		p.Releases += ". The score's counts were added to those of the other sites, and only their total was released"
	}
	return p, nil
}

func (p *score) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	counts := &task.Score{Mechanism: m, Data: w.Data, Units: w.Units, Spec: p.network, Opener: p.run.Opener, Device: w.Device, Threads: w.Threads}
	if !p.run.Regions.Empty() && w.Annotation == nil {
		return nil, errors.New("the images to be scored have no masks or boxes")
	}
	if extensionDim(p.run) > 0 {
		return p.extend(counts, w), nil
	}
	return counts, nil
}

func (p *score) Forecast() (f phase.Forecast) {
	if p.Mechanisms[0].Parallel {
		f.Summary = "score: the accuracy test reads only held-out data, so it takes no ε from training, and score.epsilon is not used"
	} else if p.run.Spec.Score.Parallel {
		f.Notes = []string{"despite score.parallel the score is composed in sequence, so it takes score.epsilon out of the run's budget, because " + p.run.Spec.ParallelObstacle()}
	}
	if p.run.Spec.SharesScore() {
		f.Notes = append(f.Notes, "the score is one count over all sites, so each waits for the others' images and classifiers")
	}
	if p.classDim > 0 {
		f.Notes = append(f.Notes, p.classNote())
	}
	if p.run.ScoresProbe() {
		f.Notes = append(f.Notes, labelsNote(p.run))
	}
	if p.run.ScoresCurves() {
		f.Notes = append(f.Notes, curvesNote(p.run))
	}
	if !p.run.Regions.Empty() {
		f.Notes = append(f.Notes, regionsNote(p.run))
	}
	return f
}

func (p *score) classNote() string {
	const maxNoise = 10 // points of accuracy, above which a count tells little
	n, sigma := p.run.Spec.NominalHeldOut(), budgetOf(p.run).sigma(p.run)
	noise := estimate(make([]float64, p.classDim), sigma, p.run.Classes)
	if p.TestImages { // whose number is private
		const example = 500
		return fmt.Sprintf("the run will measure a classifier's accuracy on the folder's test images. If these are %d %s, %s. Classes with very few of them (under %.0f) will probably be left out, because noise would swamp them",
			example, p.run.Counted(), expectedInterval(example, sigma, p.run.Classes), noise.ByClass.MinUnits())
	}
	points := 100 * noise.Noise / float64(n)
	text := fmt.Sprintf("accuracy will be measured on about %s %s that are held out of training: %s. Classes with fewer than about %.0f held-out %[2]s, if you have any, will get no recall",
		terminal.Grouped(n), p.run.Counted(), expectedInterval(n, sigma, p.run.Classes), noise.ByClass.MinUnits())
	if points > maxNoise {
		text = "WARNING: " + text + ": raise score.held_out"
		if !p.Mechanisms[0].Parallel {
			text += " or score.epsilon"
		}
	}
	return text
}

func (p *score) Report(_ context.Context, o *phase.Outcome) (s section.Section, _ error) {
	if p.run.ScoresCurves() {
		if err := o.Folder.ReadJSON(curvesFile, &s.Curves); err != nil {
			return s, err
		}
	}
	if p.run.ScoresProbe() {
		if err := o.Folder.ReadJSON(labelsFile, &s.Labels); err != nil {
			return s, err
		}
	}
	if !p.run.Regions.Empty() {
		if err := o.Folder.ReadJSON(regionsFile, &s.Segmentation); err != nil {
			return s, err
		}
	}
	if err := o.Folder.ReadJSON(file, &s.Score); err != nil || s.Score == nil {
		return s, err
	}
	if sites := p.run.Spec.Sites; p.run.Spec.SharesScore() {
		s.Score.Sites = len(sites.Roster) - len(sites.Without)
	}
	s.Score.Chance = 1 / float64(len(p.run.Classes))
	if own := s.Score.Private; own != nil {
		own.Sites, own.Chance = s.Score.Sites, s.Score.Chance
	}
	return s, nil
}

func unused(r *phase.Run) string {
	if r.Spec.Score != nil || r.Spec.Data.Public || len(r.Classes) < 2 && extensionDim(r) == 0 {
		return ""
	}
	if len(r.Classes) > 1 && len(r.Spec.Evaluate.Classifiers) == 0 && r.Spec.HasBase() {
		return "nothing will be measured on real images, because evaluate.classifiers is empty"
	}
	return fmt.Sprintf("nothing will be measured on real images, because the config has no section score, which at this ε needs about %.0f %s or more; "+
		"after the run, their owner can get exact figures with 'dploda accuracy', which ε does not cover",
		phase.TwoDigitsUp(fewestUnits(r, inParallel(r).sigma(r))/mostHeldOut(r.Spec.Sites != nil)), r.Counted())
}

func audited(r *phase.Run, steps int, trainer phase.Method) error {
	r.Spec.Score = &config.Score{HeldOut: 0.5, Epsilon: 1}
	if err := trainer.Audit(r, steps); err != nil {
		return err
	}
	return r.Add(phase.Method{New: newPhase})
}
