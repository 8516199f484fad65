package cuda

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// What has room in a GPU's memory. Where it is short, a list first gets more passes, then fewer lanes, and last
// one stream in place of two. None of these changes an example's bits.

// Free implements [device.Bounded]. A GPU that does not answer has nothing, and its next call tells why.
func (d *gpu) Free() (free int64) {
	_ = d.do(func() (err error) {
		free, _, err = d.driver.MemoryInfo()
		return err
	})
	return free
}

// reclaimed is Free without what dropped owners hold, which takes two collections.
func (d *gpu) reclaimed() int64 {
	reclaim()
	return d.Free()
}

// spare is what is not taken merely for speed: it is left for the driver's graphs, and for op lists that come later.
func (d *gpu) spare() int64 { return min(d.about.Memory/4, 2<<30) }

// residentBytes is what a stream of so many lanes holds beside its arena: inputs, outputs, gradients and their sum.
func residentBytes(l *device.OpList, lanes int) int64 {
	numbers := 0
	for _, v := range slices.Concat(l.Inputs, l.Outputs) {
		numbers += lanes * l.Shapes[v.Value].Len()
	}
	switch l.Mode {
	case device.PerExample:
		numbers += (lanes + 1) * l.Trainable()
	case device.Summed:
		numbers += 2 * l.Trainable()
	}
	return 4 * int64(numbers)
}

// sharedBytes is what all streams of a plan share: the weights, the buffer that they come through, and the gradient's order.
func (c *compiler) sharedBytes() int64 {
	return c.store.size + 4*int64(c.store.largestUpload()+c.list.Trainable())
}

// mostPasses of a micro-batch are enough to hide its fixed costs. More lanes would only take memory, also for the graph.
const mostPasses = 8

// Room implements [device.Bounded].
func (d *gpu) Room(l *device.OpList) (lanes int, least int64) {
	plans, err := d.plans(l, 1)
	if err != nil { // Compile will tell
		return d.batch, 0
	}
	one := plans[0]
	fits := func(lanes int, free int64) bool {
		return one.sharedBytes()+mostStreams*(int64(max(1, lanes/mostPasses))*one.bytes()+residentBytes(l, lanes)) <= free-d.spare()
	}
	lanes, free := d.batch, d.Free()
	if !fits(lanes, free) {
		free = d.reclaimed()
	}
	for lanes > fewestLanes && !fits(lanes, free) {
		lanes = d.Fit(lanes / 2).Lanes()
	}
	return lanes, one.leastBytes(l)
}

// leastBytes is what a plan of one lane a pass takes with one stream of the fewest lanes.
func (c *compiler) leastBytes(l *device.OpList) int64 {
	return c.sharedBytes() + c.bytes() + residentBytes(l, fewestLanes)
}

// LeastMemory is the second result of Room, for a GPU that this machine need not have.
func LeastMemory(l *device.OpList, p Precision) (int64, error) {
	plans, err := (&gpu{Options: Options{Precision: p}}).plans(l, 1)
	if err != nil {
		return 0, err
	}
	return plans[0].leastBytes(l), nil
}

// streamsWithRoom returns how many streams of a list fit the free memory, or an error that says what would.
func (d *gpu) streamsWithRoom(l *device.OpList, plans []*compiler) (int, error) {
	c := smallest(plans)
	needs := func(streams, lanes int) int64 {
		return c.sharedBytes() + int64(streams)*(c.bytes()+residentBytes(l, lanes))
	}
	fitAll := func(free int64) bool { return needs(mostStreams, d.batch) <= free-d.spare() }
	if fitAll(d.Free()) {
		return mostStreams, nil
	}
	free := d.reclaimed()
	switch {
	case fitAll(free):
		return mostStreams, nil
	case needs(1, d.batch) <= free:
		return 1, nil
	}
	if err := d.do(func() error { _, _, err := d.driver.MemoryInfo(); return err }); err != nil { // it is lost, not full
		return 0, err
	}
	remedy := "end other programs on it, or choose another with --device"
	for lanes := 1; lanes < d.batch && needs(1, lanes) <= free; lanes *= 2 {
		remedy = fmt.Sprintf("add the option batch=%d to --device", lanes)
	}
	return 0, fmt.Errorf("%w on GPU %d: this network needs %.1f GB, and %.1f are free; %s", device.ErrNoRoom, d.GPU, float64(needs(1, d.batch))/1e9, float64(free)/1e9, remedy)
}
