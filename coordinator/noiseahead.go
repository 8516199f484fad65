package coordinator

import (
	"runtime"
	"sync"

	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/dp/plan"
)

// noiseAhead draws a step's noise before the step has a Plan, while the previous step waits for the disks. That is
// safe because the noise depends on nothing in a Plan, and a Source can be used only once, whenever it was made.
type noiseAhead struct {
	source    *noise.Source // nil if none is being drawn
	mechanism plan.Mechanism
	step      uint64
	drawing   sync.WaitGroup
}

// begin starts to draw the noise of a step.
func (n *noiseAhead) begin(secrets *secrets, m plan.Mechanism, step uint64, goroutines int) {
	n.wipe()
	source := secrets.source(m, step)
	n.source, n.mechanism, n.step = source, m, step
	n.drawing.Go(func() { source.Prepare(goroutines) })
}

// take hands over the noise of a step, which is drawn or being drawn.
func (n *noiseAhead) take(secrets *secrets, m plan.Mechanism, step uint64) *noise.Source {
	if n.source == nil || n.mechanism != m || n.step != step {
		n.begin(secrets, m, step, runtime.GOMAXPROCS(0))
	}
	source := n.source
	n.source = nil
	return source
}

func (n *noiseAhead) wipe() {
	if n.source != nil {
		n.source.Wipe()
	}
	n.source = nil
}

// stop wipes the noise that nobody took, and waits until none is being drawn.
func (n *noiseAhead) stop() {
	n.wipe()
	n.drawing.Wait()
}
