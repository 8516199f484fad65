package cluster

import (
	"sync/atomic"

	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
)

// ownCoordinator is the coordinator in a worker's process, which the worker reaches without a socket.
type ownCoordinator struct {
	node atomic.Pointer[node] // nil until it is open
}

// serverAt returns the coordinator's embedded server if that runs, and url is its address. Otherwise it returns nil.
func (c *ownCoordinator) serverAt(url string) *bus.Server {
	if n := c.node.Load(); n != nil && url == busURL(n.self.Bus) {
		if server, ok := n.bus.server().(*bus.Server); ok && !hasEnded(server) {
			return server
		}
	}
	return nil
}

// fleet returns nil unless the coordinator leads.
func (c *ownCoordinator) fleet() *natsfleet.Fleet {
	n := c.node.Load()
	if n == nil {
		return nil
	}
	n.fleets.mu.Lock()
	defer n.fleets.mu.Unlock()
	return n.fleets.current
}

// Parameters implements wire.Shortcut.
func (c *ownCoordinator) Parameters(worker, session string, p *wire.Part) ([]byte, bool) {
	if f := c.fleet(); f != nil {
		return f.Parameters(worker, session, p)
	}
	return nil, false
}

// TakeChunk implements wire.Shortcut.
func (c *ownCoordinator) TakeChunk(worker, session string, term uint64, header wire.Chunk, payload []byte) bool {
	f := c.fleet()
	return f != nil && f.TakeChunk(worker, session, term, header, payload)
}
