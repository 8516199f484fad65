package admin

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// Health knows the loops and checks of a process. Its methods may be called from
// any goroutine.
type Health struct {
	now    func() time.Time
	mu     sync.Mutex
	loops  []*Loop
	checks []check
}

type check struct {
	name string
	is   func() error
}

// NewHealth returns a Health without loops and checks: alive and ready.
func NewHealth() *Health { return &Health{now: time.Now} }

// Loop is one of the process's own loops, which must turn.
type Loop struct {
	of       *Health
	name     string
	deadline time.Duration
	last     time.Time
}

// Loop registers a loop that pings at least once within the deadline. A loop
// that waits for work pings by a clock: its silence is a fault and never the
// length of a computation.
func (h *Health) Loop(name string, deadline time.Duration) *Loop {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := &Loop{h, name, deadline, h.now()}
	h.loops = append(h.loops, l)
	return l
}

// Ping says that the loop turns.
func (l *Loop) Ping() {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.last = l.of.now()
}

// End takes the loop away: it has ended as it should.
func (l *Loop) End() {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.of.loops = slices.DeleteFunc(l.of.loops, func(other *Loop) bool { return other == l })
}

// Check registers a condition of readiness. Its error is one sentence on what is
// missing, shown to whoever asks: like a log line it names no example, value or
// size of a batch. It looks at memory and does not wait.
func (h *Health) Check(name string, is func() error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checks = append(h.checks, check{name, is})
}

// stuck returns a sentence for every loop that has not pinged within its
// deadline. It does not say for how long: times of single steps are not shown.
func (h *Health) stuck() (sentences []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.loops {
		if h.now().Sub(l.last) > l.deadline {
			sentences = append(sentences, fmt.Sprintf("%s: has not turned within %v", l.name, l.deadline))
		}
	}
	return sentences
}

// missing returns a sentence for every check that fails.
func (h *Health) missing() (sentences []string) {
	h.mu.Lock()
	checks := h.checks[:len(h.checks):len(h.checks)]
	h.mu.Unlock()
	for _, c := range checks { // without the lock: a check may use what pings
		if err := c.is(); err != nil {
			sentences = append(sentences, fmt.Sprintf("%s: %v", c.name, err))
		}
	}
	return sentences
}
