// Package admin is the port by which an operator and a supervisor look at a
// coordinator or a worker: is it alive, is it ready, what does it count, where
// do its goroutines stand.
//
// Nothing that it serves may depend on the images: see Coordinator and Worker
// for the numbers, and handler for the profiles that are left out.
package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"
)

// Default addresses: one for each role, so that both run on one machine.
const (
	CoordinatorAddress = "127.0.0.1:7403"
	WorkerAddress      = "127.0.0.1:7404"
	// Off in the place of an address is no admin port.
	Off = "off"
)

// How long a request may take, and how many bytes its head may have.
const (
	readTimeout  = 5 * time.Second
	writeTimeout = 10 * time.Second
	idleTimeout  = 30 * time.Second
	maxHead      = 4 << 10
	maxConns     = 16
)

// Server is a running admin port.
type Server struct {
	listener net.Listener
	http     *http.Server
	done     chan error
}

// Listen opens the port at address (host:port, port 0 for any free one) and
// serves it until Close. The address Off gives nil, on which every method may be
// called. An address without a host is refused: whoever opens the port to a
// network names the interface.
func Listen(address string, h *Health, m *Metrics) (*Server, error) {
	if address == Off {
		return nil, nil
	}
	host, _, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return nil, fmt.Errorf("--admin %q is no address: give host:port, such as %s, or %q", address, CoordinatorAddress, Off)
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("the admin port %s cannot be opened (%w): give another one by --admin, or --admin %s", address, errors.Unwrap(err), Off)
	}
	return startServer(l, handler(h, m)), nil
}

func startServer(l net.Listener, paths http.Handler) *Server {
	s := &Server{
		listener: &limited{Listener: l, slots: make(chan struct{}, maxConns)},
		http: &http.Server{
			Handler: paths, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHead,
			// The server's own messages hold what strangers sent.
			ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
		},
		done: make(chan error, 1),
	}
	go func() { s.done <- s.http.Serve(s.listener) }()
	return s
}

// Addr is where the server listens, and "" where it is off.
func (s *Server) Addr() string {
	if s == nil {
		return ""
	}
	return s.listener.Addr().String()
}

// Close ends the server: requests in progress are finished while ctx lasts, then
// cut. It returns when the server's goroutine has ended.
func (s *Server) Close(ctx context.Context) error {
	if s == nil {
		return nil
	}
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = s.http.Close()
	}
	if served := <-s.done; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	return err
}

// limited refuses connections beyond its slots, so that nobody uses up the
// process's files through its admin port.
type limited struct {
	net.Listener
	slots chan struct{}
}

func (l *limited) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		select {
		case l.slots <- struct{}{}:
			return &slot{Conn: c, slots: l.slots}, nil
		default:
			_ = c.Close()
		}
	}
}

type slot struct {
	net.Conn
	slots chan struct{}
	once  sync.Once
}

func (s *slot) Close() error {
	s.once.Do(func() { <-s.slots })
	return s.Conn.Close()
}
