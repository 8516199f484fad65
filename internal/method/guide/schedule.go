package guide

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
)

// A schedule trains a guide's models one after the other, in the steps of one mechanism. It implements phase.Estimator.
type schedule struct {
	settings
	phase.Fields
	mechanism   plan.Mechanism
	trainings   []*training
	coordinator *phase.Coordinator // nil on a worker
}

// divideSteps returns the steps of each kind of statistics, in proportion to its share. The first gets what rounding
// leaves.
func (p *guide) divideSteps(steps int) []int {
	kinds, total := p.settings.kinds(), 0
	for _, k := range kinds {
		total += k.About().Share
	}
	parts := []int{steps}
	for _, k := range kinds[1:] {
		own := steps * k.About().Share / total
		parts = append(parts, own)
		parts[0] -= own
	}
	return parts
}

// plan returns the trainings of a mechanism, without their priors. The pilot denoises the pooled mean again, so the centre needs few steps.
func (p *guide) plan(m plan.Mechanism) (trainings []*training) {
	steps := p.divideSteps(m.Steps)
	for i, model := range newRelease(p.settings).models {
		part := m
		part.Steps = steps[i]
		trainings = append(trainings, p.newTraining(model, part, p.selection(model, m), max(part.Steps/6, min(part.Steps/3, minCentreSteps))))
	}
	return trainings
}

// newSchedule returns a schedule whose trainings have their priors. If a prior fails, it returns the error and still a
// schedule.
func (p *guide) newSchedule(m plan.Mechanism, trainings []*training) (*schedule, error) {
	s, priors := &schedule{settings: p.settings, mechanism: m, trainings: trainings}, phase.Fields{}
	for _, t := range s.trainings {
		linalg.Fill(t.gains, 1)
		s.Fields = slices.Concat(s.Fields, t.state, fieldsOf(t.tensors))
		priors = slices.Concat(priors, fieldsOf(t.Constant), fieldsOf(t.Fitted), phase.Fields{&t.totals.Radius, t.centre, t.deviations})
	}
	p.priorOnce.Do(func() {
		for _, t := range s.trainings {
			radius, err := t.kind.Prior(p.run.Encoder, t.centre, t.deviations)
			t.totals.Radius, p.priorErr = radius, errors.Join(p.priorErr, err)
		}
		p.priors = priors.State()
	})
	return s, errors.Join(p.priorErr, priors.SetState(p.priors))
}

func (s *schedule) learner(c *phase.Coordinator) *phase.Fit {
	s.coordinator = c
	return &phase.Fit{Estimator: s, Broadcast: s.broadcast, Mechanism: s.mechanism, File: File, Describe: func(recipe *sampler.Recipe, hash string) {
		recipe.AddFile(File, hash)
	}}
}

// current returns the index of the training under way, or of the last one when all are done.
func (s *schedule) current() int {
	if i := slices.IndexFunc(s.trainings, func(t *training) bool { return !t.done() }); i >= 0 {
		return i
	}
	return len(s.trainings) - 1
}

// broadcast returns the state that workers need: the step counts of the finished trainings, and the current training's
// broadcast.
func (s *schedule) broadcast() (fields phase.Fields) {
	for _, t := range s.trainings[:s.current()] {
		fields = append(fields, &t.step)
	}
	return append(fields, s.trainings[s.current()].broadcast()...)
}

// receive loads a broadcast and returns the current training. It reads the step counts first, since they determine the
// layout of the rest.
func (s *schedule) receive(state []byte) (*training, error) {
	steps := state
	for _, t := range s.trainings {
		n, err := binary.Decode(steps, binary.LittleEndian, &t.step)
		if err != nil {
			return nil, err
		}
		if steps = steps[n:]; !t.done() {
			break
		}
	}
	return s.trainings[s.current()], s.broadcast().SetState(state)
}

// Update implements phase.Estimator.
func (s *schedule) Update(step int, sum []float32) error {
	next := 0
	for _, t := range s.trainings {
		next += int(t.step)
	}
	if err := phase.CheckStep(s.mechanism, next, step, sum); err != nil {
		return err
	}
	t := s.trainings[s.current()]
	if t.step == 0 {
		if err := t.effects.SetDesign(s.coordinator); err != nil {
			return err
		}
	}
	t.update(sum)
	return nil
}

// Encode implements phase.Estimator.
func (s *schedule) Encode() ([]byte, error) {
	r := s.release((*training).hasMeans)
	return Container.Encode(r.settings, r.tensors())
}

// release returns the textures' model and the models whose training is useful, with steering settings for their noise.
// It shares their memory.
func (s *schedule) release(useful func(*training) bool) *release {
	first := s.trainings[0]
	r, skill := &release{s.settings, []*model{first.model}}, float32(-math.MaxFloat32)
	r.Blocks, r.Steering = nil, textures.SteeringFor(linalg.Dot(first.shares, first.noise))
	for i, t := range s.trainings[1:] {
		if useful(t) {
			r.Blocks, r.models, skill = append(r.Blocks, s.Blocks[i]), append(r.models, t.model), max(skill, t.skill())
		}
	}
	if len(r.Blocks) > 0 {
		r.weighKinds(first.skill(), skill)
	}
	return r
}

// Finish implements phase.Finisher. Without means of the textures there is nothing to steer toward.
func (s *schedule) Finish() (usable bool) {
	t := s.trainings[0]
	usable = int(t.step) > t.ends[deviationStage]
	if usable && t.stage() == meanStage {
		t.setMeans(t.Structure())
	}
	return usable
}
