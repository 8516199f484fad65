package chaos

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/system/clock"
)

// step is what is released once.
type step struct {
	phase string
	step  uint64
}

// tap hears on every coordinator's bus what is released to workers. It sees what
// a worker sees of releases and nothing that is sealed.
type tap struct {
	running sync.WaitGroup

	mu     sync.Mutex
	states map[step]map[[32]byte]bool // of the running job
	fresh  time.Time                  // of the last step that was new
	last   step
	waits  []wait
	done   func(kind string, seconds float64)
}

// wait is a fault after which no step was released yet.
type wait struct {
	kind  string
	begin time.Time
}

const dialAgain = 300 * time.Millisecond

// listen hears until ctx ends.
func (t *tap) listen(ctx context.Context, c *cluster) error {
	id, err := certs.Load(filepath.Join(c.certs(), tapName))
	if err != nil {
		return err
	}
	for _, n := range c.coordinators {
		t.running.Go(func() {
			for ctx.Err() == nil {
				t.hear(ctx, bus.Credentials{URLs: []string{n.busURL}, Run: id.Cluster, Identity: id})
				clock.Sleep(ctx, dialAgain)
			}
		})
	}
	return nil
}

func (t *tap) hear(ctx context.Context, at bus.Credentials) {
	conn, err := at.Dial(tapName)
	if err != nil {
		return // it is down at the moment
	}
	defer conn.Close()
	s := wire.Subjects{Run: at.Run}
	for _, subject := range []string{s.All(), s.Down("*", "*")} {
		if _, err := conn.Subscribe(subject, t.message); err != nil {
			return
		}
	}
	select {
	case <-conn.Closed():
	case <-ctx.Done():
	}
}

func (t *tap) message(m *nats.Msg) {
	message, err := wire.Decode(m.Data)
	if err != nil {
		return
	}
	p, ok := message.(*wire.Part)
	if !ok {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	at := step{p.Phase, p.Step}
	if t.states[at] == nil {
		t.states[at] = map[[32]byte]bool{}
		t.fresh, t.last = time.Now(), at
		if private(at.phase) {
			for _, w := range t.waits {
				t.done(w.kind, time.Since(w.begin).Seconds())
			}
		}
		t.waits = nil
	}
	t.states[at][p.State] = true
}

// Phases that are charged.
func private(phase string) bool { return phase == "mixture" || phase == "finetune" }

// begin begins a job; begun returns what was heard of the one before.
func (t *tap) begin() (before map[step]map[[32]byte]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before, t.states, t.waits, t.last = t.states, map[step]map[[32]byte]bool{}, nil, step{}
	return before
}

// await measures the time to the next step, if the job is at steps.
func (t *tap) await(kind string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if private(t.last.phase) {
		t.waits = append(t.waits, wait{kind, time.Now()})
	}
}

func (t *tap) position() (step, time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last, t.fresh
}
