package guide

import (
	"encoding/binary"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// A schedule trains a guide's models one after the other, in the steps of one mechanism. It implements phase.Estimator.
type schedule struct {
	settings
	phase.Fields
	mechanism plan.Mechanism
	trainings []*training
}

// encoderSteps are those of so many that go to an encoder's statistics. They are fewer than the texture's, and need less of ε.
func encoderSteps(steps int) int { return steps / 3 }

// divide returns each model's part of a mechanism.
func (p *guide) divide(m plan.Mechanism) []plan.Mechanism {
	if p.settings.Encoder == nil {
		return []plan.Mechanism{m}
	}
	first, second := m, m
	second.Steps = encoderSteps(m.Steps)
	if p.encoderOnly {
		second.Steps = m.Steps
	}
	first.Steps -= second.Steps
	return []plan.Mechanism{first, second}
}

func (p *guide) newSchedule(m plan.Mechanism) (*schedule, error) {
	s, parts := &schedule{settings: p.settings, mechanism: m}, p.divide(m)
	for i, model := range newRelease(p.settings).models {
		t, err := p.newTraining(model, parts[i])
		if err != nil {
			return nil, err
		}
		s.trainings, s.Fields = append(s.trainings, t), append(s.Fields, t.fields()...)
	}
	return s, nil
}

// current is the index of the training under way, or of the last.
func (s *schedule) current() int {
	if i := slices.IndexFunc(s.trainings, func(t *training) bool { return !t.done() }); i >= 0 {
		return i
	}
	return len(s.trainings) - 1
}

// broadcast has the steps of the trainings that are done, and what the workers need of the current one.
func (s *schedule) broadcast() (fields phase.Fields) {
	for _, t := range s.trainings[:s.current()] {
		fields = append(fields, &t.step)
	}
	return append(fields, s.trainings[s.current()].broadcast()...)
}

// receive takes a broadcast, whose steps decide what follows them, and returns the current training.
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
	s.trainings[s.current()].update(sum)
	return nil
}

// Encode implements phase.Estimator. It leaves out an encoder that has learnt nothing.
func (s *schedule) Encode() ([]byte, error) {
	first, last := s.trainings[0], s.trainings[len(s.trainings)-1]
	r := &release{s.settings, []*model{first.model}}
	r.Steering = steeringFor(linalg.Dot(first.shares, first.noise))
	if r.format3 {
		r.Steering = r.Steering.inFormat3()
	}
	if r.Encoder != nil && last.informative() {
		r.models, r.Steering.Enlarge = append(r.models, last.model), warmupFor(first.skill(), last.skill())
	} else {
		r.Encoder = nil
	}
	return r.encode()
}

// Finish implements phase.Finisher. Without means of the textures there is nothing to steer toward.
func (s *schedule) Finish() (usable bool) {
	t := s.trainings[0]
	usable = int(t.step) > t.ends[deviationStage]
	if usable && t.stage() == meanStage {
		t.setMeans(t.estimator())
	}
	return usable
}
