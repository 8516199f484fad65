package ringallreduce

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	ringProtocol = "dploda-ring/1" // ALPN
	welcome      = "\n"            // the listening side writes this once to a worker that it admits
	receipt      = '.'             // the listening side writes this for each frame that it has received
	busy         = ','             // the listening side repeats this while it has no room for a frame

	handshakeTimeout = 5 * time.Second
	// maxSilence is how long a neighbour may stay silent while frames are on their way to it. A neighbour that has
	// no room writes busy five times in that period, so that it is not taken for dead.
	maxSilence   = 5 * time.Second
	writeTimeout = 10 * time.Second // of an answer
	// lingerTimeout is how long a connection that is no longer used may take to
	// deliver what was sent over it.
	lingerTimeout = 2 * time.Second

	// maxQueued bounds the received frames that are kept for each connection, including those of generations not
	// yet begun. Further frames wait at their sender, which never has more than its vector to send.
	maxQueued = 64
	// maxFree bounds the buffers that are kept for reuse (64 MiB).
	maxFree = 1024
	// perPeer is how many connections a neighbour may have: its current one and
	// one whose last frames are still being read.
	perPeer = 2
	// maxStrangers bounds the connections that have not yet shown a certificate. At the limit the oldest is closed,
	// because a real neighbour would have finished its handshake long before.
	maxStrangers = 1024
)

// Neighbour is a worker and the address at which it listens for the ring.
type Neighbour struct{ Name, Address string }

// Direct carries a worker's chunks over mutual-TLS TCP straight from neighbour
// to neighbour: one connection for each direction, kept from ring to ring. Like
// a Mailbox it receives from before its first ring, so that a neighbour that
// begins a generation earlier loses nothing, and it serves one ring at a time.
//
// What a rank sends is queued, and a separate goroutine writes it. Send therefore never waits for a neighbour, and
// a ring in which all ranks send at once cannot deadlock.
type Direct struct {
	identity *certs.Identity
	listener net.Listener
	cancel   context.CancelFunc // stops the goroutines that accept and read
	silence  time.Duration
	accepts  sync.WaitGroup
	writes   sync.WaitGroup
	arrived  chan struct{} // wakes Receive and Flush; its capacity is 1

	mu     sync.Mutex
	room   sync.Cond  // signalled when a queue has room, or its connection is closed
	place  place      // the newest generation and attempt begun; older frames are dropped
	fresh  []net.Conn // in handshake, the oldest first
	in     []*incoming
	out    *outgoing // to the current next rank
	held   []byte    // what Receive returned last
	free   [][]byte  // wiped buffers of maxFrame bytes
	closed bool
}

// NewDirect serves the ring's connections from listener, which it owns. It needs the certificates of a dploda
// cluster; other programs should implement Link over their own connections.
func NewDirect(listener net.Listener, identity *certs.Identity) *Direct {
	ctx, cancel := context.WithCancel(context.Background())
	d := &Direct{identity: identity, listener: listener, cancel: cancel, silence: maxSilence, arrived: make(chan struct{}, 1)}
	d.room.L = &d.mu
	config := identity.ServerTLS([]string{ringProtocol}, certs.Worker)
	config.DynamicRecordSizingDisabled = true // chunks are long, and short TLS records would slow them
	d.accepts.Go(func() { d.accept(ctx, config) })
	return d
}

// Address is where neighbours reach this worker.
func (d *Direct) Address() string { return d.listener.Addr().String() }

// Link opens one generation between the worker's neighbours. Chunks of lower
// generations are dropped from now on.
func (d *Direct) Link(previous string, next Neighbour, generation uint64, attempt uint32) Link {
	d.mu.Lock()
	defer d.mu.Unlock()
	l := &directLink{direct: d, previous: previous, next: next, place: place{generation, attempt}}
	if d.place.before(l.place) {
		d.place = l.place
	}
	d.dropOld()
	if d.out != nil && (d.out.to != next || d.out.err != nil) {
		if d.out.err == nil {
			d.out.leave()
		}
		d.out = nil
	}
	return l
}

// dropOld drops what was received of generations that are over.
func (d *Direct) dropOld() {
	for _, in := range d.in {
		for len(in.frames) > 0 && in.frames[0].place.before(d.place) {
			d.recycle(in.pop().bytes)
		}
	}
	d.sweep()
	d.recycle(d.held)
	d.held = nil
	d.room.Broadcast()
}

// Flush waits until the next rank has received all that was sent to it, or returns the reason why it cannot. Send
// only queues, so without Flush a rank that has finished its own part would not notice that its last chunks were
// lost.
func (d *Direct) Flush(ctx context.Context) error {
	for {
		d.mu.Lock()
		var err error
		pending := false
		switch {
		case d.closed:
			err = errClosed
		case d.out != nil:
			err, pending = d.out.err, d.out.unreceived > 0
		}
		d.mu.Unlock()
		if err != nil || !pending {
			return err
		}
		select {
		case <-d.arrived:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Abort ends the current generation at once. It closes the connection to the next rank, and drops all frames that
// wait to be written or were received for it. The next generation dials a new connection.
func (d *Direct) Abort() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.out != nil {
		d.out.cancel()
		d.out.leave()
		d.out = nil
	}
	d.place.attempt++ // frames of the aborted attempt now count as old
	d.dropOld()
}

// Close ends all connections and returns when every goroutine of d has ended.
// What was sent is delivered first, as far as that takes no more than 2 s.
func (d *Direct) Close() {
	d.mu.Lock()
	d.closed = true
	if d.out != nil {
		d.out.leave()
		d.out = nil
	}
	d.mu.Unlock()
	d.writes.Wait()
	d.cancel()
	_ = d.listener.Close()
	d.mu.Lock()
	d.room.Broadcast()
	d.mu.Unlock()
	d.accepts.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, in := range d.in {
		for len(in.frames) > 0 {
			d.recycle(in.pop().bytes)
		}
	}
	d.recycle(d.held)
	d.held = nil
	d.wake() // a Receive under way ends
}

// wake makes a waiting Receive or Flush check its condition again.
func (d *Direct) wake() {
	select {
	case d.arrived <- struct{}{}:
	default:
	}
}

// buffer returns maxFrame bytes.
func (d *Direct) buffer() []byte {
	if n := len(d.free); n > 0 {
		b := d.free[n-1]
		d.free = d.free[:n-1]
		return b
	}
	return make([]byte, maxFrame)
}

// recycle wipes a buffer that was used up to len(b) and keeps it for reuse.
func (d *Direct) recycle(b []byte) {
	if b == nil {
		return
	}
	clear(b)
	if len(d.free) < maxFree {
		d.free = append(d.free, b[:maxFrame])
	}
}

type directLink struct {
	direct   *Direct
	previous string
	next     Neighbour
	place    place
}

var (
	errClosed = errors.New("ring: this worker's connections are closed")
	errOld    = errors.New("ring: a newer generation has begun")
)

// state returns why the link may not be used, or nil. The caller must hold Direct.mu.
func (l *directLink) state() error {
	switch d := l.direct; {
	case d.closed:
		return errClosed
	case d.place != l.place:
		return errOld
	case d.out != nil && d.out.err != nil:
		return d.out.err
	}
	return nil
}

func (l *directLink) Send(b []byte) error {
	d := l.direct
	d.mu.Lock()
	if err := l.state(); err != nil {
		d.mu.Unlock()
		return err
	}
	buffer := d.buffer()
	d.mu.Unlock()

	f, err := putFrame(buffer, l.place, b) // outside the lock: it copies the chunk

	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		err = l.state()
	}
	if err == nil && d.out == nil {
		d.out = d.startWriting(l.next)
	}
	if err == nil && len(d.out.queue) >= maxEarly/maxFrame {
		err = fmt.Errorf("ring: worker %s does not take what is sent to it", l.next.Name)
	}
	if err != nil {
		d.recycle(buffer[:maxFrame])
		return err
	}
	d.out.queue = append(d.out.queue, f)
	if d.out.unreceived++; d.out.unreceived == 1 {
		d.out.listen(d.silence)
	}
	d.out.signal()
	return nil
}

func (l *directLink) Receive(ctx context.Context) ([]byte, error) {
	for {
		b, err := l.take()
		if b != nil || err != nil {
			return b, err
		}
		select {
		case <-l.direct.arrived:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// take returns a chunk if one is here.
func (l *directLink) take() ([]byte, error) {
	d := l.direct
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := l.state(); err != nil {
		return nil, err
	}
	d.recycle(d.held)
	d.held = nil
	for _, in := range d.in {
		if in.peer == l.previous && len(in.frames) > 0 && in.frames[0].place == l.place {
			f := in.pop()
			d.held = f.bytes
			d.room.Broadcast()
			if in.ended {
				d.sweep()
			}
			return f.chunk(), nil
		}
	}
	return nil, nil
}

// incoming is a connection from a worker that has this one as its next rank. A worker's generations only rise, so a
// frame of a future generation never stands in the queue before a frame of the current one.
type incoming struct {
	peer   string
	conn   net.Conn
	frames []frame
	ended  bool // no more will come
}

func (in *incoming) pop() frame {
	f := in.frames[0]
	copy(in.frames, in.frames[1:])
	in.frames = in.frames[:len(in.frames)-1]
	return f
}

// sweep forgets connections that ended and whose frames are used.
func (d *Direct) sweep() {
	d.in = slices.DeleteFunc(d.in, func(in *incoming) bool { return in.ended && len(in.frames) == 0 })
}

func (d *Direct) accept(ctx context.Context, config *tls.Config) {
	for {
		conn, err := d.listener.Accept()
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			_ = clock.Sleep(ctx, 100*time.Millisecond) // out of file descriptors, or the like
			continue
		}
		d.mu.Lock()
		if len(d.fresh) == maxStrangers {
			_ = d.fresh[0].Close()
			d.fresh = d.fresh[1:]
		}
		d.fresh = append(d.fresh, conn)
		d.mu.Unlock()
		d.accepts.Go(func() {
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			defer conn.Close()
			secure := tls.Server(conn, config)
			shaking, done := context.WithTimeout(ctx, handshakeTimeout)
			defer done()
			err := secure.HandshakeContext(shaking)
			d.mu.Lock()
			d.fresh = slices.DeleteFunc(d.fresh, func(c net.Conn) bool { return c == conn })
			d.mu.Unlock()
			if err != nil {
				return // the dialling side reports the failure
			}
			peer, err := d.identity.ConnectionPeer(secure.ConnectionState())
			if err != nil {
				return
			}
			if _, err := io.WriteString(secure, welcome); err == nil {
				d.read(peer.Name, secure, conn)
			}
		})
	}
}

// read queues what a peer sends until its connection ends, and answers each frame
// with receipt. conn is what is closed to end it.
func (d *Direct) read(peer string, from io.ReadWriter, conn net.Conn) {
	receipts := []byte{receipt}
	in := &incoming{peer: peer, conn: conn, frames: make([]frame, 0, maxQueued)}
	d.mu.Lock()
	d.admit(in)
	buffer := d.buffer()
	d.mu.Unlock()
	for {
		f, err := readFrame(from, buffer)
		d.mu.Lock()
		if full := func() bool {
			return err == nil && !d.closed && !in.ended && !f.place.before(d.place) && len(in.frames) == maxQueued
		}; full() {
			ready := d.sayBusy(from, conn)
			for full() {
				d.room.Wait()
			}
			d.mu.Unlock()
			ready()
			d.mu.Lock()
		}
		if err != nil || d.closed || in.ended {
			in.ended = true
			d.recycle(buffer[:maxFrame])
			d.sweep()
			d.mu.Unlock()
			return
		}
		if f.place.before(d.place) {
			clear(f.bytes)
		} else {
			in.frames = append(in.frames, f)
			d.wake()
			buffer = d.buffer()
		}
		d.mu.Unlock()
		answer(from, conn, receipts)
	}
}

func answer(to io.Writer, conn net.Conn, b []byte) {
	_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	if _, err := to.Write(b); err != nil {
		_ = conn.Close() // the next read ends it
	}
}

// sayBusy keeps telling the sender that this side is alive but has no room, until the returned function is called.
func (d *Direct) sayBusy(to io.Writer, conn net.Conn) (ready func()) {
	stop := make(chan struct{})
	var saying sync.WaitGroup
	saying.Go(func() {
		every := time.NewTicker(d.silence / 5)
		defer every.Stop()
		for {
			select {
			case <-stop:
				return
			case <-every.C:
				answer(to, conn, []byte{busy})
			}
		}
	})
	return func() {
		close(stop)
		saying.Wait()
	}
}

// admit adds a connection. If its peer already has perPeer connections, the oldest is closed and its frames
// dropped.
func (d *Direct) admit(in *incoming) {
	var oldest *incoming
	n := 0
	for _, other := range d.in {
		if other.peer == in.peer {
			if n++; oldest == nil {
				oldest = other
			}
		}
	}
	if n >= perPeer {
		for len(oldest.frames) > 0 {
			d.recycle(oldest.pop().bytes)
		}
		oldest.ended = true
		_ = oldest.conn.Close()
		d.room.Broadcast()
		d.sweep()
	}
	d.in = append(d.in, in)
}
