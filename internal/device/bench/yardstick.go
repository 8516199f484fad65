package bench

import (
	"time"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// A yardstick is what one thread can do, measured next to a row.
type yardstick struct {
	threads int     // that were measured at once, all but the clock their sum
	lanes   int     // of a register
	clock   float64 // cycles per second; 0 if it cannot be measured
	flops   float64 // multiply-adds in registers, two operations each, per second
	copied  float64 // bytes read and written by the fastest copy, per second; 0 if not measured
	passed  float64 // the same of the fastest pass over memory, of any mix of reads and writes
}

// yardstickTime is what one loop of a yardstick is measured for.
const yardstickTime = 2 * time.Millisecond

// registerPeak measures the peak loops, each a few times and with the clock after
// it, and keeps the fastest of each.
func registerPeak() yardstick {
	y := yardstick{threads: 1, lanes: kernel.RegisterLanes()}
	for range 4 {
		for _, loop := range kernel.PeakLoops() {
			y.flops = max(y.flops, float64(loop.FLOPs)*rate(loop.Run))
			y.clock = max(y.clock, clockRate())
		}
	}
	return y
}

// theory is what flops can be at this clock, 0 if the clock is not known. It follows from the
// fastest clock and the fastest multiply-adds: of one disturbed measurement, in which the clock
// seemed low, it would count one multiply-add too many in a cycle.
func (y yardstick) theory() float64 {
	n := float64(y.threads)
	return n * theoreticalPeak(y.clock, y.lanes, y.flops/n)
}

// clockRate is the cycles per second by chains of additions, 0 where there are
// none. Intel's processors lower their clock while they multiply and add in wide
// registers, by a quarter on some, and for half a millisecond after: the chains are
// shorter than that.
func clockRate() (best float64) {
	const (
		cycles     = 64 // of an iteration
		iterations = 3000
		chains     = 4
	)
	if !kernel.Chain(1) {
		return 0
	}
	for range chains {
		t := elapsed(1, func() { kernel.Chain(iterations) })
		best = max(best, cycles*iterations/t.Seconds())
	}
	return best
}

// rate is the iterations per second of a loop.
func rate(loop func(iterations int)) float64 {
	for n := 1024; ; n *= 2 {
		if t := elapsed(1, func() { loop(n) }); t >= yardstickTime {
			return float64(n) / t.Seconds()
		}
	}
}

// unitSlack is how far above a number of units the measured rate may lie by
// the clock's changes alone.
const unitSlack = 1.03

// theoreticalPeak is clock x lanes x 2 x units, where units are how many
// multiply-adds the processor begins in a cycle: the next of 1/2, 1, 2 and, for
// registers of 4 lanes, 3 and 4 that is not below what was measured. No processor has
// more: what lies above tells of a clock that rose after it was measured.
func theoreticalPeak(clock float64, lanes int, measured float64) float64 {
	one := clock * float64(lanes) * 2
	if one == 0 {
		return 0
	}
	units := []float64{0.5, 1, 2, 3, 4}
	if lanes > 4 {
		units = units[:3]
	}
	for _, n := range units {
		if measured <= one*n*unitSlack {
			return one * n
		}
	}
	return one * units[len(units)-1]
}

// copyFloats is the size of each of the two buffers of the memory yardstick:
// far larger than any cache.
const copyFloats = 64 << 20

// A copier measures loops on two large buffers of its own.
type copier struct{ dst, src []float32 }

func newCopier() *copier {
	c := &copier{lanesOf(copyFloats, 0), lanesOf(copyFloats, 0)} // written: fresh pages share one page of zeros
	return c
}

// peak is what memory gives to copies, of which the fastest is another one on each
// processor, and to all that passes over it. A row that reads more than it writes, or
// writes where it has read, may be faster than a copy, but not than every pass.
func (c *copier) peak() yardstick {
	y := yardstick{threads: 1, lanes: kernel.RegisterLanes()}
	e := kernel.Extent{C: 1, H: 1, W: copyFloats / kernel.Lanes}
	half := kernel.Extent{C: 1, H: 1, W: e.W / 2}
	view := func(v []float32) kernel.View { return kernel.View{Data: v, Chan: copyFloats, Row: copyFloats} }
	dst, src := view(c.dst), view(c.src)
	norms := make([]float64, kernel.Lanes)
	for range 3 {
		for _, run := range []func(){
			func() { copy(c.dst, c.src) },
			func() { kernel.Copy(e, dst, src) }, // past the caches
			func() { kernel.Scale(e, dst, 1, src) },
		} {
			y.copied = max(y.copied, 2*4*copyFloats/elapsed(1, run).Seconds())
		}
		for _, pass := range []struct {
			buffers float64
			run     func()
		}{
			{1, func() { kernel.SquaredNorms(norms, c.src) }},
			{1.5, func() { kernel.Add(half, dst, src, view(c.src[copyFloats/2:])) }},
			{2, func() { kernel.Scale(e, dst, 0.5, dst) }},
			{3, func() { kernel.AddScaled(c.dst, 0.5, c.src) }},
		} {
			y.passed = max(y.passed, y.copied, pass.buffers*4*copyFloats/elapsed(1, pass.run).Seconds())
		}
	}
	return y
}

// faster keeps the faster of two measurements of each yardstick.
func (y yardstick) faster(z yardstick) yardstick {
	return yardstick{max(y.threads, z.threads), max(y.lanes, z.lanes), max(y.clock, z.clock), max(y.flops, z.flops), max(y.copied, z.copied), max(y.passed, z.passed)}
}

// plus adds what two threads do at once; the clock is the slower one's.
func (y yardstick) plus(z yardstick) yardstick {
	return yardstick{y.threads + z.threads, y.lanes, min(y.clock, z.clock), y.flops + z.flops, y.copied + z.copied, y.passed + z.passed}
}

// registerPeaks is what n threads do at once in registers.
func registerPeaks(n int) yardstick {
	each := make([]yardstick, n)
	onThreads(n, func(i int) { each[i] = registerPeak() })
	return sum(each)
}

func sum(each []yardstick) yardstick {
	total := each[0]
	for _, y := range each[1:] {
		total = total.plus(y)
	}
	return total
}
