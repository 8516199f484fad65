// Package faultproxy is a TCP proxy for tests that does to connections what
// broken networks do: it delays, holds back, cuts off and refuses. It needs no
// rights.
package faultproxy

import (
	"net"
	"slices"
	"sync"
	"time"
)

// Fault is what happens to connections. The zero value forwards them.
type Fault struct {
	// HoldTo and HoldFrom stop the bytes to and from the target, and the news that
	// one side has closed: connections stay open and silent, new ones too. What
	// was held goes on when the fault ends, as after a partition.
	HoldTo, HoldFrom bool
	// Delay holds each piece of up to 32 KiB for so long.
	Delay time.Duration
	// CutAfter resets a connection once so many bytes, in both directions
	// together, have passed since the fault began; 0 means never.
	CutAfter int64
	// Refuse resets new connections; old ones go on.
	Refuse bool
}

// Partition is silence in both directions.
var Partition = Fault{HoldTo: true, HoldFrom: true}

// Proxy forwards connections to one target. It is safe for concurrent use.
type Proxy struct {
	listener net.Listener
	target   string
	whose    func(net.Conn) string
	running  sync.WaitGroup

	mu     sync.Mutex
	change chan struct{}    // closed when fault or closed changes
	fault  Fault            // of all that is not in faults
	faults map[string]Fault // by the maker of a connection
	since  int              // counts faults
	closed bool
	links  map[*link]bool
}

// Listen starts a proxy on a port of its own of 127.0.0.1.
func Listen(target string) (*Proxy, error) {
	return ListenOn("127.0.0.1:0", target, func(net.Conn) string { return "" })
}

// ListenOn starts a proxy on an address. Whose says who made a connection, for
// the faults of SetFrom; it is called beside other connections' traffic.
func ListenOn(address, target string, whose func(net.Conn) string) (*Proxy, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	p := &Proxy{listener: l, target: target, whose: whose, change: make(chan struct{}), faults: map[string]Fault{}, links: map[*link]bool{}}
	p.running.Go(p.accept)
	return p, nil
}

// Addr is where the proxy listens.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Set begins a fault of all connections and ends those before.
func (p *Proxy) Set(f Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = f
	clear(p.faults)
	p.changed()
}

// SetFrom begins a fault of the connections that name made, and ends the one
// before of the same.
func (p *Proxy) SetFrom(name string, f Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults[name] = f
	p.changed()
}

// of is the fault of name's connections. The caller holds mu.
func (p *Proxy) of(name string) Fault {
	if f, ok := p.faults[name]; ok {
		return f
	}
	return p.fault
}

// changed tells all connections. The caller holds mu.
func (p *Proxy) changed() {
	p.since++
	close(p.change)
	p.change = make(chan struct{})
}

// Cut resets all connections that are open, or those that the named made.
func (p *Proxy) Cut(names ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		if len(names) == 0 || slices.Contains(names, l.name) {
			l.reset()
		}
	}
}

// Close resets all connections, stops the proxy and waits for it.
func (p *Proxy) Close() error {
	p.mu.Lock()
	if !p.closed {
		p.closed = true
		close(p.change)
		p.change = make(chan struct{})
	}
	for l := range p.links {
		l.reset()
	}
	p.mu.Unlock()
	err := p.listener.Close()
	p.running.Wait()
	return err
}

func (p *Proxy) accept() {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.running.Go(func() { p.serve(conn) })
	}
}

// dialTime is for a target on the same machine.
const dialTime = 5 * time.Second

func (p *Proxy) serve(conn net.Conn) {
	name := p.whose(conn)
	p.mu.Lock()
	refuse := p.of(name).Refuse || p.closed
	p.mu.Unlock()
	if refuse {
		reset(conn)
		return
	}
	// A held connection is open for its maker: the target need not know yet, but
	// may as well.
	target, err := net.DialTimeout("tcp", p.target, dialTime)
	if err != nil {
		reset(conn)
		return
	}
	l := &link{near: conn, far: target, name: name}
	p.mu.Lock()
	p.links[l] = true
	if p.closed {
		l.reset()
	}
	p.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { p.copy(l, target, conn, true) })
	both.Go(func() { p.copy(l, conn, target, false) })
	both.Wait()
	p.mu.Lock()
	delete(p.links, l)
	p.mu.Unlock()
	conn.Close()
	target.Close()
}

// link is a connection and its continuation.
type link struct {
	near, far net.Conn
	name      string // of its maker

	// Guarded by the proxy's mu.
	since  int
	passed int64 // since then
}

func (l *link) reset() {
	reset(l.near)
	reset(l.far)
}

// reset closes conn so that the other side sees an error, not an end.
func reset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = conn.Close()
}

func (p *Proxy) copy(l *link, to, from net.Conn, up bool) {
	b := make([]byte, 32<<10)
	for {
		n, err := from.Read(b)
		pass := p.pass(l, n, up)
		if pass > 0 {
			if _, werr := to.Write(b[:pass]); werr != nil {
				p.pass(l, 0, !up) // that side has closed, which is news for the other direction
				l.reset()
				return
			}
		}
		if pass < n {
			l.reset()
			return
		}
		if err != nil {
			if tcp, ok := to.(*net.TCPConn); ok {
				_ = tcp.CloseWrite()
			}
			return
		}
	}
}

// pass waits while the fault holds n bytes, or the news of the end if n is 0,
// and returns how many may go on; fewer than n mean that the link is cut.
func (p *Proxy) pass(l *link, n int, up bool) int {
	var delayed time.Duration
	for {
		p.mu.Lock()
		f, change, closed := p.of(l.name), p.change, p.closed
		held := up && f.HoldTo || !up && f.HoldFrom
		if !closed && !held && f.Delay <= delayed {
			defer p.mu.Unlock()
			return p.count(l, n)
		}
		p.mu.Unlock()
		switch {
		case closed:
			return 0
		case held:
			<-change
		default:
			begin := time.Now()
			timer := time.NewTimer(f.Delay - delayed)
			select {
			case <-timer.C:
				delayed = f.Delay
			case <-change:
				timer.Stop()
				delayed += time.Since(begin)
			}
		}
	}
}

// count is called with mu held.
func (p *Proxy) count(l *link, n int) int {
	if l.since != p.since {
		l.since, l.passed = p.since, 0
	}
	if after := p.of(l.name).CutAfter; after > 0 {
		n = int(min(int64(n), after-l.passed))
	}
	l.passed += int64(n)
	return n
}
