package cuda

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
)

// A micro-batch whose activations do not fit the GPU's memory runs in several passes through a
// smaller arena. Inputs, outputs and gradients stay whole, and sums keep their order, so the
// number of passes changes no bit.

// memoryShare: a stream's arena takes at most a third of the free memory, which leaves room for
// a worker's second stream and for other op lists.
const memoryShare = 3

// plans are the ways to run a micro-batch of so many lanes, the fewest passes first.
func (d *gpu) plans(l *device.OpList, batch int) ([]*compiler, error) {
	var plans []*compiler
	var refusal error
	l = withFlashAttention(l)
	formats := d.formats(l)
	fused, multipliedOnly := d.fuse(l, formats), onlyMultiplied(l)
	for pass := batch; pass > 0; pass-- {
		if batch%pass != 0 {
			continue
		}
		c := &compiler{gpu: d, list: fused, batch: batch, pass: pass, store: newWeightStore(l.Params())}
		c.place(formats)
		if refusal = c.checkSizes(); refusal != nil {
			continue
		}
		if err := c.compile(); err != nil {
			return nil, err
		}
		if c.store.placeFrozen(multipliedOnly); !c.splitsSum {
			plans = append(plans, c)
		}
	}
	switch {
	case plans != nil:
		return plans, nil
	case refusal != nil:
		return nil, refusal
	}
	return nil, fmt.Errorf("cuda: a micro-batch of %d examples is too large for this network's sums; add the option batch=%d to --device", batch, batch/2)
}

// bytes is what a plan needs beside a stream's inputs, outputs and gradients.
func (c *compiler) bytes() int64 { return c.arena + c.scratch }

// choosePlan returns the plan of the fewest passes that keeps to its share of the free memory, and leaves a spare part
// of all memory; or else the smallest.
func (e *executable) choosePlan() *compiler {
	fits := func(c *compiler, free int64) bool {
		free -= int64(e.mostStreams) * e.resident()
		return memoryShare*c.bytes() <= free && c.bytes() <= free-e.spare()
	}
	free := e.Free()
	if !fits(e.plans[0], free) {
		free = e.reclaimed()
	}
	for _, c := range e.plans {
		if fits(c, free) {
			return c
		}
	}
	return smallest(e.plans)
}

// resident is the bytes of a stream's inputs, outputs, gradients and sum.
func (e *executable) resident() int64 { return residentBytes(e.list, e.Lanes()) }

func smallest(plans []*compiler) *compiler {
	least := plans[0]
	for _, c := range plans {
		if c.bytes() < least.bytes() {
			least = c
		}
	}
	return least
}

// lastPass reports whether the kernels being launched are those of the last lanes.
func (s *stream) lastPass() bool { return s.first+s.plan.pass == s.plan.batch }
