package core

import (
	"fmt"
	"maps"
)

// A worker that is alive but cannot compute its shard rests for some steps: its device may be broken, its disk
// gone, or a neighbour out of reach. The others continue the run. The worker is tried again at growing intervals,
// since the fault may pass.

// longestRest is the longest rest, in steps. The first rest lasts for the step in which the worker failed. Each further
// failure without a success in between doubles it.
const longestRest = 64

// rest is a worker's most recent rest.
type rest struct {
	steps int
	until int // the first of the phase's Plans in which it takes part again
}

// sendToRest starts a worker's rest, and returns its length in steps, including this one. It returns 0, and the worker
// does not rest, if too few others would remain.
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
