package bus

import (
	"maps"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/system/clock"
)

// Servers of a cluster tell each other that they are there, by the way that
// messages take: a route that stands and carries nothing is none. Only coordinators
// may publish or hear it.
const (
	pulse      = "dploda.pulse"
	pulseEvery = 500 * time.Millisecond
	// PulseLimit is after how long without a word a server is not routed to. What
	// depends on it (readiness, who should lead) can be taken back.
	PulseLimit = 3 * time.Second
)

// pulses is when a coordinator heard itself and others over the bus last.
type pulses struct {
	conn    *Conn // its own: pulses must not wait behind anything
	beating sync.WaitGroup

	mu    sync.Mutex
	heard map[string]time.Time // by the coordinators' names
}

func (p *pulses) note(m *nats.Msg) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.heard[string(m.Data)] = time.Now()
}

// beat sends this coordinator's own until the connection closes. Each has to come
// back through the server.
func (p *pulses) beat(conn *Conn, name string) error {
	p.conn, p.heard = conn, map[string]time.Time{}
	if _, err := conn.Subscribe(pulse, p.note); err != nil {
		return err
	}
	p.beating.Go(func() {
		for {
			_ = conn.Publish(pulse, []byte(name)) // a closed connection is a server that ends
			select {
			case <-conn.Closed():
				return
			case <-clock.Aligned(pulseEvery):
			}
		}
	})
	return conn.Flush()
}

// still ends the beats.
func (p *pulses) still() {
	if p.conn != nil {
		p.conn.Close()
	}
	p.beating.Wait()
}

// Heard says when this coordinator last heard of which coordinators over the bus,
// itself among them.
func (p *pulses) Heard() map[string]time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.heard)
}
