package bus

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	// dialTimeout is for a handshake with a machine that is overloaded, on both sides of it.
	// Others are asked long before it is over: see dialStagger.
	dialTimeout = 5 * time.Second
	// roomTimeout is how long a coordinator tries to get onto its own server while
	// others take all connections.
	roomTimeout = 10 * time.Second
	// madeRoom is what the server takes to close some of them. Those who come again at once are
	// back a few milliseconds later.
	madeRoom    = time.Millisecond
	disconnects = "$SYS.ACCOUNT." + account + ".DISCONNECT"
)

// Conn is a connection that never reconnects and never drops a message
// silently: whatever goes wrong (the network, a message lost to a full buffer,
// a forbidden subject) closes it, and its owner starts anew. A message that
// could be lost unnoticed would let a ring wait for ever.
type Conn struct {
	*nats.Conn
	closed chan struct{}
	way    *way // below it; nil in process

	identity *certs.Identity // of this side; nil in process
	// The server's, kept from the dial: TLSConnectionState of nats.go 1.55 races with a
	// connection that closes, and ConnectedUrl is empty afterwards.
	url       string
	handshake tls.ConnectionState

	mu    sync.Mutex
	cause error
	left  bool // by its owner
}

// Closed is closed when the connection is.
func (c *Conn) Closed() <-chan struct{} { return c.closed }

// Cause says in one clause why the connection closed.
func (c *Conn) Cause() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause != nil {
		return c.cause
	}
	return errors.New("the connection to the message bus closed")
}

// Close is its owner's way to end it.
func (c *Conn) Close() {
	c.mu.Lock()
	c.left = c.left || !c.IsClosed()
	c.mu.Unlock()
	c.Conn.Close()
}

// whenLost calls f once it has closed otherwise.
func (c *Conn) whenLost(f func()) {
	go func() {
		<-c.closed
		c.mu.Lock()
		left := c.left
		c.mu.Unlock()
		if !left {
			f()
		}
	}()
}

// Revoked says, by this side's list, that the server's certificate was revoked since
// the connection was made.
func (c *Conn) Revoked() error {
	if c.identity == nil {
		return nil
	}
	if _, err := c.identity.ConnectionPeer(c.handshake); errors.Is(err, certs.ErrRevoked) {
		return fmt.Errorf("message bus: %w", err)
	}
	return nil
}

// Cut closes the connection without a last word. Close waits for what is being
// written, up to a minute where a stopped server reads nothing.
func (c *Conn) Cut() {
	if c.way != nil {
		c.way.cut()
	}
	c.Close()
}

// fail closes the connection because of err.
func (c *Conn) fail(n *nats.Conn, err error) {
	c.note(err)
	go n.Close() // not in the goroutine that runs the client's callbacks
}

// note keeps the first cause.
func (c *Conn) note(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause == nil && err != nil {
		c.cause = fmt.Errorf("message bus: %w", err)
	}
}

// Dialer opens one more connection of the same user, under a name for the
// server's events.
type Dialer func(name string) (*Conn, error)

// InProcess connects without a socket.
func (s *embedded) InProcess(c Credentials) Dialer {
	return func(name string) (*Conn, error) { return s.inProcess(c.Identity, name) }
}

// Connect implements Bus, in process. Where such a connection is lost the server counts as
// ended, and its owner starts anew: a process that was stopped for longer than a write may
// last closes what it was writing to.
func (s *embedded) Connect(name string) (*Conn, error) {
	c, err := s.inProcess(s.Identity(), name)
	if err == nil {
		c.whenLost(s.guard.conn.Close)
	}
	return c, err
}

func (s *embedded) inProcess(id *certs.Identity, name string, more ...nats.Option) (*Conn, error) {
	key, err := userKey(id)
	if err != nil {
		return nil, err
	}
	if !s.users.knows(id.Peer) { // over a pipe the server's refusal would take its write deadline
		return nil, fmt.Errorf("the message bus does not know %v; was it admitted?", id)
	}
	if err := s.users.shutOut(id.Peer); err != nil {
		return nil, err
	}
	return s.within(label(id.Peer)+" "+name, key, more...)
}

// within connects in process. The server counts such connections with those of
// strangers: where these have left no room, some of them make way.
func (s *embedded) within(name string, key nkeys.KeyPair, more ...nats.Option) (*Conn, error) {
	more = append(more, nats.InProcessServer(s.nats), nats.FlusherTimeout(noDeadline))
	for end := time.Now().Add(roomTimeout); ; time.Sleep(madeRoom) {
		c, err := connect("", name, key, more...)
		full := errors.Is(err, nats.ErrNoInfoReceived) // but a refusal in its place
		if !full || time.Now().After(end) {
			return c, err
		}
		s.guard.makeRoom()
	}
}

func connect(url, name string, key nkeys.KeyPair, more ...nats.Option) (*Conn, error) {
	public, err := key.PublicKey()
	if err != nil {
		return nil, err
	}
	c := &Conn{closed: make(chan struct{})}
	n, err := nats.Connect(url, append([]nats.Option{
		nats.Name(name),
		nats.Nkey(public, key.Sign),
		nats.Timeout(dialTimeout),
		nats.NoReconnect(),
		nats.ReconnectBufSize(-1),
		nats.PingInterval(pingInterval),
		nats.MaxPingsOutstanding(maxPings),
		nats.ErrorHandler(func(n *nats.Conn, _ *nats.Subscription, err error) { c.fail(n, err) }),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { c.note(err) }),
		nats.ClosedHandler(func(*nats.Conn) { close(c.closed) }),
	}, more...)...)
	switch {
	case errors.Is(err, nats.ErrAuthorization):
		return nil, refusal{fmt.Errorf("the message bus at %s refused this key; its log says why", where(url))}
	case err != nil:
		return nil, unreachable{fmt.Errorf("the message bus at %s cannot be reached: %w", where(url), err)}
	}
	c.Conn = n
	if _, own, _ := splitName(name); strings.HasPrefix(own, Watched) {
		go c.keepAlive()
	}
	return c, nil
}

// keepAlive pings until the connection closes, and closes it once a pong is overdue. The client's own
// pings cannot be aligned with the heartbeats, and each would wake the server once more.
func (c *Conn) keepAlive() {
	pong := make(chan error, 1)
	for waited := 0; ; {
		select {
		case <-c.closed:
			return
		case <-pong:
			waited = 0
		case <-clock.Aligned(watchedInterval):
			if waited++; waited == 1 {
				go func() { pong <- c.FlushTimeout(noDeadline) }() // closing ends it
			} else if waited > watchedPings {
				c.fail(c.Conn, nats.ErrStaleConnection)
				return
			}
		}
	}
}

// unreachable is a server that did not answer as one.
type unreachable struct{ error }

func (u unreachable) Unwrap() error { return u.error }

func where(url string) string {
	if url == "" {
		return "this process"
	}
	return url
}

// Bus is what a coordinator needs of the message bus.
type Bus interface {
	// Run is the token of the run's subjects.
	Run() string
	// Identity is the coordinator's, with which it seals and signs.
	Identity() *certs.Identity
	// Connect opens a connection of the coordinator's under a name.
	Connect(name string) (*Conn, error)
	// WatchDisconnects calls f, from one goroutine, for every worker's connection
	// that ends, until the returned connection is closed. The connection is nil
	// where the bus does not tell.
	WatchDisconnects(f func(Disconnect)) (*Conn, error)
}

var _ Bus = (*External)(nil)

// Managed is the Bus of a cluster's coordinator: a Server of its own, or the site's servers.
type Managed interface {
	Bus
	// ShutOut keeps a worker out until LetIn.
	ShutOut(worker string) error
	LetIn(worker string) error
	// Refused is why a worker that the bus cannot keep out may not join.
	Refused(worker certs.Peer) error
	// Only lets these workers in with these keys alone.
	Only(keys map[string]ed25519.PublicKey)
	// SendAway closes the workers' connections; they are welcome again.
	SendAway()
	// Resumed reports whether messages between this server and another were lost since
	// it was asked last, which pass again.
	Resumed() bool
	// Heard says when which coordinators were last heard of over the bus.
	Heard() map[string]time.Time
	// Ended is closed when the server serves nobody any more, or is out of reach.
	Ended() <-chan struct{}
	Shutdown()
}

// Disconnect is the server's word that a connection of a worker ended.
type Disconnect struct {
	Worker string
	Name   string // of the connection
}

// WatchDisconnects implements Bus. In a cluster it tells of all servers.
func (s *embedded) WatchDisconnects(f func(Disconnect)) (*Conn, error) {
	c, err := s.within("disconnects", s.system)
	if err != nil {
		return nil, err
	}
	_, err = c.Subscribe(disconnects, func(m *nats.Msg) {
		var e struct {
			Client struct{ Name string }
		}
		if json.Unmarshal(m.Data, &e) != nil {
			return
		}
		owner, name, _ := splitName(e.Client.Name)
		if worker, ok := strings.CutPrefix(owner, workerLabel("")); ok {
			f(Disconnect{Worker: worker, Name: name})
		}
	})
	if err == nil {
		err = c.Flush()
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("the message bus does not report disconnections: %w", err)
	}
	return c, nil
}
