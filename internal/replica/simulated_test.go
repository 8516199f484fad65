package replica

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// simulate runs a test on synctest's clock, which stands still while any goroutine works or waits for
// the disk. A leader so loses its lease only by the test's doing, however busy the machine is.
func simulate(t *testing.T, test func(*testing.T, *testCluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // the clock stops with the test, and raft's last waits must end
		test(t, &testCluster{t: t, root: t.TempDir(), pipes: &pipes{ports: map[string]*pipePort{}}})
	})
}

// pipes is a network in memory, since that clock does not advance while a goroutine reads a socket.
type pipes struct {
	mu        sync.Mutex
	ports     map[string]*pipePort
	addresses int
	isolated  string // the address whose bytes are dropped
}

func (n *pipes) address() string {
	n.addresses++
	return fmt.Sprint("127.0.0.1:", 1000+n.addresses)
}

func (n *pipes) isolate(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isolated = address
}

func (n *pipes) listen(address string) (port, raft.StreamLayer) {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := &pipePort{network: n, address: address, accepted: make(chan net.Conn)}
	p.open, p.close = context.WithCancel(context.Background())
	n.ports[address] = p
	return p, pipeLayer{p}
}

type pipePort struct {
	network  *pipes
	address  string
	accepted chan net.Conn
	open     context.Context
	close    func()
}

func (p *pipePort) Addr() string { return p.address }
func (p *pipePort) Close() error { p.close(); return nil }

type pipeLayer struct{ *pipePort }

func (p pipeLayer) Addr() net.Addr { return &net.UnixAddr{Name: p.address} }

func (p pipeLayer) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepted:
		return c, nil
	case <-p.open.Done():
		return nil, net.ErrClosed
	}
}

func (p pipeLayer) Dial(address raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	p.network.mu.Lock()
	to := p.network.ports[string(address)]
	p.network.mu.Unlock()
	if to == nil {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	context.AfterFunc(p.open, func() { near.Close() })
	context.AfterFunc(to.open, func() { far.Close() })
	select {
	case to.accepted <- pipeConn{far, to, p.pipePort}:
		return pipeConn{near, p.pipePort, to}, nil
	case <-to.open.Done():
		return nil, syscall.ECONNREFUSED
	}
}

type pipeConn struct {
	net.Conn
	from, to *pipePort
}

func (c pipeConn) Write(b []byte) (int, error) {
	time.Sleep(time.Millisecond) // or retries without a pause would hold the clock
	n := c.from.network
	n.mu.Lock()
	dropped := n.isolated == c.from.address || n.isolated == c.to.address
	n.mu.Unlock()
	if dropped {
		return len(b), nil
	}
	return c.Conn.Write(b)
}
