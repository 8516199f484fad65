package natsfleet

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/wire"
)

// hearShard takes a chunk of a finished segment.
func (f *Fleet) hearShard(msg *nats.Msg) {
	defer clear(msg.Data)
	name, _, ok := f.subjects.Sender(msg.Subject)
	if !ok {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.step == nil || f.step.segments == nil {
		return
	}
	rank := slices.Index(f.step.ring, name)
	if rank < 0 {
		return
	}
	chunk, ok := f.step.segments[rank].Open(msg.Data)
	if !ok {
		return // as good as lost: the deadline finds it
	}
	if header, payload, err := wire.OpenChunk(chunk); err == nil {
		f.collect(rank, header, payload)
	}
}

// collect adds a chunk to the sum of the step under way, unless it belongs to another.
func (f *Fleet) collect(rank int, header wire.Chunk, payload []byte) {
	if !f.step.sum.Step(rank, header, payload) {
		return
	}
	f.step.begun, f.step.progress = true, time.Now()
	if f.step.sum.Done() {
		f.events.put(fleet.Sum{Generation: f.step.generation, Values: f.step.sum.Take()})
		f.step.wipe()
		f.step = nil
	}
}

// watchStep ends a generation that does not come to an end by itself. Its first
// number needs the whole computation of every rank, which may take any time while it
// advances; from then on the ring is under way and only the network can take time.
func (f *Fleet) watchStep(now time.Time) {
	if f.step == nil {
		return
	}
	limit, what := f.o.StepTimeout, "nothing of its sum"
	switch {
	case f.step.shares != nil:
		limit, what = f.o.StallTimeout, "no fresh key"
	case f.step.begun:
		limit, what = f.o.StallTimeout, "no more of its sum"
	case slices.ContainsFunc(f.step.ring, func(name string) bool { return now.Sub(f.members[name].busy) <= f.o.StallTimeout }):
		return
	}
	if now.Sub(f.step.progress) <= limit {
		return
	}
	s := f.step
	for rank, name := range s.ring {
		missing := s.filled > 0 || s.sum.Missing(rank) // most ranks of such a ring owe no segment, and any may hold it up
		if s.shares != nil {
			missing = len(f.members[name].prekeys) == 0
		}
		if missing {
			f.fail(name, fmt.Sprintf("%s arrived within %v", what, limit))
		}
	}
	f.abandon()
}
