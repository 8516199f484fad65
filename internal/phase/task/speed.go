package task

import (
	"time"

	"golang.org/x/sync/errgroup"
)

// pace is how many seconds a thread's Runs took of late. A Run computes all
// lanes, used or not, so that its time tells of the device and its load and not
// of how many examples there were.
type pace float64

// smoothing is the weight of the newest Run: some ten Runs forget the past.
const smoothing = 0.2

func (p *pace) add(d time.Duration) {
	if *p == 0 {
		*p = pace(d.Seconds())
		return
	}
	*p += pace(smoothing * (pace(d.Seconds()) - *p)) // nothing fuses in this package, see .ci/run
}

// Measure runs every thread on empty lanes, once to warm up and once by the
// clock. It must be called after Prepare and before the first step, if at all.
func (g *Gradient) Measure() error {
	var eg errgroup.Group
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
