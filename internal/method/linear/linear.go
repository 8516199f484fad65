// Package linear is the phase that trains a linear classifier on an encoder's features of whole private images. It runs
// beside a generator with a share of the budget, or alone in a direct run. See docs/method.md#the-direct-classifier.
package linear

import (
	"context"
	"fmt"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/clipped"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/roc"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/system/disk"
)

const name = "linear"

// Method registers the phase. Its audit takes the canaries one by one, since many would hide one another in the counts.
var Method = phase.Method{
	New: newPhase, Audit: audited(3, nil), Attack: phase.Attack{Name: "linear classifier", Design: phase.OneByOne},
	Variants: []phase.Method{{
		Audit:  audited(2, attributes.Schema{{Values: []string{"a", "b", "c"}}, {Values: []string{"0", "1"}}}),
		Attack: phase.Attack{Name: "linear classifier of several labels", Design: phase.OneByOne},
	}, {
		Audit:  auditedOnStudies,
		Attack: phase.Attack{Name: "linear classifier of studies", Design: phase.OneByOne},
	}},
}

// The steps of the phase beside a generator, and those that `init` gives a direct run. Source: trials on the sets of tools/private_classifier.py.
const usualSteps, DirectSteps = 60, 100

// TunedShare returns the phase's share of μ², for a run of this effective size. It is 0 if there is no label to learn.
func TunedShare(r *phase.Run, effectiveSize float64) float64 {
	// The phase's fraction of μ² gives an average class this effective size, within the limits. Source: trials on the sets of tools/private_classifier.py.
	const enough, least, most = 600, 0.03, 0.15
	if len(r.Classes) < 2 && len(r.Attributes) == 0 {
		return 0
	}
	fraction := enough * float64(len(r.Classes)) / effectiveSize
	if len(r.Attributes) > 0 { // they take half, and may be rare
		return most
	}
	return phase.TwoDigitsUp(min(max(fraction*fraction, least), most))
}

// maxClasses is the guide's limit too. Source: a limit on the length of a sum.
const maxClasses = 500

type linear struct {
	phase.Info
	run      *phase.Run
	settings linearmodel.Settings
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	switch {
	case r.Spec.Direct.IsLinear():
		return newDirect(r)
	case r.Spec.LinearShare() == 0:
		return nil, nil
	}
	return newShared(r, usualSteps)
}

func newLinear(r *phase.Run, image [3]int) (*linear, error) {
	view := pooled.NewSettings(r.Encoder, device.Shape{C: image[0], H: image[1], W: image[2]})
	s := linearmodel.Settings{Image: image, Encoder: linearmodel.Encoder{
		Hash: view.Hash, Settings: r.Encoder.Settings(), Layers: view.Layers, Width: view.Width, Size: view.Size,
	}}
	if source := r.Spec.Encoder(); view.Hash == vit.DefaultHash {
		s.Encoder.Source = vit.Default
	} else if strings.HasPrefix(source, "hf:") && r.Spec.Sites == nil { // each site may have another name for it
		s.Encoder.Source = source
	}
	s.ByPlane = r.Spec.Data.Slices.Plane == config.AllPlanes && r.Spec.Sites == nil // each site may cut in its own way
	s.Labels = linearmodel.LabelsOf(r)
	if len(s.Labels) == 0 || len(r.Classes) > maxClasses || max(image[1], image[2]) > statistics.MaxSide {
		return nil, fmt.Errorf("a linear classifier needs 2 to %d classes or further labels, and sides of at most %d pixels", maxClasses, statistics.MaxSide)
	}
	s.Reading = r.Spec.JointData().Reading()
	return &linear{run: r, settings: s}, nil
}

// releases is what the statement says of the classifier's file.
const releases = " holds the noised mean of the encoder's features, and a linear classifier of them that was fitted to noised sums. " +
	"It also repeats the config's keys on how files are read, such as data.transform and data.slices. These are public settings, which ε does not cover"

// newShared returns the phase of a run that makes images.
func newShared(r *phase.Run, steps int) (phase.Phase, error) {
	p, err := newLinear(r, r.Base.Traits.Image)
	if err != nil {
		return nil, fmt.Errorf("%w: set guide.linear_share to 0", err)
	}
	epsilon, err := r.ShareEpsilon(r.Spec.LinearShare())
	if err != nil {
		return nil, fmt.Errorf("%s: calibrate the noise: %w", name, err)
	}
	m, err := r.Subsampled(name, epsilon, steps, r.BatchFor(epsilon, steps), func(float64) int { return p.dim() })
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower guide.linear_share", Releases: linearmodel.File + releases,
		Note: "This phase privately trains a classifier on the real images. It is handed out beside the synthetic images.",
	}
	return p, err
}

// dim is the length of the longest sum of any step.
func (p *linear) dim() int {
	features := p.settings.Dim()
	return max(p.settings.Outputs()*features, clipped.Dim(1, features))
}

func (p *linear) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	t := p.newTraining(m)
	t.TestMode = c.TestMode
	return learner{&phase.Fit{Estimator: t, Broadcast: t.broadcast, Mechanism: m, File: linearmodel.File, Describe: func(*sampler.Recipe, string) {}}, t}, nil
}

// A learner hands out no classifier if its phase ends before the first gradient. The images do not need one, so the run goes on.
type learner struct {
	*phase.Fit
	training *training
}

func (learner) Finish() (usable bool) { return true }

func (l learner) Save(out *phase.Output) error {
	if !l.training.Finish() {
		return nil
	}
	return l.Fit.Save(out)
}

func (p *linear) Forecast() phase.Forecast {
	f := p.cost()
	f.Summary = fmt.Sprintf("linear: ε %.3g by itself, in a run of ε %g; trains the direct classifier, which is handed out beside the images", p.Epsilon, p.run.Spec.Privacy.Epsilon)
	f.Details = map[string]float64{"epsilon": p.Epsilon, "noise_multiplier": p.Mechanisms[0].NoiseMultiplier()}
	return f
}

func (p *linear) cost() phase.Forecast {
	entry := 2 * p.settings.Dim()
	perUnit := min(max(p.run.Spec.Data.Slices.Count, 1)*p.settings.Planes(), maxImages) // any further images of a unit are private
	return phase.Forecast{CacheBytes: p.run.CacheSize(entry), Work: []phase.Work{{
		Name: "linear classifier's encoder", Images: perUnit * int(p.run.Misses(p.Mechanisms[0], 1, entry)), Step: p.run.Timed(p.settings.Encoder, p.settings.Shape()),
	}}}
}

func (p *linear) Report(ctx context.Context, o *phase.Outcome) (section.Section, error) {
	if !disk.Exists(o.Folder.Share(linearmodel.File)) {
		return o.Summarise("This phase ended before it had trained the direct classifier."), nil
	}
	s := o.Summarise("The direct classifier, " + linearmodel.File + ", is a linear model on a pre-trained encoder's features of the real images. " +
		"It has no part in generating images. 'dploda classify' applies it to yours.")
	if o.Test == nil || len(p.run.Classes) < 2 {
		return s, nil
	}
	tested, predicted, err := o.Predict(ctx, linearmodel.Opener{Encoder: p.run.Encoder}, linearmodel.File)
	if err != nil {
		return s, err
	}
	s.Phase.Ablations = []*section.Ablation{{
		TrainedOn: "the real images, privately", Meaning: "The direct classifier, by its part of ε.", Accuracy: new(classifier.Accuracy(tested, predicted)),
	}}
	return s, nil
}

// audited adds a phase with two steps for the classifier's gradient.
func audited(classes int, labels attributes.Schema) func(*phase.Run, int) error {
	return func(r *phase.Run, _ int) error {
		r.Classes, r.Attributes, r.Encoder, r.Spec.Guide = r.Classes[:classes], labels, vit.Random(1), &config.Guide{LinearShare: 0.1}
		return r.Add(phase.Method{New: func(r *phase.Run) (phase.Phase, error) { return newShared(r, config.MinGuideSteps) }})
	}
}

func auditedOnStudies(r *phase.Run, steps int) error {
	r.Spec.Data.AnswerFor = dataset.ForVolume
	r.Spec.Data.Slices = config.Slices{Count: 1, Plane: config.AllPlanes}
	return audited(2, nil)(r, steps)
}

// direct is the phase of a run that makes no images. It implements phase.Trainer.
type direct struct{ *linear }

func newDirect(r *phase.Run) (phase.Phase, error) {
	own, err := newLinear(r, [3]int(r.Spec.Direct.Image))
	if err != nil {
		return nil, err
	}
	p := &direct{own}
	// This mechanism is only for the forecast. The run calibrates the one that it charges.
	m, err := r.Subsampled(domain.PhaseDirect, r.Spec.Privacy.Epsilon, r.Spec.Finetune.Steps, r.Spec.Finetune.Batch, func(float64) int { return p.dim() })
	p.Info = phase.Info{Name: "direct", Mechanisms: []plan.Mechanism{m}, Releases: section.ClassifierFile + releases}
	r.SetDirect(linearmodel.Opener{Encoder: r.Encoder}, nil, "its weights begin at zero")
	return p, err
}

func (p *direct) Mechanism(noise float64) (plan.Mechanism, error) {
	f, nominal := p.run.Spec.Finetune, p.run.Spec.Nominal()
	return plan.New(plan.Spec{
		Phase: domain.PhaseDirect, SampleRate: float64(f.Batch) / float64(nominal), Nominal: nominal, NoiseMultiplier: noise,
		ClipNorm: 1, Dim: p.dim(), Steps: f.Steps, Reserve: plan.DefaultReserve(f.Steps),
	})
}

func (p *direct) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	l, err := p.linear.Learner(m, c)
	fit := l.(learner).Fit
	fit.File = section.ClassifierFile
	return fit, err
}

func (p *direct) Forecast() phase.Forecast {
	// The verdict's thresholds are the guide's, whose signal counts double. Source: at the lowest of them, the sets of tools/private_classifier.py still teach it.
	const gain = 2
	f := p.cost()
	f.ClassSignal = gain * p.run.ClassSignal(p.Mechanisms[0])
	return f
}

func (p *direct) Report(ctx context.Context, o *phase.Outcome) (section.Section, error) {
	c := &section.Classifier{Name: name, Network: "linear classifier of a pre-trained encoder's features", Parameters: p.dim()}
	if o.Test == nil || len(p.run.Attributes) == 0 {
		return p.run.ReportDirect(ctx, o, c)
	}
	studies, answers, err := o.Answers(ctx, p.run.Opener, section.ClassifierFile)
	if err != nil {
		return section.Section{}, err
	}
	if len(p.run.Classes) > 1 {
		c.Test = section.NewScores(dataset.FirstImages(o.Test, studies), task.Classes(answers), p.run.Classes)
	}
	return section.Section{Direct: c, Curves: roc.OfStudies(p.settings.Labels, o.Test, studies, answers, config.UsualSpecificity)}, nil
}
