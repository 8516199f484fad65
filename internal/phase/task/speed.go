package task

import (
	"time"

	"golang.org/x/sync/errgroup"
)

// pace is a moving average of the seconds that a thread's Stream.Run takes. A Run computes all lanes, used or not, so
// its time depends on the device and its load, and reveals nothing about the number of examples.
type pace float64

// smoothing is the weight of the newest Run in pace, which thus remembers about ten Runs.
const smoothing = 0.2

func (p *pace) add(d time.Duration) {
	if *p == 0 {
		*p = pace(d.Seconds())
		return
	}
	*p += pace(smoothing * (pace(d.Seconds()) - *p)) // the conversion prevents a fused multiply-add, which .ci/run forbids in this package
}

// Measure runs every thread on empty lanes, once to warm up and once by the
// clock. It must be called after Prepare and before the first step, if at all.
func (g *Gradient) Measure() error {
	var eg errgroup.Group
	g.lendThreads()
	for _, t := range g.threads {
		eg.Go(func() error {
			for range 2 {
				t.pace = 0
				if err := t.run(); err != nil {
					return err
				}
			}
			t.stream.ZeroGradient()
			return nil
		})
	}
	return eg.Wait()
}

// Speed implements worker.Measurer.
func (g *Gradient) Speed() float64 {
	total := 0.0
	for _, t := range g.threads {
		if t.pace == 0 {
			return 0 // before Measure
		}
		total += float64(g.MicroBatch) / (float64(g.Copies) * float64(t.pace))
	}
	return total
}

// run is one Run, timed.
func (t *gradientThread) run() error {
	begin := time.Now()
	err := t.stream.Run()
	t.pace.add(time.Since(begin))
	return err
}
