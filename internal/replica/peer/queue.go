package peer

import (
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"
)

// queue is the listener of one protocol: connections whose handshake is done.
// It closes those that it gave out, because raft's transport leaves its own
// open when it stops.
type queue struct {
	addr  net.Addr
	conns chan net.Conn
	done  chan struct{}

	mu     sync.Mutex
	closed bool
	open   map[*queued]bool
}

func newQueue(addr net.Addr) *queue {
	return &queue{addr: addr, conns: make(chan net.Conn), done: make(chan struct{}), open: map[*queued]bool{}}
}

// put waits until somebody accepts conn, for the time of a handshake at most.
func (q *queue) put(conn net.Conn) bool {
	select {
	case q.conns <- conn:
		return true
	case <-q.done:
	case <-time.After(handshakeTime):
	}
	return false
}

// Accept implements net.Listener. The connections are *tls.Conn for HTTP, which
// looks for that type.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *queue) Close() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return nil
	}
	q.closed = true
	close(q.done)
	for c := range q.open {
		_ = c.Conn.Close()
	}
	return nil
}

// Addr implements net.Listener: where others reach it.
func (q *queue) Addr() net.Addr { return q.addr }

// follow makes conn one that Close closes.
func (q *queue) follow(conn net.Conn) (net.Conn, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		_ = conn.Close()
		return nil, net.ErrClosed
	}
	c := &queued{Conn: conn, q: q}
	q.open[c] = true
	return c, nil
}

type queued struct {
	net.Conn
	q *queue
}

func (c *queued) Close() error {
	c.q.mu.Lock()
	delete(c.q.open, c)
	c.q.mu.Unlock()
	return c.Conn.Close()
}

// crowd are connections of whom nothing is known yet, max at most.
type crowd struct {
	max   int
	conns []net.Conn // the oldest first
}

// add makes room for conn by closing the oldest if needed.
func (c *crowd) add(conn net.Conn) {
	if len(c.conns) >= c.max {
		c.conns[0].Close()
		c.conns = slices.Delete(c.conns, 0, 1)
	}
	c.conns = append(c.conns, conn)
}

func (c *crowd) remove(conn net.Conn) {
	c.conns = slices.DeleteFunc(c.conns, func(other net.Conn) bool { return other == conn })
}

func (c *crowd) closeAll() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// refusals counts handshakes that failed and tells of them once a minute at
// most: a port scanner must not fill a log.
type refusals struct {
	logger *slog.Logger

	mu    sync.Mutex
	count int
	told  time.Time
}

const tellEvery = time.Minute

func (r *refusals) add(cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	if now := time.Now(); r.told.IsZero() || now.Sub(r.told) >= tellEvery {
		r.logger.Warn("connections were refused", "count", r.count, "last", cause)
		r.count, r.told = 0, now
	}
}
