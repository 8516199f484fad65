package core

import (
	"fmt"
	"maps"
)

// A worker that lives and cannot compute its share rests for some steps: its device
// may be broken, its disk gone, a neighbour out of its reach. The others carry the
// run on, and it is tried again at intervals, for what ails it may pass.

// longestRest is in steps. The first rest is the step that the worker failed in;
// each that follows without a success in between is twice as long.
const longestRest = 64

// rest is a worker's last one.
type rest struct {
	steps int
	until int // the first of the phase's Plans in which it takes part again
}

// sendToRest returns for how many steps, this one among them, the worker takes no
// part. It is 0 where the others would be too few.
func (c *Core) sendToRest(worker string) (steps int) {
	active := c.active()
	if _, ok := active[worker]; !ok || len(active) <= c.cfg.MinWorkers {
		return 0
	}
	steps = min(max(1, 2*c.rests[worker].steps), longestRest)
	c.rests[worker] = rest{steps: steps, until: c.plans + steps}
	return steps
}

// active returns the speeds of the workers that take part. Where they would be too
// few, nobody rests.
func (c *Core) active() map[string]float64 {
	speeds := maps.Clone(c.speeds)
	maps.DeleteFunc(speeds, func(name string, _ float64) bool { return c.plans < c.rests[name].until })
	if len(speeds) < c.cfg.MinWorkers {
		return maps.Clone(c.speeds)
	}
	return speeds
}

func restText(steps int) string {
	switch steps {
	case 1:
		return "it takes no part in this step"
	case 2:
		return "it takes no part in this step and the next"
	}
	return fmt.Sprintf("it takes no part in this step and the next %d", steps-1)
}
