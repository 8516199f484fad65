package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// RaftLayer carries raft between coordinators. It is a raft.StreamLayer.
type RaftLayer struct {
	*queue
	*peers
	standing *standing
	config   *tls.Config
}

var _ raft.StreamLayer = (*RaftLayer)(nil)

// Accept returns a connection of another coordinator.
func (l *RaftLayer) Accept() (net.Conn, error) {
	conn, err := l.queue.Accept()
	if err != nil {
		return nil, err
	}
	c := conn.(*tls.Conn)
	return l.follow(peerConn{&watched{c, l.standing}, c, l.peers})
}

// Dial connects to the coordinator at address. The time-out includes the
// handshake.
func (l *RaftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if timeout <= 0 || timeout > handshakeTime {
		timeout = handshakeTime
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := l.standing.dial(ctx, string(address), l.config)
	if err != nil {
		return nil, err
	}
	c := conn.(*watched).Conn
	if err := l.meet(ctx, c); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return l.follow(peerConn{conn, c, l.peers})
}

// Meet connects to the coordinator at address. Refused says that it, or this one, is refused for
// its version; any other error, that it is not reached there.
func (l *RaftLayer) Meet(address string) (refused bool, err error) {
	conn, err := l.Dial(raft.ServerAddress(address), handshakeTime)
	if err == nil {
		_ = conn.Close()
	}
	return errors.As(err, new(versionError)), err
}

func dialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	raw, err := (&net.Dialer{KeepAliveConfig: keepAlive}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if config.ServerName == "" { // as tls.Dial does, for proxies that route by the name
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	conn := tls.Client(&gatherer{Conn: raw}, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, err
	}
	return conn, nil
}
