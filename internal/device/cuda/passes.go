package cuda

import (
	"fmt"
	"slices"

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
	formats := d.formats(l)
	fused := d.fuse(l, formats)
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
		if !c.splitsSum {
			plans = append(plans, c)
		}
	}
	switch {
	case plans != nil:
		return plans, nil
	case refusal != nil:
		return nil, refusal
	}
	return nil, fmt.Errorf("cuda: a micro-batch of %d examples is too large for this network's sums; take a smaller one, as in --device cuda:%d,batch=%d", batch, d.GPU, batch/2)
}

// bytes is what a plan needs beside a stream's inputs, outputs and gradients.
func (c *compiler) bytes() int64 { return c.arena + c.scratch }

// LeastMemory is what a worker needs of a GPU for a list with per-example gradients, in bytes: the weights, and both streams
// in the most passes. It needs no GPU.
func LeastMemory(l *device.OpList, o Options) (int64, error) {
	plans, err := (&gpu{Options: o, batch: o.Lanes}).plans(l, o.Lanes)
	if err != nil {
		return 0, err
	}
	numbers := l.Trainable() // of a lane
	for _, v := range slices.Concat(l.Inputs, l.Outputs) {
		numbers += l.Shapes[v.Value].Len()
	}
	c := smallest(plans)
	return c.store.size + mostStreams*(c.bytes()+4*int64(numbers)*int64(o.Lanes)), nil
}

// resident is the bytes of a stream's inputs, outputs and gradients.
func (e *executable) resident() int64 { return int64(e.incoming+e.outgoing) + 4*e.gradientSize() }

// choosePlan returns the plan of the fewest passes that keeps to its share of the free memory,
// or else the smallest.
func (e *executable) choosePlan() (*compiler, error) {
	free, err := e.freeMemory()
	if err != nil {
		return nil, err
	}
	fits := func(c *compiler) bool { return memoryShare*c.bytes() <= free-e.resident() }
	if !fits(e.plans[0]) {
		reclaim()
		if free, err = e.freeMemory(); err != nil {
			return nil, err
		}
	}
	for _, c := range e.plans {
		if fits(c) {
			return c, nil
		}
	}
	return smallest(e.plans), nil
}

func smallest(plans []*compiler) *compiler {
	least := plans[0]
	for _, c := range plans {
		if c.bytes() < least.bytes() {
			least = c
		}
	}
	return least
}

func (d *gpu) freeMemory() (free int64, err error) {
	err = d.do(func() (err error) {
		free, _, err = d.driver.MemoryInfo()
		return err
	})
	return free, err
}

// fitting adds to a stream's failed allocation what smaller micro-batch has room.
func (e *executable) fitting(err error, s *stream) error {
	free, asked := e.freeMemory()
	if asked != nil {
		return err
	}
	free += e.streams.Load() + s.taken
	for batch := e.Lanes() / 2; batch > 0; batch /= 2 {
		plans, refused := e.gpu.plans(e.list, batch)
		if refused == nil && memoryShare*(smallest(plans).bytes()+e.resident()*int64(batch)/int64(e.Lanes())) <= free {
			return fmt.Errorf("%w: micro-batches of %d examples have no room in %.1f GiB; take --device cuda:%d,batch=%d", err, e.Lanes(), gib(free), e.GPU, batch)
		}
	}
	return fmt.Errorf("%w: %.1f GiB are too little for this network", err, gib(free))
}

func gib(bytes int64) float64 { return float64(bytes) / (1 << 30) }

// lastPass reports whether the kernels being launched are those of the last lanes.
func (s *stream) lastPass() bool { return s.first+s.plan.pass == s.plan.batch }
