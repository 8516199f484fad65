package peer

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

const (
	headerTime     = 10 * time.Second
	idleTime       = time.Minute
	maxHeaderBytes = 64 << 10
)

type peerKey struct{}

// Serve answers HTTP requests with handler until the port is closed. Bodies
// have no deadline here: handlers set theirs.
func (p *Port) Serve(handler http.Handler) error {
	server := &http.Server{
		Handler:           p.identify(handler),
		ReadHeaderTimeout: headerTime,
		IdleTimeout:       idleTime,
		MaxHeaderBytes:    maxHeaderBytes,
		ConnState: func(conn net.Conn, state http.ConnState) {
			if state == http.StateClosed || state == http.StateHijacked {
				p.forget(conn)
			}
		},
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError), // the peer's mistakes, which it is told of
	}
	p.mu.Lock()
	switch {
	case p.closed:
		p.mu.Unlock()
		return nil
	case p.server != nil:
		p.mu.Unlock()
		return errors.New("the port is served already")
	}
	p.server = server
	p.mu.Unlock()
	if err := server.Serve(p.http); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// identify finds out who asks, anew for each request: a certificate may expire
// or be revoked while a connection lives.
func (p *Port) identify(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.PeerCertificates) > 0 {
			who, err := p.id.ConnectionPeer(*r.TLS)
			if err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
			r = r.WithContext(context.WithValue(r.Context(), peerKey{}, who))
		}
		next.ServeHTTP(w, r)
	})
}

// From is who sent a request; false for a node without a certificate.
func From(r *http.Request) (certs.Peer, bool) {
	who, ok := r.Context().Value(peerKey{}).(certs.Peer)
	return who, ok
}

// Require lets only nodes with one of the roles through.
func Require(next http.Handler, roles ...certs.Role) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch who, ok := From(r); {
		case !ok:
			http.Error(w, "this needs a certificate of the cluster", http.StatusForbidden)
		case !slices.Contains(roles, who.Role):
			http.Error(w, fmt.Sprintf("%s %s may not ask for this", who.Role, who.Name), http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// Client returns the client for requests to the coordinator called name, at any
// address; an empty name means any coordinator. The port closes its connections.
func (p *Port) Client(name string) *http.Client {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.clients[name]
	if c == nil {
		c = client(p.id.ClientTLS([]string{http1Protocol}, name, certs.Coordinator), p.standing.dial)
		p.clients[name] = c
	}
	return c
}

// NewClient returns a client that speaks to coordinators' ports as id, by URLs
// https://HOST:PORT/… The other side must be the coordinator called name, or any
// for an empty name. Deadlines of whole requests are the caller's contexts.
func NewClient(id *certs.Identity, name string) *http.Client {
	return client(id.ClientTLS([]string{http1Protocol}, name, certs.Coordinator), dialTLS)
}

// Answers reports whether the coordinator called name may be at address: whether it proves that
// name there, or something takes connections and says nothing in time. That may be a coordinator
// that is stopped, or starved, and goes on later.
func Answers(ctx context.Context, id *certs.Identity, name, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	err = tls.Client(conn, id.ClientTLS([]string{http1Protocol}, name, certs.Coordinator)).HandshakeContext(ctx)
	return err == nil || ctx.Err() != nil
}

// NewJoinClient returns the client of a node that has no certificate yet and
// knows the cluster by the key of its authority (certs.Identity.AuthorityKey).
func NewJoinClient(authority ed25519.PublicKey) *http.Client {
	return client(certs.JoinTLS([]string{http1Protocol}, authority), dialTLS)
}

// client speaks HTTP/1.1: one connection a request, so that one that hangs
// hangs alone.
func client(config *tls.Config, dial func(context.Context, string, *tls.Config) (net.Conn, error)) *http.Client {
	return &http.Client{
		// Nothing here redirects.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(ctx, handshakeTime)
				defer cancel()
				return dial(ctx, address, config)
			},
			MaxIdleConnsPerHost:    4,
			IdleConnTimeout:        idleTime / 2, // before the server's
			ExpectContinueTimeout:  time.Second,
			MaxResponseHeaderBytes: maxHeaderBytes,
		},
	}
}
