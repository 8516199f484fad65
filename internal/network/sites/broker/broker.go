// Package broker is the embedded NATS server of `dploda relay`: websockets on one port.
package broker

import (
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/transport"
)

const (
	startTimeout = 10 * time.Second
	// handshakeTimeout and writeTimeout are for slow links; NATS allows 2 and 10 s.
	handshakeTimeout, writeTimeout = 10 * time.Second, time.Minute
	maxConnections                 = 1024
	maxSubscriptions               = 4 // of a connection, which needs one
)

// Options of Start.
type Options struct {
	Listen string      // host:port; port 0 takes a free one
	TLS    *tls.Config // nil: none
	Login  string      // that sites must give as transport.LoginVariable; "": none
}

// A Broker carries the messages of sites and of their relay.
type Broker struct {
	// URL is where sites of this machine connect.
	URL string
	// Relay is the one connection that may hear sites.Up and speak on sites.Down.
	Relay    *transport.Conn
	shutdown func()
}

// Start starts one.
func Start(o Options) (*Broker, error) {
	l, err := net.Listen("tcp", o.Listen) // the server would only log why it cannot
	if err != nil {
		return nil, fmt.Errorf("the relay cannot listen on %s: %w", o.Listen, err)
	}
	host, port, _ := net.SplitHostPort(o.Listen)
	ws := server.WebsocketOpts{Host: host, Port: server.RANDOM_PORT, TLSConfig: o.TLS, NoTLS: o.TLS == nil, HandshakeTimeout: handshakeTimeout}
	if port != "0" {
		ws.Port = l.Addr().(*net.TCPAddr).Port
	}
	if err := l.Close(); err != nil {
		return nil, err
	}
	users := users{relay: rand.Text(), login: o.Login}
	s, err := server.NewServer(&server.Options{
		ServerName: "dploda-relay", DontListen: true, NoSigs: true, NoLog: true, Websocket: ws,
		CustomClientAuthentication: users, AuthTimeout: handshakeTimeout.Seconds(),
		MaxConn: maxConnections, MaxSubs: maxSubscriptions, WriteDeadline: writeTimeout,
	})
	if err != nil {
		return nil, fmt.Errorf("the relay cannot start: %w", err)
	}
	b := &Broker{shutdown: func() { s.Shutdown(); s.WaitForShutdown() }}
	if s.Start(); !s.ReadyForConnections(startTimeout) {
		b.shutdown()
		return nil, errors.New("the relay did not come up on " + o.Listen)
	}
	b.URL, b.Relay = s.WebsocketURL(), &transport.Conn{Options: []nats.Option{nats.InProcessServer(s), nats.Token(users.relay)}}
	return b, nil
}

// Close ends all connections. Nothing may drive Relay any more.
func (b *Broker) Close() {
	b.Relay.Close()
	b.shutdown()
}

type users struct{ relay, login string }

// Check implements server.Authentication.
func (u users) Check(c server.ClientAuthentication) bool {
	given := c.GetOpts().Token
	if name := c.GetOpts().Username; name != "" {
		given = name + ":" + c.GetOpts().Password
	}
	is := func(secret string) bool { return subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1 }
	if is(u.relay) {
		return true
	}
	if u.login != "" && !is(u.login) {
		return false
	}
	c.RegisterUser(&server.User{Permissions: &server.Permissions{
		Publish:   &server.SubjectPermission{Allow: []string{sites.Up, sites.LobbyPrefix + ">"}},
		Subscribe: &server.SubjectPermission{Allow: []string{sites.Down, sites.LobbyPrefix + ">"}},
	}})
	return true
}
