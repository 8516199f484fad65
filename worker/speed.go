package worker

import (
	"cmp"
	"math"
)

// A Measurer is a Task that knows how fast this worker computes its steps.
type Measurer interface {
	// Speed is in examples per second, measured over whole micro-batches including their padding. It thus depends
	// on the device and its load, and not on the private number of examples in a step. 0 means that it is not
	// known.
	Speed() float64
}

// A Divider is a Task that sizes its micro-batches by the number of workers in a step. That number is public,
// whereas the number of examples in an assignment is not.
type Divider interface {
	// Divide is called before Accumulate.
	Divide(workers int)
}

// announcedChange is the factor by which a speed must have changed to be announced again, so that the division of
// work does not follow every small fluctuation.
const announcedChange = 1.2

// measured is the speed of the phase's task, or 0.
func (r *receiver) measured(phase string) float64 {
	if m, ok := r.tasks[phase].(Measurer); ok {
		return coarse(m.Speed())
	}
	return 0
}

// initialSpeed returns the speed to announce before the first step: the highest that any task knows already, or
// else Options.Speed. Any task will do, since their speeds differ little.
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

// coarse rounds a speed to two significant digits, so that announcements are too rough to reveal the timing of a
// single step.
func coarse(speed float64) float64 {
	if !(speed > 0) || math.IsInf(speed, 0) {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(speed))-1)
	return math.Round(speed/unit) * unit
}
