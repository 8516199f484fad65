package bus

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// ExternalConfig is what nats-server must be configured with to be the message
// bus of these nodes: users with the permissions that an embedded server gives.
func ExternalConfig(nodes []certs.Peer) string {
	var users strings.Builder
	for _, p := range nodes {
		switch p.Role {
		case certs.Coordinator:
			fmt.Fprintf(&users, "    { nkey: %s } # coordinator %s\n", publicKey(p.Key), p.Name)
		case certs.Worker:
			publishes, subscribes := subjectsOf(p, "*")
			fmt.Fprintf(&users, "    { nkey: %s, permissions: { # worker %s\n      publish: { allow: [%s] }\n      subscribe: { allow: [%s] } } }\n",
				publicKey(p.Key), p.Name, quoted(publishes), quoted(subscribes))
		}
	}
	return fmt.Sprintf(`# For a NATS server (2.10.4 or newer) that carries dploda's messages.
# The certificate is that of a broker: dploda certs issue DIR --role broker --name NAME
tls {
  cert_file: "node.crt"
  key_file: "node.key"
  ca_file: "authority.crt"
  verify: true
  handshake_first: true
  timeout: %g
}
max_payload: %d
max_pending: %d
ping_interval: %q
ping_max: %d
write_deadline: %q
accounts {
  %s { users: [
%s  ] }
}
`, dialTimeout.Seconds(), maxPayload, maxPending, pingInterval, maxPings, writeDeadline, account, users.String())
}

func quoted(subjects []string) string {
	q := make([]string, len(subjects))
	for i, s := range subjects {
		q[i] = fmt.Sprintf("%q", s)
	}
	return strings.Join(q, ", ")
}

// External is a NATS server, or a cluster of them, that somebody else runs.
type External struct {
	run  string
	self Credentials
	pulses

	ended  chan struct{}
	ending sync.Once
}

// NewExternal is the message bus at urls for a coordinator.
func NewExternal(run string, urls []string, coordinator *certs.Identity) (*External, error) {
	if !wire.ValidName(run) {
		return nil, fmt.Errorf("%q cannot name a run on the message bus", run)
	}
	return &External{run: run, self: Credentials{URLs: urls, Run: run, Identity: coordinator}, ended: make(chan struct{})}, nil
}

// probeTimeout bounds one question of a probe.
const probeTimeout = 5 * time.Second

// remedy ends the sentence of every probe.
const remedy = "configure it with what 'dploda certs nats-config' prints"

// Probe tries, as the coordinator, what the servers must and must not allow. One of
// several may be away.
func (e *External) Probe() error {
	var away error
	reached := false
	for _, url := range e.self.URLs { // each, though connections take the first that answers
		switch err := e.probe(url); {
		case errors.As(err, new(unreachable)):
			away = err
		case err != nil:
			return err
		default:
			reached = true
		}
	}
	if reached {
		return nil
	}
	return away
}

func (e *External) probe(url string) error {
	c, err := e.self.calm(url)
	if err != nil {
		return err
	}
	defer func() { c.Close(); <-c.Closed() }()
	if got := c.MaxPayload(); got < maxPayload {
		return fmt.Errorf("the NATS server at %s takes messages of %d bytes, and dploda's have up to %d: %s", url, got, maxPayload, remedy)
	}
	s := wire.Subjects{Run: e.run}
	for _, subject := range []string{s.AllUp(), s.AllBeats(), s.AllShards(), s.All()} {
		if _, err := c.SubscribeSync(subject); err != nil {
			return err
		}
	}
	_ = c.Publish(s.Down(nobody, nobody), nil)
	err = c.FlushTimeout(probeTimeout)
	if c.LastError() != nil {
		err = c.LastError()
	}
	if err != nil {
		return fmt.Errorf("the NATS server at %s does not let %v do what coordinators must (%w): %s", url, e.self.Identity, err, remedy)
	}
	return e.strangerIsRefused(url)
}

// strangerIsRefused comes without a key, with the coordinator's own certificate.
func (e *External) strangerIsRefused(url string) error {
	c, err := nats.Connect(url, append(e.self.secure(), nats.Timeout(dialTimeout), nats.NoReconnect())...)
	if err != nil {
		return nil
	}
	c.Close()
	return fmt.Errorf("the NATS server at %s lets in who shows no key, as one of its users: %s", url, remedy)
}

// calm is a connection that a violation does not close.
func (c Credentials) calm(url string) (*Conn, error) {
	key, err := userKey(c.Identity)
	if err != nil {
		return nil, err
	}
	ignore := nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})
	n, err := connect(url, label(c.Identity.Peer)+" probe", key, append(c.secure(), ignore)...)
	if errors.Is(err, nats.ErrNkeysNotSupported) {
		err = fmt.Errorf("the NATS server at %s has no users with keys: %s", url, remedy)
	}
	return n, err
}

// nobody is the name of no worker, and a session of none.
const nobody = "dploda-probe"

// Probe tries, as a worker on a bus that is not dploda's own, whether the server
// would let it pass for another worker. An embedded server needs no probe, and
// would take it for an attack.
func (c Credentials) Probe() error {
	first, err := c.Dial("probe")
	if err != nil {
		return err
	}
	first.Close()
	<-first.Closed()
	if first.way == nil { // the server is this process's own
		return nil
	}
	if peer, err := c.Identity.ConnectionPeer(first.handshake); err != nil || peer.Role != certs.Broker {
		return err
	}
	url := first.url
	n, err := c.calm(url)
	if err != nil {
		return err
	}
	defer func() { n.Close(); <-n.Closed() }()
	s := wire.Subjects{Run: c.Run}
	for _, try := range []struct {
		what string
		do   func() error
	}{
		{"speak for other workers", func() error { return n.Publish(s.Ring(nobody, nobody, 0, 0), nil) }},
		{"hear what is meant for other workers", func() error { _, err := n.SubscribeSync(s.Down(nobody, nobody)); return err }},
	} {
		earlier := n.LastError() // of the attempt before
		if err := try.do(); err != nil {
			return err
		}
		if err := n.FlushTimeout(probeTimeout); err != nil {
			return fmt.Errorf("the NATS server at %s: %w", url, err)
		}
		// The server says so before it answers the flush.
		if err := n.LastError(); !errors.Is(err, nats.ErrPermissionViolation) || errors.Is(err, earlier) {
			return fmt.Errorf("the NATS server at %s lets %v %s: %s", url, c.Identity, try.what, remedy)
		}
	}
	return nil
}

// Open connects to one of the servers, to know which coordinators are heard over it.
// Shutdown ends that.
func (e *External) Open() error {
	conn, err := e.Connect(Watched)
	if err != nil {
		return err
	}
	return e.beat(conn, e.self.Identity.Name)
}

// Ended is closed when a connection to one of the servers is lost: others may be there.
func (e *External) Ended() <-chan struct{} { return e.ended }

// Shutdown leaves the servers.
func (e *External) Shutdown() { e.still() }

// Run implements Bus.
func (e *External) Run() string { return e.run }

// Identity implements Bus.
func (e *External) Identity() *certs.Identity { return e.self.Identity }

// Connect implements Bus.
func (e *External) Connect(name string) (*Conn, error) {
	conn, err := e.self.Dial(name)
	if err == nil {
		conn.whenLost(func() { e.ending.Do(func() { close(e.ended) }) })
	}
	return conn, err
}

// WatchDisconnects implements Bus: others' servers do not tell, and a worker's
// death is known by its heartbeats.
func (e *External) WatchDisconnects(func(Disconnect)) (*Conn, error) { return nil, nil }
