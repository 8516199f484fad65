// Package peer is the one port of a coordinator that others reach it at. All of
// it is TLS 1.3 with certificates of the cluster; what a connection speaks is
// agreed in its handshake (ALPN): raft between coordinators, or HTTP.
package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

// What the port speaks.
const (
	raftProtocol  = "dploda-raft/3" // raft after a Handshake
	http1Protocol = "http/1.1"      // not HTTP/2, where one stranger's connection holds many requests
)

const (
	// A handshake takes a few ms on a machine that is not overloaded.
	handshakeTime = 5 * time.Second
	// These bound the memory and files that strangers can hold, during a handshake
	// and after one without a certificate. Beyond them the oldest gives way: who
	// means to speak has long finished.
	maxHandshakes = 256
	maxStrangers  = 64
	// How long HTTP requests under way may take to end when the port closes.
	closeTime = 2 * time.Second
)

// keepAlive finds out that a machine at the other end is gone.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 3 * time.Second, Count: 3}

// Options say where a port listens.
type Options struct {
	Listen    string // HOST:PORT or :PORT
	Advertise string // where others reach it; empty means Listen
	Identity  *certs.Identity
	// Enroller signs certs.ServerName where the identity's certificate lacks it; nil: clients
	// that check that name refuse such a coordinator.
	Enroller *certs.Authority
	Logger   *slog.Logger
	// Reads replaces LogVersion in tests of clusters of two releases.
	Reads int
}

// Port is an open port. It is safe for concurrent use.
type Port struct {
	id        *certs.Identity
	listener  net.Listener
	advertise address
	tls       *tls.Config
	refused   refusals
	raft      *RaftLayer
	http      *queue
	server    *http.Server
	standing  *standing
	stop      chan struct{}

	mu      sync.Mutex
	closed  bool
	pending crowd // in handshake
	strange crowd // without a certificate
	clients map[string]*http.Client
	running sync.WaitGroup
}

// Listen opens the port. Until Serve is called HTTP requests wait.
func Listen(o Options) (*Port, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	config := net.ListenConfig{KeepAliveConfig: keepAlive}
	listener, err := config.Listen(context.Background(), "tcp", o.Listen)
	if err != nil {
		return nil, explain(o.Listen, err)
	}
	advertise, err := advertised(o, listener.Addr())
	if err != nil {
		listener.Close()
		return nil, err
	}
	protocols := []certs.Protocol{ // the preferred one first
		{Name: raftProtocol, Roles: []certs.Role{certs.Coordinator}},
		{Name: http1Protocol, Anonymous: true, Unnamed: true},
	}
	p := &Port{
		id: o.Identity, listener: listener, advertise: advertise,
		tls:      o.Identity.PortTLS(protocols...),
		refused:  refusals{logger: o.Logger},
		http:     newQueue(advertise),
		clients:  map[string]*http.Client{},
		standing: &standing{id: o.Identity, log: o.Logger}, stop: make(chan struct{}),
		pending: crowd{max: maxHandshakes},
		strange: crowd{max: maxStrangers},
	}
	if err := o.Identity.AnswerByName(p.tls, o.Enroller); err != nil {
		o.Logger.Info("programs that check the name "+certs.ServerName+" refuse this coordinator", "cause", err)
	}
	p.raft = &RaftLayer{
		queue: newQueue(advertise), standing: p.standing, config: o.Identity.ClientTLS([]string{raftProtocol}, "", certs.Coordinator),
		peers: newPeers(o),
	}
	p.running.Go(p.accept)
	p.running.Go(func() { p.standing.watch(p.stop) })
	return p, nil
}

// explain says what a person can do about an address that cannot be listened on.
func explain(listen string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("--listen %s: another process listens on this port; stop it or choose another port", listen)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("--listen %s: this machine has no such address; choose one of its own or leave the host away", listen)
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("--listen %s: this user may not listen on this port; choose one above 1023", listen)
	}
	return fmt.Errorf("--listen %s: this is not an address to listen on, such as :7070 or 10.0.0.1:7070 (%w)", listen, err)
}

// address is a HOST:PORT as others use it.
type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

func advertised(o Options, bound net.Addr) (address, error) {
	if o.Advertise != "" {
		if host, port, err := net.SplitHostPort(o.Advertise); err != nil || host == "" || port == "" || port == "0" {
			return "", fmt.Errorf("--advertise %s: give the HOST:PORT at which others reach this coordinator", o.Advertise)
		}
		return address(o.Advertise), nil
	}
	tcp := bound.(*net.TCPAddr)
	if tcp.IP.IsUnspecified() {
		return "", fmt.Errorf("--listen %s does not say where others reach this coordinator; give --advertise HOST:PORT too", o.Listen)
	}
	// A name stays a name: an address may change.
	if host, _, err := net.SplitHostPort(o.Listen); err == nil && host != "" {
		return address(net.JoinHostPort(host, fmt.Sprint(tcp.Port))), nil
	}
	return address(tcp.String()), nil
}

// Addr is where others reach the port.
func (p *Port) Addr() string { return string(p.advertise) }

// RaftLayer is the part of the port that speaks raft.
func (p *Port) RaftLayer() *RaftLayer { return p.raft }

func (p *Port) accept() {
	for {
		conn, err := p.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // no file descriptor left, for instance: others may free some
			p.refused.add(err)
			time.Sleep(50 * time.Millisecond)
			continue
		}
		p.mu.Lock()
		if p.closed {
			p.mu.Unlock()
			conn.Close()
			return
		}
		p.pending.add(conn)
		p.running.Go(func() { p.welcome(conn) })
		p.mu.Unlock()
	}
}

// welcome does the handshake of one connection and hands it on.
func (p *Port) welcome(raw net.Conn) {
	conn := tls.Server(raw, p.tls)
	ctx, cancel := context.WithTimeout(context.Background(), handshakeTime)
	err := conn.HandshakeContext(ctx)
	speaks := cmp.Or(conn.ConnectionState().NegotiatedProtocol, http1Protocol)
	if err == nil && speaks != http1Protocol {
		err = p.raft.meet(ctx, conn)
	}
	cancel()
	p.mu.Lock()
	p.pending.remove(raw)
	if err == nil && len(conn.ConnectionState().PeerCertificates) == 0 {
		p.strange.add(conn)
	} else if err == nil {
		p.standing.add(conn)
	}
	p.mu.Unlock()
	if err != nil {
		if !errors.As(err, new(versionError)) { // of which the log has its own word
			p.refused.add(err)
		}
		raw.Close()
		return
	}
	q := p.http
	if speaks != http1Protocol {
		q = p.raft.queue
	}
	if !q.put(conn) {
		raw.Close()
		p.raft.forget(conn)
		p.forget(conn)
	}
}

// forget ends the watch over a connection that is closed.
func (p *Port) forget(conn net.Conn) {
	if c, ok := conn.(*tls.Conn); ok {
		p.standing.remove(c)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.strange.remove(conn)
}

// Close stops the port, also its raft layer, and waits for all that it started.
func (p *Port) Close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil
	}
	p.closed = true
	close(p.stop)
	server := p.server
	p.pending.closeAll()
	p.mu.Unlock()
	err := p.listener.Close()
	_ = p.raft.Close()
	if server != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeTime)
		if server.Shutdown(ctx) != nil {
			_ = server.Close()
		}
		cancel()
	}
	_ = p.http.Close()
	p.running.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.clients {
		c.CloseIdleConnections()
	}
	return err
}
