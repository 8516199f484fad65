// Package sitestest connects the machines of package sites in memory, with a relay among them.
package sitestest

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/sites"
)

// tick stands for a second.
const tick = 10 * time.Millisecond

// A Network is a sites.Transport for any number of goroutines. The zero value is ready.
type Network struct {
	// Alter, unless nil, sees every message, one at a time, and returns those that arrive in its place.
	Alter func(sites.Message) []sites.Message

	mu      sync.Mutex
	relay   sites.Relay
	inboxes map[chan sites.Message]string // with their subjects
}

// RestartRelay makes the relay forget everything.
func (n *Network) RestartRelay() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.relay = sites.Relay{}
}

// Drive implements sites.Transport.
func (n *Network) Drive(ctx context.Context, subject string, m sites.Machine) error {
	inbox := make(chan sites.Message, 256)
	n.mu.Lock()
	if n.inboxes == nil {
		n.inboxes = map[chan sites.Message]string{}
	}
	n.inboxes[inbox] = subject
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.inboxes, inbox)
	}()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for out := m.Tick(nil); ; {
		n.mu.Lock()
		n.publish(out)
		n.mu.Unlock()
		if m.Done() {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
			out = m.Tick(nil)
		case in := <-inbox:
			out = m.Receive(in)
		}
	}
}

func (n *Network) publish(out []sites.Message) {
	for _, sent := range out {
		arriving := []sites.Message{sent}
		if n.Alter != nil {
			arriving = n.Alter(sent)
		}
		for _, m := range arriving {
			if Matches(sites.Up, m.Subject) {
				n.publish(n.relay.Receive(m))
			}
			for inbox, subject := range n.inboxes {
				if Matches(subject, m.Subject) && len(inbox) < cap(inbox) { // else it is lost
					inbox <- m
				}
			}
		}
	}
}

// Matches knows wildcards only at the end of a pattern.
func Matches(pattern, subject string) bool {
	prefix := strings.TrimRight(pattern, "*>")
	return subject == pattern || prefix != pattern && strings.HasPrefix(subject, prefix)
}
