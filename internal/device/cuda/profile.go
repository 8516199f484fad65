package cuda

import (
	"slices"
	"time"

	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// profile is the time that a stream's ops have taken on the GPU.
type profile struct {
	events []driver.Event // of every pass: before the first op and after each
	times  []time.Duration
}

// Profile implements [device.Profiler]. Events between the ops are a part of the graph, so that kernels run as they
// do without them.
func (s *stream) Profile() {
	p := &profile{times: make([]time.Duration, len(s.executable.list.Ops))}
	err := s.executable.do(func() error {
		for range (len(p.times) + 1) * s.plan.batch / s.plan.pass {
			e, err := s.driver().NewEvent()
			if err != nil {
				return err
			}
			p.events = append(p.events, e)
		}
		return nil
	})
	if err == nil {
		err = s.capture(func(event int) { s.check(s.driver().RecordInGraph(p.events[event], s.cuda)) })
	}
	s.check(err) // the next Run returns it
	s.profile = p
}

// add reads the events after a run.
func (p *profile) add(s *stream) error {
	return s.executable.do(func() error {
		for events := range slices.Chunk(p.events, len(p.times)+1) {
			for i := range p.times {
				seconds, err := s.driver().Elapsed(events[i], events[i+1])
				if err != nil {
					return err
				}
				if at := origin(s.plan.list, i); at >= 0 {
					p.times[at] += time.Duration(seconds * float64(time.Second))
				}
			}
		}
		return nil
	})
}

// OpTimes implements [device.Profiler]. An op that was fused into another has no time.
func (s *stream) OpTimes() []time.Duration {
	if s.profile == nil {
		return nil
	}
	return slices.Clone(s.profile.times)
}
