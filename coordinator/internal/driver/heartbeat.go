package driver

import (
	"sync"
	"time"
)

// BeatEvery is the interval of a Heartbeat while its loop waits.
const BeatEvery = 2 * time.Second

// Heartbeat lets a watchdog tell a loop that waits from one that hangs.
type Heartbeat struct {
	mu    sync.Mutex
	loops int
	at    time.Time
}

// Begin counts a loop as running until the returned function is called.
func (h *Heartbeat) Begin() (end func()) {
	h.add(1)
	return func() { h.add(-1) }
}

// Suspend takes the loop off the watchdog during do, whose duration has no bound.
func (h *Heartbeat) Suspend(do func() error) error {
	h.add(-1)
	defer h.add(1)
	return do()
}

// Beat records a sign of life.
func (h *Heartbeat) Beat() { h.add(0) }

func (h *Heartbeat) add(loops int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.loops += loops
	h.at = time.Now()
}

// Last returns the time of the last beat, and whether a loop is running.
func (h *Heartbeat) Last() (at time.Time, running bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at, h.loops > 0
}
