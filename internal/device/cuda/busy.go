package cuda

import (
	"sync"
	"time"
)

// busyClock runs while any stream of a GPU has work, from its launch until it is seen to be done.
type busyClock struct {
	mu      sync.Mutex
	streams int
	since   time.Time
	total   time.Duration
}

// add changes the number of streams at work, and returns the time so far.
func (c *busyClock) add(streams int) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.streams > 0 {
		c.total += now.Sub(c.since)
	}
	c.streams, c.since = c.streams+streams, now
	return c.total
}

// Busy implements [device.Timed].
func (d *gpu) Busy() time.Duration { return d.busy.add(0) }
