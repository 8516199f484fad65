package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

// LogVersion is the newest version of a cluster's log that this program reads and writes. A release
// raises it if the release before it would misread any of its entries, configs or results.
const LogVersion = 5

// A Handshake is what two coordinators tell each other on a raft connection, before any of the log passes.
type Handshake struct {
	Version  string `json:"version"`  // of the program, for people
	Reads    int    `json:"reads"`    // the newest version of the log that the program can read
	Requires int    `json:"requires"` // the version of its log
}

// String names the program.
func (h Handshake) String() string { return "dploda " + h.Version }

// mismatch explains why two coordinators must not speak raft. It returns "" if they may.
func (h Handshake) mismatch(name string, other Handshake) string {
	switch {
	case other.Reads < h.Requires:
		return fmt.Sprintf("coordinator %s runs %s, which is too old for this cluster: upgrade %[1]s to %[3]s",
			name, other, h)
	case h.Reads < other.Requires:
		return fmt.Sprintf("this coordinator runs %s, which is too old for the cluster of coordinator %s: upgrade it to %s",
			h, name, other)
	}
	return ""
}

// peers tracks the coordinators that this one speaks raft with. One that cannot read this one's log
// gets neither an entry nor a vote.
type peers struct {
	id  *certs.Identity
	log *slog.Logger

	mu      sync.Mutex
	self    Handshake
	conns   map[*tls.Conn]Handshake
	last    map[string]Handshake // by name
	refused map[string]refusal   // by name
}

type refusal struct {
	why string
	at  time.Time // of the last attempt
}

// refusedFor is how long a refusal is reported. A coordinator that runs tries again every few seconds.
const refusedFor = time.Minute

func newPeers(o Options) *peers {
	return &peers{
		id:      o.Identity,
		log:     o.Logger,
		self:    Handshake{Version: buildinfo.Version, Reads: cmp.Or(o.Reads, LogVersion), Requires: 1},
		conns:   map[*tls.Conn]Handshake{},
		last:    map[string]Handshake{},
		refused: map[string]refusal{},
	}
}

// Require refuses from now on the coordinators that cannot read this version of the log, and disconnects them.
func (p *peers) Require(logVersion int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.self.Requires = max(p.self.Requires, logVersion)
	for conn, other := range p.conns {
		if other.Reads < p.self.Requires {
			delete(p.conns, conn)
			_ = conn.NetConn().Close() // TLS would wait to send its last message
		}
	}
}

// Self returns this coordinator's handshake.
func (p *peers) Self() Handshake {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.self
}

// Last returns a coordinator's latest handshake, or false if there was none since this one started.
func (p *peers) Last(name string) (Handshake, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h, ok := p.last[name]
	return h, ok
}

// Refused returns a sentence for each coordinator that was refused lately.
func (p *peers) Refused() (sentences []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.refused {
		if time.Since(r.at) < refusedFor {
			sentences = append(sentences, r.why)
		}
	}
	slices.Sort(sentences)
	return sentences
}

// meet exchanges handshakes, and fails if either end cannot read the other's log. The caller closes conn.
func (p *peers) meet(ctx context.Context, conn *tls.Conn) error {
	who, err := p.id.ConnectionPeer(conn.ConnectionState())
	if err != nil {
		return err
	}
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	other, err := exchangeHandshakes(conn, p.Self())
	if err != nil {
		return fmt.Errorf("the handshake with coordinator %s failed: %w", who.Name, err)
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	return p.accept(conn, who.Name, other)
}

func (p *peers) accept(conn *tls.Conn, name string, other Handshake) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last[name] = other
	why := p.self.mismatch(name, other)
	if why == "" {
		delete(p.refused, name)
		p.conns[conn] = other
		return nil
	}
	if p.refused[name].why != why {
		p.log.Error("a coordinator of another version is refused", "cause", why)
	}
	p.refused[name] = refusal{why, time.Now()}
	return versionError(why)
}

func (p *peers) forget(conn *tls.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
}

// versionError says that one of two coordinators cannot read the other's log.
type versionError string

func (e versionError) Error() string { return string(e) }

func exchangeHandshakes(conn io.ReadWriter, self Handshake) (other Handshake, err error) {
	if err := writeFrame(conn, self); err != nil {
		return other, err
	}
	err = readFrame(conn, &other)
	return other, err
}

// maxFrame bounds a handshake, in bytes.
const maxFrame = 1 << 20

// writeFrame writes v as JSON, after its length in four bytes.
func writeFrame(w io.Writer, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...))
	return err
}

// readFrame reads what writeFrame wrote. It ignores unknown fields, which a later release may send.
func readFrame(r io.Reader, v any) error {
	var n uint32
	if err := binary.Read(r, binary.BigEndian, &n); err != nil {
		return err
	}
	if n > maxFrame {
		return fmt.Errorf("%d bytes are too many", n)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// peerConn is a connection after its handshake.
type peerConn struct {
	net.Conn
	tls   *tls.Conn
	peers *peers
}

func (c peerConn) Close() error {
	c.peers.forget(c.tls)
	return c.Conn.Close()
}
