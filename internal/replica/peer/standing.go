package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

// recheckEvery is how long a connection may outlive its certificate's revocation.
const recheckEvery = 5 * time.Second

// standing are the port's connections with nodes that have shown a certificate, both
// those that came and those that were made.
type standing struct {
	id  *certs.Identity
	log *slog.Logger

	mu    sync.Mutex
	conns map[*tls.Conn]bool
}

func (s *standing) add(c *tls.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns == nil {
		s.conns = map[*tls.Conn]bool{}
	}
	s.conns[c] = true
}

func (s *standing) remove(c *tls.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// recheck closes the connections of revoked certificates. A list that cannot be read
// closes none: it may be on its way, and refuses new ones meanwhile.
func (s *standing) recheck() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		if _, err := s.id.ConnectionPeer(c.ConnectionState()); errors.Is(err, certs.ErrRevoked) {
			s.log.Warn("a connection was cut", "cause", err)
			delete(s.conns, c)
			_ = c.NetConn().Close() // without a last word, for which TLS would wait
		}
	}
}

// watch rechecks until stop is closed.
func (s *standing) watch(stop <-chan struct{}) {
	again := time.NewTicker(recheckEvery)
	defer again.Stop()
	for {
		select {
		case <-again.C:
			s.recheck()
		case <-stop:
			return
		}
	}
}

// dial makes a connection that is watched until it is closed.
func (s *standing) dial(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	conn, err := dialTLS(ctx, address, config)
	if err != nil {
		return nil, err
	}
	c := conn.(*tls.Conn)
	s.add(c)
	return &watched{Conn: c, of: s}, nil
}

// watched is a connection that leaves the standing ones when it is closed.
type watched struct {
	*tls.Conn
	of *standing
}

// ReadFrom is how net/http sends a request's body.
func (w *watched) ReadFrom(r io.Reader) (int64, error) {
	return w.NetConn().(*gatherer).copy(w.Conn, r)
}

func (w *watched) Close() error {
	w.of.remove(w.Conn)
	return w.Conn.Close()
}
