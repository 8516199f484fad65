package worker

import (
	"cmp"
	"math"
)

// A Measurer is a Task that knows how fast this worker computes its steps.
type Measurer interface {
	// Speed is in examples a second through whole padded micro-batches: what the
	// device and its load make of it, whatever number of examples a step had. 0
	// means that it is not known.
	Speed() float64
}

// A Divider is a Task that sizes its micro-batches by how many workers share a step. That number is
// public, whereas the size of a share is not.
type Divider interface {
	// Divide is called before Accumulate.
	Divide(workers int)
}

// announcedChange is by which factor a speed must have changed to be announced
// again, so that shares do not follow every breath of the machine.
const announcedChange = 1.2

// measured is the speed of the phase's task, or 0.
func (r *receiver) measured(phase string) float64 {
	if m, ok := r.tasks[phase].(Measurer); ok {
		return coarse(m.Speed())
	}
	return 0
}

// initialSpeed returns the speed of the tasks that know theirs before any step; they do not differ much.
func (s *session) initialSpeed() float64 {
	if s.o.Homogeneous {
		return s.o.Speed
	}
	speed := 0.0
	for phase := range s.tasks {
		speed = max(speed, s.measured(phase))
	}
	return cmp.Or(speed, s.o.Speed)
}

// news is the speed to announce after a release of the phase, 0 if there is
// nothing new.
func (s *session) news(phase string) float64 {
	now := s.measured(phase)
	if s.o.Homogeneous {
		now = cmp.Or(now, s.o.Speed)
	}
	if now == 0 || now < s.announced*announcedChange && now > s.announced/announcedChange {
		return 0
	}
	s.announced = now
	return now
}

// coarse keeps two significant digits: an announcement is no clock by which to
// tell one step from another.
func coarse(speed float64) float64 {
	if !(speed > 0) || math.IsInf(speed, 0) {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(speed))-1)
	return math.Round(speed/unit) * unit
}
