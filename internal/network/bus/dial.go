package bus

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/dploda/dploda/internal/network/certs"
)

// dialStagger is how long one server may be silent before the next is asked as
// well: some ten handshakes on a machine with other work. A stopped process takes
// connections, by its kernel, and says nothing.
const dialStagger = 250 * time.Millisecond

// Memory knows the servers of a bus by what came of the last connections to them.
// It is safe for concurrent use.
type Memory struct {
	mu    sync.Mutex
	good  string   // answered last
	doubt []string // nothing came of them, the last one last
}

// order puts the server that answered last first, and those in doubt last.
func (m *Memory) order(urls []string) []string {
	if m == nil {
		return urls
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	rank := func(url string) int {
		if i := slices.Index(m.doubt, url); i >= 0 {
			return 2 + i
		}
		if url == m.good {
			return 0
		}
		return 1
	}
	urls = slices.Clone(urls)
	slices.SortStableFunc(urls, func(a, b string) int { return rank(a) - rank(b) })
	return urls
}

func (m *Memory) answered(url string) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.good = url
	m.doubt = slices.DeleteFunc(m.doubt, func(d string) bool { return d == url })
}

// Doubt says that nothing came of the connection to the server that answered last:
// the next one tries the others first.
func (m *Memory) Doubt() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.good != "" {
		m.doubt = append(m.doubt, m.good)
	}
	m.good = ""
}

// Dial connects to the first server that answers: each is asked a moment
// after the one before, at once where that has failed.
func (c Credentials) Dial(name string) (*Conn, error) { return c.dialStaggered(name, dialStagger) }

func (c Credentials) dialStaggered(name string, stagger time.Duration) (*Conn, error) {
	if c.Identity == nil || len(c.URLs) == 0 {
		return nil, errors.New("these credentials hold no address of a message bus")
	}
	key, err := userKey(c.Identity)
	if err != nil {
		return nil, err
	}
	ctx, end := context.WithCancel(context.Background())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer end() // of those that are still asked
	type answer struct {
		conn *Conn
		url  string
		err  error
	}
	answers := make(chan answer)
	todo, waiting := c.Memory.order(c.URLs), 0
	var failure error // of the first server that answered or, if none did, of the first
	for waiting > 0 || len(todo) > 0 {
		var next <-chan time.Time
		if len(todo) > 0 {
			url := todo[0]
			todo = todo[1:]
			waiting++
			asking.Go(func() {
				conn, err := c.reach(ctx, url, name, key)
				select {
				case answers <- answer{conn, url, err}:
				case <-ctx.Done():
					if conn != nil {
						conn.Close()
					}
				}
			})
			if len(todo) > 0 {
				next = time.After(stagger)
			}
		}
		select {
		case a := <-answers:
			waiting--
			if a.err == nil {
				c.Memory.answered(a.url)
				return a.conn, nil
			}
			if failure == nil || isRefusal(a.err) && !isRefusal(failure) {
				failure = a.err
			}
		case <-next:
		}
	}
	return nil, failure
}

// refusal is a server's own word that this identity may not connect.
type refusal struct{ error }

func isRefusal(err error) bool { return errors.As(err, new(refusal)) }

// reach connects to one server, by the shortest way.
func (c Credentials) reach(ctx context.Context, url, name string, key nkeys.KeyPair) (*Conn, error) {
	if c.Within != nil {
		if s := c.Within(url); s != nil {
			if err := s.Admit(c.Identity.Peer); err != nil {
				return nil, err
			}
			return s.InProcess(c)(name)
		}
	}
	return c.dialOne(ctx, url, label(c.Identity.Peer)+" "+name, key)
}

func (c Credentials) dialOne(ctx context.Context, url, name string, key nkeys.KeyPair) (*Conn, error) {
	way := &way{ctx: ctx}
	var handshake tls.ConnectionState
	conn, err := connect(url, name, key, append(c.secure(), keepHandshake(&handshake), nats.SetCustomDialer(way))...)
	stays := way.release()
	alert, _ := errors.AsType[*net.OpError](err)
	switch {
	// The other side of TLS tells only that it refuses.
	case alert != nil && alert.Op == "remote error":
		return nil, refusal{fmt.Errorf("the message bus at %s refused the certificate of %v; its log says why", url, c.Identity)}
	case err != nil:
		return nil, err
	case !stays: // another server was faster
		conn.Close()
		return nil, ctx.Err()
	}
	conn.way, conn.identity, conn.url, conn.handshake = way, c.Identity, url, handshake
	return conn, nil
}

// keepHandshake stores what the server showed. It goes after the options of secure.
func keepHandshake(to *tls.ConnectionState) nats.Option {
	return func(o *nats.Options) error {
		verify := o.TLSConfig.VerifyConnection
		o.TLSConfig.VerifyConnection = func(s tls.ConnectionState) error {
			*to = s
			return verify(s)
		}
		return nil
	}
}

// secure is TLS as these credentials' owner.
func (c Credentials) secure() []nats.Option {
	return []nats.Option{nats.Secure(c.Identity.ClientTLS([]string{protocol}, "", certs.Coordinator, certs.Broker)), nats.TLSHandshakeFirst()}
}

// way is the one TCP connection below a Conn. The client asks no context while it
// greets a server, and waits for its lock while it writes: closing the socket is
// what ends both at once.
type way struct {
	ctx  context.Context // of the dial
	stop func() bool

	mu   sync.Mutex
	conn net.Conn
}

// Dial implements nats.CustomDialer.
func (w *way) Dial(network, address string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	conn, err := d.DialContext(w.ctx, network, address)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	w.conn = conn
	w.mu.Unlock()
	w.stop = context.AfterFunc(w.ctx, w.cut)
	return conn, nil
}

// release ends the dial's hold on the connection, and says whether it is whole.
func (w *way) release() bool { return w.stop == nil || w.stop() }

func (w *way) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.conn != nil {
		_ = w.conn.Close()
	}
}
