// Package transport drives the machines of package sites over one outbound NATS connection, which
// may be a websocket and pass a proxy. It needs no secrecy and no reliability of that connection.
package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/sites"
)

const (
	dialTimeout = 10 * time.Second
	// A ping waits behind a window of chunks, for which these allow 200 kbit/s.
	pingInterval, maxPings = 10 * time.Second, 4
	writeTimeout           = time.Minute
	// maxBackoff between attempts to connect, in ticks.
	maxBackoff = 8
	// What is received beyond these is dropped, and sent again.
	pendingMessages, pendingBytes = 16 << 10, 64 << 20
)

// A Conn is a sites.Transport, for one goroutine. It connects when it is first driven.
type Conn struct {
	// Address is the URL of the NATS server.
	Address string
	// Login is a token or USER:PASSWORD, unless LoginVariable is set.
	Login string
	// Unattended keeps trying after an error that no attempt mends, for a service whose operator may mend it later.
	// Otherwise Drive returns such an error, unless the server has been reached before.
	Unattended bool
	// Tick is the machines' interval; 0 means a second.
	Tick time.Duration
	// Options take the place of those from the environment.
	Options []nats.Option

	session       *session
	problem       error
	reached       bool
	backoff, wait int // in ticks
}

// A session is one connection with its subscription.
type session struct {
	*nats.Conn
	subject  string
	messages chan *nats.Msg
	failures chan error
	cut      context.CancelFunc // closes the socket, which ends a write that waits
	ended    <-chan struct{}
}

// Drive implements sites.Transport.
func (c *Conn) Drive(ctx context.Context, subject string, m sites.Machine) error {
	if c.session != nil && (c.session.subject != subject || c.session.IsClosed()) {
		c.Close()
	}
	ticker := time.NewTicker(cmp.Or(c.Tick, time.Second))
	defer ticker.Stop()
	c.tick(ctx, subject, m)
	for !m.Done() {
		if c.hopeless() {
			return fmt.Errorf("the relay %w", c.problem)
		}
		var messages <-chan *nats.Msg
		var failures <-chan error
		if c.session != nil {
			messages, failures = c.session.messages, c.session.failures
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-ticker.C:
			c.tick(ctx, subject, m)
		case in := <-messages:
			c.publish(ctx, m.Receive(sites.Message{Subject: in.Subject, Data: in.Data}))
		case err := <-failures:
			c.fail(err)
		}
	}
	return nil
}

func (c *Conn) tick(ctx context.Context, subject string, m sites.Machine) {
	if c.wait--; c.session == nil && c.wait <= 0 {
		if err := c.connect(ctx, subject); err != nil {
			c.fail(err)
		}
	} else if c.session != nil {
		c.problem, c.backoff = nil, 0 // it has lasted
	}
	if ctx.Err() == nil && !c.hopeless() {
		c.publish(ctx, m.Tick(c.problem))
	}
}

// hopeless reports whether the settings are wrong. Once they have worked, any error may be that of a passing change.
func (c *Conn) hopeless() bool {
	_, is := errors.AsType[permanent](c.problem)
	return is && !c.reached && !c.Unattended
}

func (c *Conn) publish(ctx context.Context, out []sites.Message) {
	if c.session == nil || len(out) == 0 {
		return
	}
	defer context.AfterFunc(ctx, c.session.cut)()
	for _, m := range out {
		if err := c.session.Publish(m.Subject, m.Data); err != nil {
			c.fail(err)
			return
		}
	}
}

func (c *Conn) fail(err error) {
	c.drop()
	c.backoff = min(max(1, 2*c.backoff), maxBackoff)
	c.wait = c.backoff
	c.problem = fmt.Errorf("%s: %w", c.Address, explain("this address", err))
}

func (c *Conn) connect(ctx context.Context, subject string) (err error) {
	life, cut := context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, cut)()
	s := &session{subject: subject, messages: make(chan *nats.Msg), failures: make(chan error, 1), cut: cut, ended: life.Done()}
	options := c.Options
	if options == nil {
		options = loginOptions(c.Login)
	}
	d, address := newDialer(life, c.Address)
	s.Conn, err = d.connect(address, append([]nats.Option{
		nats.NoReconnect(), nats.NoEcho(), nats.Timeout(dialTimeout), nats.FlusherTimeout(writeTimeout),
		nats.PingInterval(pingInterval), nats.MaxPingsOutstanding(maxPings),
		nats.SkipHostLookup(), // behind a proxy, names may not resolve
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { s.fail(err) }),
		nats.ClosedHandler(func(*nats.Conn) { s.fail(errors.New("the connection was lost")) }),
	}, options...))
	if err != nil {
		cut()
		return d.explain(err)
	}
	c.reached = true
	c.session = s
	sub, err := s.Subscribe(subject, s.deliver)
	if err != nil {
		return err
	}
	return sub.SetPendingLimits(pendingMessages, pendingBytes)
}

func (s *session) deliver(m *nats.Msg) {
	select {
	case s.messages <- m:
	case <-s.ended:
	}
}

// fail keeps the first cause.
func (s *session) fail(err error) {
	if errors.Is(err, nats.ErrSlowConsumer) {
		return
	}
	select {
	case s.failures <- err:
	default:
	}
}

// Close gives what was published a moment to leave. The Conn may be driven again.
func (c *Conn) Close() {
	if c.session != nil {
		defer time.AfterFunc(time.Second, c.session.cut).Stop()
		_ = c.session.FlushTimeout(time.Second) // any message may be lost
	}
	c.drop()
}

func (c *Conn) drop() {
	if c.session != nil {
		c.session.cut()
		c.session.Close()
		c.session = nil
	}
}
