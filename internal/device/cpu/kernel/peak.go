package kernel

// A PeakLoop runs independent multiply-adds in registers: what no kernel of the
// level in use can exceed.
type PeakLoop struct {
	FLOPs int // of an iteration
	Run   func(iterations int)
}

// portablePeak is the peak loop of portable Go, whose multiply-add is a
// function of several instructions.
func portablePeak(iterations int) {
	var sums [4][Lanes]float32
	var x, y [Lanes]float32
	for range iterations {
		for i := range sums {
			fmaLanes(&sums[i], &x, &y)
		}
	}
}

// peakArgs are the arguments of the benchmarks' loops.
type peakArgs struct{ iterations int }

// PeakLoops returns loops of the level in use, which differ in how many sums
// they keep: the peak is that of the fastest.
func PeakLoops() (loops []PeakLoop) {
	if active == portable {
		return []PeakLoop{{FLOPs: 2 * 4 * Lanes, Run: portablePeak}}
	}
	for registers, loop := range assembly().peak {
		if loop != 0 { // an iteration adds twice to each
			loops = append(loops, PeakLoop{FLOPs: 2 * 2 * registers * vectorLanes(), Run: func(iterations int) { loop.run(&peakArgs{iterations}) }})
		}
	}
	return loops
}
