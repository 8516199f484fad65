// Package bus is the message bus of a run: an embedded NATS server, its users,
// and connections to it.
//
// Every user proves itself with its identity (package certs): its Ed25519 key is
// its nkey, and over TCP its certificate, too, on both sides of TLS 1.3. A worker
// may publish only on the subjects that carry its own name and hear only what is
// meant for it (wire.Subjects); coordinators may do all. Goroutines connect in
// process, without TLS.
package bus

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

const (
	account      = "dploda"
	startTimeout = 10 * time.Second

	// What TLS connections are for.
	protocol      = "dploda-nats/1"
	routeProtocol = "dploda-nats-route/1"

	// maxConnections is far above what a cluster's nodes open.
	maxConnections = 4096

	// routeRetries is how often, a second apart, a server that others told of is
	// tried. Those in Options.Routes are tried for ever.
	routeRetries = 120

	// The log tells of the first attempt in vain and of each routeReports-th.
	routeReports = 600

	// A peer that vanished without closing its connection is noticed after
	// (pings+1) intervals; NATS' own default takes minutes. A ping waits behind
	// what is queued for its connection: over a slow network a vector takes its
	// time. So connections may be silent for 30 s, and so may a write last.
	pingInterval  = 2 * time.Second
	maxPings      = 14
	writeDeadline = (maxPings + 1) * pingInterval
	// A process that was stopped, by Ctrl-Z, for longer than that would cut its own
	// connections when it goes on: within a process nothing else delays a write.
	noDeadline = 365 * 24 * time.Hour

	// One that carries little (Watched) tells after 2.5 s that its server stopped:
	// a little later than a coordinator gives up a silent worker. A client that was
	// itself starved of its processor counts no ping meanwhile.
	watchedInterval = 500 * time.Millisecond
	watchedPings    = 4

	// maxPending bounds what the server buffers for one connection. The largest
	// burst is a whole exact sum on its way to the coordinator, which no credit
	// window slows down; beyond the bound the server would drop the connection.
	maxPending = 512 << 20

	maxPayload = wire.MaxMessage + 4096
)

// Watched begins the names of connections that carry little and by which a
// worker notices that its server is gone.
const Watched = "beat"

// Loopback is a free port for processes of this machine.
const Loopback = "127.0.0.1:0"

// Options configure a Server.
type Options struct {
	Run      string          // token of the run's subjects, wire.ValidName
	Identity *certs.Identity // the server's own, a coordinator's
	Listen   string          // host:port for other processes, such as Loopback; empty opens no port
	Logger   *slog.Logger    // the server's warnings and errors, permission violations included; nil drops them

	// RouteListen is host:port for the servers of the other coordinators, and
	// Routes is where they listen. Of any two servers one needs the other's: what
	// they tell each other of the rest connects most of them, not all. Empty for a
	// server that stands alone.
	RouteListen string
	Routes      []string
	// RouteAdvertise is host:port under which the servers tell each other of
	// RouteListen, where it is reached under another; empty for RouteListen itself.
	RouteAdvertise string

	// Alarm is told, from one goroutine, what a worker did that it may not; it has
	// been shut out by then. Nil ignores it.
	Alarm func(worker, what string)

	connections int           // in tests, in place of maxConnections
	deadline    time.Duration // in tests, in place of writeDeadline
}

// Server is an embedded NATS server.
type Server struct{ serverMethods }

// serverMethods keeps nats-server's types out of Server: the compiler instantiates their
// generics again in every package that can reach them, at half a second each.
type serverMethods interface {
	Managed
	Admit(certs.Peer) error
	Credentials(worker *certs.Identity) Credentials
	InProcess(Credentials) Dialer
	RouteAddr() string
	URL() string
}

type embedded struct {
	run    string
	nats   *server.Server
	users  *users
	guard  *guard
	system nkeys.KeyPair // of the user that hears the server's own events
	down   sync.Once

	pulses
}

// Start starts a server.
func Start(o Options) (*Server, error) {
	if !wire.ValidName(o.Run) {
		return nil, fmt.Errorf("%q cannot name a run on the message bus", o.Run)
	}
	if o.Identity == nil || o.Identity.Role != certs.Coordinator {
		return nil, errors.New("the message bus needs the identity of a coordinator")
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	s := &embedded{run: o.Run, users: &users{run: o.Run, identity: o.Identity, log: o.Logger, admitted: map[string]certs.Peer{}, forbidden: map[string]bool{}}}
	between := &routes{identity: o.Identity, log: o.Logger}
	options, err := serverOptions(o, s.users, between)
	if err != nil {
		return nil, err
	}
	n, err := server.NewServer(options)
	if err != nil {
		return nil, fmt.Errorf("the message bus cannot start: %w", err)
	}
	s.guard = &guard{server: n, routes: between, users: s.users, alarm: o.Alarm, seen: make(chan violation, maxViolations)}
	if o.Alarm == nil {
		s.guard.alarm = func(string, string) {}
	}
	n.SetLoggerV2(logger{o.Logger, s.guard}, false, false, false)
	s.nats = n
	if err := s.admitOwn(); err != nil {
		return nil, err
	}
	n.Start()
	if !n.ReadyForConnections(startTimeout) {
		s.Shutdown()
		return nil, fmt.Errorf("the message bus was not ready within %v", startTimeout)
	}
	own, err := s.inProcess(s.Identity(), "guard", nats.NoEcho())
	if err == nil {
		err = s.guard.start(own)
	}
	if err == nil {
		own, err = s.Connect("pulse")
	}
	if err == nil {
		err = s.beat(own, s.Identity().Name)
	}
	if err != nil {
		s.Shutdown()
		return nil, err
	}
	return &Server{s}, nil
}

func serverOptions(o Options, auth server.Authentication, between *routes) (*server.Options, error) {
	work, system := server.NewAccount(account), server.NewAccount("system")
	n := &server.Options{
		ServerName:                 "dploda-" + o.Identity.Name, // one to a cluster
		Host:                       "127.0.0.1",
		Port:                       server.RANDOM_PORT,
		DontListen:                 o.Listen == "",
		NoSigs:                     true, // else it calls os.Exit on a signal
		Accounts:                   []*server.Account{work, system},
		SystemAccount:              system.Name,
		CustomClientAuthentication: auth,
		AlwaysEnableNonce:          true, // what users sign to prove their key
		MaxConn:                    cmp.Or(o.connections, maxConnections),
		MaxPayload:                 maxPayload,
		MaxPending:                 maxPending,
		PingInterval:               pingInterval,
		MaxPingsOut:                maxPings,
		WriteDeadline:              cmp.Or(o.deadline, writeDeadline),
		ReconnectErrorReports:      routeReports,
	}
	var err error
	if o.Listen != "" {
		if n.Host, n.Port, err = listenOn(o.Listen); err != nil {
			return nil, err
		}
		// Not without a port: there TLS would only delay connections in process.
		n.TLSConfig = o.Identity.ServerTLS([]string{protocol}, certs.Coordinator, certs.Worker, certs.Sampler)
		n.TLSHandshakeFirst = true // nothing is said in the clear
		n.TLSTimeout = dialTimeout.Seconds()
	} else {
		n.WriteDeadline = noDeadline
	}
	if o.RouteListen == "" {
		if len(o.Routes) > 0 {
			return nil, errors.New("the message bus needs a port of its own for the other coordinators' servers")
		}
		return n, nil
	}
	n.Cluster = server.ClusterOpts{
		Name:           o.Identity.Cluster,
		Advertise:      o.RouteAdvertise,
		NoAdvertise:    true, // clients have their addresses from dploda
		ConnectRetries: routeRetries,
		PingInterval:   pingInterval,
		MaxPingsOut:    maxPings,
		TLSConfig:      between.tls(),
		TLSTimeout:     dialTimeout.Seconds(),
	}
	if n.Cluster.Host, n.Cluster.Port, err = listenOn(o.RouteListen); err != nil {
		return nil, err
	}
	for _, r := range o.Routes {
		if _, _, err := net.SplitHostPort(r); err != nil {
			return nil, fmt.Errorf("%q is no address of a message bus: use host:port", r)
		}
		n.Routes = append(n.Routes, &url.URL{Scheme: "nats-route", Host: r})
	}
	return n, nil
}

// listenOn takes an address apart, and turns the server's silence about a port
// in use into a sentence.
func listenOn(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err == nil {
		port, err = strconv.Atoi(text)
	}
	if err != nil {
		return "", 0, fmt.Errorf("%q is no address for the message bus: use host:port", address)
	}
	if host == "" {
		host = "0.0.0.0"
	}
	if port == 0 {
		return host, server.RANDOM_PORT, nil
	}
	l, err := net.Listen("tcp", net.JoinHostPort(host, text))
	if err != nil {
		return "", 0, fmt.Errorf("port %d of %s cannot be used for the message bus (%w); choose another, or 0 for any free one", port, host, err)
	}
	return host, port, l.Close()
}

// admitOwn lets the coordinator connect in process, and the user that hears the
// server's own events.
func (s *embedded) admitOwn() error {
	var err error
	if s.system, err = nkeys.CreateUser(); err != nil {
		return err
	}
	if s.users.system, err = s.system.PublicKey(); err != nil {
		return err
	}
	if s.users.events, err = s.nats.LookupAccount("system"); err != nil { // the server's own copies
		return fmt.Errorf("the message bus has no system account: %w", err)
	}
	if s.users.account, err = s.nats.LookupAccount(account); err != nil {
		return fmt.Errorf("the message bus has no account for the run: %w", err)
	}
	return s.Admit(s.users.identity.Peer)
}

// Identity is the server's own.
func (s *embedded) Identity() *certs.Identity { return s.users.identity }

// Run is the token of the run's subjects.
func (s *embedded) Run() string { return s.run }

// URL is where other processes connect; empty when the server does not listen.
func (s *embedded) URL() string {
	if addr := s.nats.Addr(); addr != nil {
		return "nats://" + addr.String()
	}
	return ""
}

// RouteAddr is where the servers of other coordinators connect; empty for a
// server that stands alone.
func (s *embedded) RouteAddr() string {
	if addr := s.nats.ClusterAddr(); addr != nil {
		return addr.String()
	}
	return ""
}

// Ended is closed when the server serves nobody any more: after Shutdown, or when it
// ended by itself, which its owner must mend.
func (s *embedded) Ended() <-chan struct{} { return s.guard.conn.Closed() }

// Shutdown closes all connections and returns when every goroutine of the
// server has ended. It may be called more than once.
func (s *embedded) Shutdown() {
	s.down.Do(func() {
		s.guard.stop()
		s.still()
		s.nats.Shutdown()
		s.nats.WaitForShutdown()
	})
}

// logger passes the server's warnings and errors on, and violations to the guard.
type logger struct {
	to    *slog.Logger
	guard *guard
}

func (l logger) Noticef(string, ...any) {}
func (l logger) Debugf(string, ...any)  {}
func (l logger) Tracef(string, ...any)  {}
func (l logger) Warnf(format string, v ...any) {
	for _, known := range []string{
		"solicited routes will not be verified", // they are, by what certificates say of role and cluster
		`not using "TLS Handshake First"`,       // all of ours do
	} {
		if strings.Contains(format, known) {
			return
		}
	}
	l.to.Warn("message bus: " + fmt.Sprintf(format, v...))
}
func (l logger) Errorf(format string, v ...any) {
	l.guard.hear(format, v)
	l.to.Error("message bus: " + fmt.Sprintf(format, v...))
}
func (l logger) Fatalf(format string, v ...any) { l.Errorf(format, v...) }
