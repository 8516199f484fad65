package bus

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"syscall"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/dploda/dploda/internal/network/certs"
)

// routes knows the connections between this server and those of other
// coordinators, in order to cut those of one whose certificate is revoked: the
// server has no way to close a route.
type routes struct {
	identity *certs.Identity
	log      *slog.Logger

	mu  sync.Mutex
	in  map[net.Conn]tls.ConnectionState // that others have opened
	out map[string]tls.ConnectionState   // others to whom this server has opened some, by their certificates
	to  map[string]route                 // as Resumed saw them last, by the other server's name
}

// route is the connections with another server, of which a server keeps several.
type route struct {
	server string // its id, a new one after each start
	conns  map[uint64]bool
	gone   int // that have no successor yet
}

// tls is one configuration for both sides: each takes coordinators only.
func (r *routes) tls() *tls.Config {
	r.in, r.out = map[net.Conn]tls.ConnectionState{}, map[string]tls.ConnectionState{}
	c := r.identity.ServerTLS([]string{routeProtocol}, certs.Coordinator)
	verify := c.VerifyConnection
	inward := c.Clone()
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if err := verify(s); err != nil {
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.out[string(s.PeerCertificates[0].Raw)] = s
		return nil
	}
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) { // of those who connect here
		one := inward.Clone()
		one.VerifyConnection = func(s tls.ConnectionState) error {
			if err := verify(s); err != nil {
				return err
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			r.in[hello.Conn] = s
			return nil
		}
		return one, nil
	}
	return c
}

// recheck cuts the routes of revoked certificates. Which of the connections that
// this server has opened are theirs is not known: all of these are cut, and the
// others' come back within a second or two.
func (r *routes) recheck(s *server.Server) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for conn, state := range r.in {
		switch {
		case closed(conn):
			delete(r.in, conn)
		case r.revoked(state):
			delete(r.in, conn)
			_ = conn.Close()
		}
	}
	cut := false
	for name, state := range r.out {
		if r.revoked(state) {
			delete(r.out, name)
			cut = true
		}
	}
	if !cut {
		return
	}
	list, err := s.Routez(nil)
	if err != nil {
		return // the server ends
	}
	for _, route := range list.Routes {
		if !route.DidSolicit {
			continue
		}
		if err := hangUp(net.JoinHostPort(route.IP, strconv.Itoa(route.Port))); err != nil {
			r.log.Error("message bus: a route to another coordinator could not be cut; restart this one", "error", err)
		}
	}
}

func (r *routes) revoked(s tls.ConnectionState) bool {
	_, err := r.identity.ConnectionPeer(s)
	if !errors.Is(err, certs.ErrRevoked) {
		return false
	}
	r.log.Warn("message bus: the connections between this server and another coordinator's were cut", "error", err)
	return true
}

// Resumed reports whether connections with another server that lives have broken and
// come back since it was asked last. What was on its way between the two servers then is
// lost, and nobody was told: a client's connection closes only if it breaks itself.
func (s *embedded) Resumed() (resumed bool) {
	list, err := s.nats.Routez(nil)
	if err != nil {
		return false // the server ends
	}
	r := s.guard.routes
	r.mu.Lock()
	defer r.mu.Unlock()
	now := map[string]route{}
	for _, c := range list.Routes {
		if now[c.RemoteName].server != c.RemoteID {
			now[c.RemoteName] = route{server: c.RemoteID, conns: map[uint64]bool{}}
		}
		now[c.RemoteName].conns[c.Rid] = true
	}
	for name, before := range r.to {
		after, there := now[name]
		if there && after.server != before.server {
			continue // its clients' connections ended with it
		}
		after.server, after.gone = before.server, before.gone
		for id := range before.conns {
			if !after.conns[id] {
				after.gone++
			}
		}
		for id := range after.conns {
			if !before.conns[id] && after.gone > 0 {
				after.gone--
				resumed = true
			}
		}
		now[name] = after
	}
	r.to = now
	return resumed
}

// closed reports whether a connection was closed on this side.
func closed(c net.Conn) bool {
	s, ok := c.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := s.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}
