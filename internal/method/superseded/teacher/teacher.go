// Package teacher is the phase that learns a linear classifier of the images' features. It gives
// the run's images soft labels, and may choose public ones.
package teacher

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/stored/teacher"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

// Name is that of the section, of the mechanism and of the rate of its steps.
const Name = "teacher"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Format: &format, Audit: audited, Attack: audit.Attack{Name: Name}}

// Phase implements phase.Phase.
type Phase struct {
	phase.Info
	Encoder *encoder.Encoder
	spec    teacher.Spec
	run     *phase.Run
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Teacher
	if c == nil {
		return nil, nil
	}
	if len(r.Classes) < 2 {
		return nil, errors.New("a teacher tells classes apart, and there is one: leave the section teacher out")
	}
	e, err := r.Base.TeachersEncoder()
	if err != nil {
		return nil, fmt.Errorf("teacher: %w", err)
	}
	z, err := r.Calibrate(c.Epsilon, c.Steps+plan.DefaultReserve(c.Steps))
	if err != nil {
		return nil, fmt.Errorf("calibrate the noise to teacher.epsilon %g: %w", c.Epsilon, err)
	}
	s := teacher.Spec{Encoder: e.Hash, Classes: len(r.Classes), Dimensions: e.Dimensions(), Steps: c.Steps, Nominal: r.Spec.Nominal()}
	m, err := plan.New(plan.Spec{
		Phase: Name, SampleRate: 1, Nominal: s.Nominal, NoiseMultiplier: z,
		ClipNorm: teacher.Norm, Dim: s.Dim(), Steps: c.Steps, Reserve: plan.DefaultReserve(c.Steps),
	})
	if err != nil {
		return nil, fmt.Errorf("teacher: %w", err)
	}
	p := &Phase{run: r, Encoder: e, spec: s, Info: phase.Info{
		Name: Name, Mechanisms: []plan.Mechanism{m}, Epsilon: c.Epsilon, Cheaper: "lower teacher.epsilon", File: File, SoftLabels: true,
		Note:      "its first step computes the features of all images, and takes longest",
		Releases:  File + " holds each class's noised count and noised sum of features, and a classifier fitted to noised gradients",
		Assumes:   []string{fmt.Sprintf("holds only if the public encoder (%s, sha256 %s) has not learned from the private images", e.Name, e.Hash)},
		Ablations: []phase.Ablation{{Images: r.Spec.Sample.Images, Hard: true, Accuracy: func(r *results.Report) **float64 { return &r.Teacher.HardAccuracy }}},
	}}
	if public := r.Base.Public; public != nil { // the encoder is whitened on them, handed out or not
		p.Assumes = append(p.Assumes, fmt.Sprintf("holds only if the base's public set (%s; licence: %s; with the encoder, sha256 %s) has no private image", public.Source, public.Licence, r.Base.Knowledge))
	}
	if c.PublicImages == config.PublicIfAlike {
		if _, err := r.Base.PublicFeatures(e); err != nil {
			return nil, fmt.Errorf("teacher.public_images: %w", err)
		}
		p.Public = r.Base.Public.Memory
	}
	return p, nil
}

// FeatureEncoder lets later phases work on the same features.
func (p *Phase) FeatureEncoder() *encoder.Encoder { return p.Encoder }

// Check implements phase.Checker: it refuses an encoder whose features are not numbers.
func (p *Phase) Check(ctx context.Context, w *phase.Worker) error {
	if _, err := p.Encoder.Table(ctx, w.Device, 1, w.Data); err != nil {
		return fmt.Errorf("the encoder of base %s: %w", p.run.Base.Source, err)
	}
	return nil
}

func (p *Phase) task(m plan.Mechanism, w *phase.Worker) *task.Teacher {
	return &task.Teacher{
		Mechanism: m, Data: w.Data, Units: w.Units, Training: teacher.NewTraining(p.spec, phase.Sigma(m)),
		Encoder: p.Encoder, Device: w.Device, Threads: w.Threads,
	}
}

// Task implements phase.Phase.
func (p *Phase) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return p.task(m, w), nil
}

// Learner implements phase.Phase.
func (p *Phase) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	t, c := teacher.NewTraining(p.spec, phase.Sigma(m)), p.run.Spec.Teacher
	return &phase.Fit{Estimator: t, Mechanism: m, File: p.File, Describe: func(recipe *results.Recipe, hash string) {
		recipe.Teacher = &results.Teaching{Hash: hash, Temperature: c.Temperature, Trust: c.Trust}
		if rule := p.rule(&t.Teacher); rule != nil && rule.Likeness >= rule.Least {
			recipe.Teacher.Knowledge = p.run.Base.Knowledge
		}
	}}, nil
}

// rule compares the public images with the released class means; nil where none may be chosen.
func (p *Phase) rule(t *teacher.Teacher) *results.Rule {
	if p.Public == nil {
		return nil
	}
	return &results.Rule{Likeness: t.Choose(p.run.Base.Public.Features).Likeness, Least: p.run.Spec.Teacher.LeastLikeness}
}

// Report implements phase.Phase.
func (p *Phase) Report(ctx context.Context, o *phase.Outcome) error {
	link, _ := sampler.First[*Link](o.Generator)
	t, e := link.Teacher, link.Encoder
	section := &results.Teacher{EpsilonAlone: o.EpsilonAlone, Steps: p.spec.Steps, Encoder: e.Name, EncoderHash: e.Hash, Licence: e.Licence, Rule: p.rule(t)}
	o.Report.Teacher, o.Report.PublicImages = section, o.Generator.Credit(p.run.SyntheticImages())
	for k, name := range p.run.Classes {
		if !t.Knows(k) {
			section.Unknown = append(section.Unknown, name)
		}
	}
	if !p.run.Baselines() {
		return nil
	}
	o.Observer.Stage("score the teacher")
	mapper, err := e.On(o.Device, runtime.NumCPU())
	if err != nil {
		return err
	}
	features, err := mapper.Features(ctx, o.Test, encoder.All(o.Test))
	if err != nil {
		return err
	}
	predicted := make([]int, len(features))
	for i, f := range features {
		predicted[i], _ = t.Predict(f)
	}
	section.Accuracy = new(classifier.Accuracy(o.Test, predicted))
	return nil
}

// Forecast implements phase.Phase.
func (p *Phase) Forecast() phase.Forecast {
	z, n := p.Mechanisms[0].NoiseMultiplier(), p.spec.Nominal
	d := &compat.TeacherDetails{Epsilon: p.Epsilon, Sigma: z, Encoder: p.Encoder.Name, LeastImages: teacher.LeastCount(z * teacher.Norm), MemoryBytes: 4 * int64(p.spec.Dimensions) * int64(n)}
	f := phase.Forecast{
		Summary: fmt.Sprintf("teacher: ε %g by itself, out of each ε below; features of %s, %s on each worker; it knows classes of more than %.0f %s",
			d.Epsilon, terminal.Harmless(d.Encoder), terminal.Bytes(d.MemoryBytes), d.LeastImages, p.run.Counted()),
		Details: d, Work: []phase.Work{{Name: "encoder", Images: n + p.run.Spec.Sample.Images, Step: p.encode}, {Name: Name, Images: n * p.spec.Steps, Step: p.descend}},
	}
	if perClass := n / p.spec.Classes; float64(perClass) < 2*d.LeastImages {
		f.Notes = append(f.Notes, fmt.Sprintf("WARNING: a class of %d hardly stands clear of the teacher's noise (%.0f): raise teacher.epsilon, take fewer teacher.steps, or leave the section out", perClass, d.LeastImages))
	}
	if p.Public != nil {
		f.Notes = append(f.Notes, fmt.Sprintf("the base's public images are handed out in place of drawn ones if their likeness to the released class means is at least %g; the charges are the same either way", p.run.Spec.Teacher.LeastLikeness))
	}
	return f
}

func (p *Phase) encode(_ context.Context, w *phase.Worker) (*bench.Step, error) {
	mapper, err := p.Encoder.On(w.Device, 1)
	ids := encoder.All(w.Data)[:w.Device.Lanes()]
	return &bench.Step{Images: len(ids), Run: func(ctx context.Context) error {
		_, err := mapper.Features(ctx, w.Data, ids)
		return err
	}}, err
}

// descend is a gradient step on cached features: those of one image, many times.
func (p *Phase) descend(ctx context.Context, w *phase.Worker) (*bench.Step, error) {
	t := p.task(p.Mechanisms[0], w)
	ids, sum := make([]uint32, w.Data.Len()), make([]int32, t.Mechanism.Dim+1)
	err := errors.Join(t.Accumulate(ctx, 0, [32]byte{}, ids[:1], sum), t.Training.Update(0, make([]float32, t.Mechanism.Dim)))
	return &bench.Step{Images: len(ids), Run: func(ctx context.Context) error { return t.Accumulate(ctx, 1, [32]byte{}, ids, sum) }}, err
}

func audited(r *phase.Run, steps int) error {
	r.Spec.Teacher = &config.Teacher{Epsilon: 1, Steps: steps}
	return r.Add(phase.Method{New: newPhase})
}
