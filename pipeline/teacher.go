package pipeline

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/tags"
	"github.com/dploda/dploda/model/teacher"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
	"github.com/dploda/dploda/pipeline/statedir"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

// teacherPhase learns a classifier of the images' features.
var teacherPhase = earlyPhase{
	name: phaseTeacher,
	fit:  (*resolved).fitTeacher,
	task: func(f *taskFactory) worker.Task { return f.teacherTask() },
	learner: func(r *resolved, m *model) coordinator.Learner {
		l := r.newTeacherLearner()
		m.teacher = &l.training.Teacher
		return l
	},
	save: (*run).saveTeacher,
	load: (*run).loadTeacher,
}

// fitTeacher adds the teacher's mechanism where the run has the stage.
func (r *resolved) fitTeacher() (err error) {
	t := r.spec.Teacher
	if t == nil {
		return nil
	}
	if r.classes < 2 {
		return errors.New("a teacher tells classes apart, and there is one: leave the section teacher out")
	}
	if r.encoder, err = r.base.TeachersEncoder(); err != nil {
		return fmt.Errorf("teacher: %w", err)
	}
	if r.mayChoose() {
		if _, err := r.base.PublicFeatures(r.encoder); err != nil {
			return fmt.Errorf("teacher.public_images: %w", err)
		}
	}
	z, err := teacherNoise(t, r.spec.Privacy.Delta, r.adjacency())
	if err != nil {
		return fmt.Errorf("calibrate the noise to teacher.epsilon %g: %w", t.Epsilon, err)
	}
	m, err := plan.New(plan.Spec{
		Phase: phaseTeacher, SampleRate: 1, Nominal: r.spec.Nominal(), NoiseMultiplier: z,
		ClipNorm: teacher.Norm, Dim: r.teacherSpec().Dim(), Steps: t.Steps, Reserve: plan.DefaultReserve(t.Steps),
	})
	if err != nil {
		return fmt.Errorf("teacher: %w", err)
	}
	r.mechanisms = append(r.mechanisms, m)
	return nil
}

// teacherNoise is the noise multiplier at which a teacher costs its ε, the reserve included.
func teacherNoise(t *config.Teacher, delta float64, adjacency account.Adjacency) (float64, error) {
	return account.Calibrate(t.Epsilon, delta, 1, t.Steps+plan.DefaultReserve(t.Steps), nil, adjacency)
}

// mayChoose reports that the config lets the teacher hand out public images.
func (r *resolved) mayChoose() bool {
	return r.spec.Teacher != nil && r.spec.Teacher.PublicImages == config.PublicIfAlike
}

func (r *resolved) teacherSpec() teacher.Spec {
	return teacher.Spec{
		Encoder: r.encoder.Hash, Classes: r.classes, Dimensions: r.encoder.Dimensions(),
		Steps: r.spec.Teacher.Steps, Nominal: r.spec.Nominal(),
	}
}

func (r *resolved) newTraining() *teacher.Training {
	m := r.mechanism(phaseTeacher)
	return teacher.NewTraining(r.teacherSpec(), float64(m.SigmaInt)*m.GridUnit())
}

func (f *taskFactory) teacherTask() *task.Teacher {
	if f.teacher == nil {
		f.teacher = &task.Teacher{
			Mechanism: f.mechanism(phaseTeacher), Data: f.data, Units: f.units, Training: f.newTraining(),
			Encoder: f.encoder, Device: f.dev, Threads: f.threads,
		}
	}
	return f.teacher
}

// tryTeacher refuses, before the ledger knows the run, an encoder that gives no numbers and
// public images that are not public.
func (r *run) tryTeacher(ctx context.Context) error {
	if r.spec.Teacher == nil {
		return nil
	}
	images, err := randomImages(r.base.Traits.Image, r.train.Classes())
	if err != nil {
		return err
	}
	if _, err := r.encoder.Table(ctx, r.dev, 1, images); err != nil {
		return fmt.Errorf("the encoder of base %s: %w", r.base.Source, err)
	}
	if !r.mayChoose() {
		return nil
	}
	if err := r.checkPublicImages(); err != nil {
		return fmt.Errorf("the public images of base %s: %w", r.base.Source, err)
	}
	return nil
}

// checkPublicImages holds those that may be handed out against the run's own, as they are stored
// and as they are scaled, and against the site's. A cluster's ledger compares them with other
// domains' when it admits the run (likenesses). The error says neither which nor how many.
func (r *run) checkPublicImages() error {
	public := func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, r.base.Public.Memory) }
	key := []byte(rand.Text())
	ours, err := dataset.Tags(key, r.train, plain{r.train})
	if err != nil {
		return err
	}
	theirs, err := public(key)
	if err != nil {
		return err
	}
	if tags.Share(ours, theirs) {
		return errors.New("they hold some of this run's private ones, and would be handed out: make the base anew of images that are public")
	}
	site, err := statedir.Dir(r.opts.State)
	if err != nil || r.opts.Replica != nil {
		return nil // there is no site of one machine here
	}
	return tags.RefusePrivate(site, public)
}

// rule holds the public images against the released class means; nil where none may be chosen.
func (r *resolved) rule(t *teacher.Teacher) *results.Rule {
	if !r.mayChoose() {
		return nil
	}
	return &results.Rule{Likeness: t.Choose(r.base.Public.Features).Likeness, Least: r.spec.Teacher.LeastLikeness}
}

// saveTeacher writes the teacher into share/, and into the recipe what the rule has decided.
func (r *run) saveTeacher(m *model, how *results.Recipe) error {
	content, err := m.teacher.Encode()
	if err != nil {
		return err
	}
	how.Teacher = &results.Teaching{Hash: fmt.Sprintf("%x", sha256.Sum256(content)), Temperature: r.spec.Teacher.Temperature, Trust: r.spec.Teacher.Trust}
	if rule := r.rule(m.teacher); rule != nil && rule.Likeness >= rule.Least {
		how.Teacher.Knowledge = r.base.Knowledge
	}
	return r.folder.WriteFile(filepath.Join("share", sampling.TeacherFile), content)
}

// loadTeacher reads what saveTeacher wrote.
func (r *run) loadTeacher(m *model) error {
	how, err := results.ParseRecipe(m.adapter.Sampling)
	if err != nil {
		return fmt.Errorf("%s %w", r.folder.Share(sampling.AdapterFile), err)
	}
	m.teaching, err = sampling.ReadTeaching(r.folder.Path("share"), how, r.base)
	return err
}

// teacherLearner hands the released sums of the phase to the training.
type teacherLearner struct {
	training *teacher.Training
	unit     float64 // of the grid
}

func (r *resolved) newTeacherLearner() *teacherLearner {
	return &teacherLearner{r.newTraining(), r.mechanism(phaseTeacher).GridUnit()}
}

// Apply implements coordinator.Learner.
func (l *teacherLearner) Apply(step uint64, noised []int32) error {
	return l.training.Update(int(step), offGrid(noised, l.unit))
}

// offGrid is a released sum in the units of the contributions.
func offGrid(noised []int32, unit float64) []float32 {
	sum := make([]float32, len(noised))
	for i, v := range noised {
		sum[i] = float32(float64(v) * unit)
	}
	return sum
}

// Parameters implements coordinator.Learner.
func (l *teacherLearner) Parameters() []byte { return l.training.State() }

// MarshalState implements coordinator.Learner.
func (l *teacherLearner) MarshalState() ([]byte, error) { return l.training.State(), nil }

// UnmarshalState implements coordinator.Learner.
func (l *teacherLearner) UnmarshalState(state []byte) error { return l.training.SetState(state) }

// Tensors implements coordinator.Tensors, in the layout of share/teacher.safetensors.
func (l *teacherLearner) Tensors() ([]checkpoint.Section, error) {
	content, err := l.training.Encode()
	return []checkpoint.Section{{Name: sampling.TeacherFile, Data: content}}, err
}
