package cpu

import (
	"slices"
	"time"

	"github.com/dploda/dploda/internal/device"
)

// profile is the time that a stream's ops have taken.
type profile struct {
	clock func() time.Duration
	times []time.Duration // by op
}

// run executes the list with a look at the clock after every step.
func (p *profile) run(s *stream) {
	last := p.clock()
	for i, f := range s.executable.steps {
		f(s)
		now := p.clock()
		p.times[s.executable.ops[i]] += now - last
		last = now
	}
}

// Profile implements [device.Profiler].
func (s *stream) Profile(clock func() time.Duration) {
	s.profile = &profile{clock, make([]time.Duration, len(s.executable.list.Ops))}
}

// OpTimes implements [device.Profiler].
func (s *stream) OpTimes() []time.Duration {
	if s.profile == nil {
		return nil
	}
	return slices.Clone(s.profile.times)
}

// algorithm is how an op is computed, with the operations of its products for one example.
type algorithm struct {
	name  string
	flops int64
}

// The names of [kernel.Tiling], of a large [kernel.BlockedLinear], and of what a joinedLayer does in passing.
const (
	tiledName    = "winograd F(6x6,3x3)"
	strassenName = "strassen, two levels"
	joinedName   = "joined with another"
)

// Algorithm implements [device.Arithmetic].
func (e *executable) Algorithm(position int) (string, int64) {
	if a, ok := e.executed[position]; ok {
		return a.name, a.flops
	}
	name := device.Direct
	if e.pairs.flops[position] > 0 {
		name = e.pairs.algorithm()
	}
	return name, e.list.OpFLOPs(e.list.Ops[position])
}
