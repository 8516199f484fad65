package peer

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

// Introduction is what two coordinators tell each other at the beginning of a connection for
// raft, before any of the log passes. One of release 0.1.0 tells nothing, and knows what
// that release did.
type Introduction struct {
	Version string   `json:"version"` // of the program, for people; "" is release 0.1.0
	Knows   []string `json:"knows"`   // what it can read that release 0.1.0 could not
	Needs   []string `json:"needs"`   // what its log holds of that
}

// String is the program, for sentences.
func (i Introduction) String() string {
	if i.Version == "" {
		return "an early version of dploda"
	}
	return "dploda " + i.Version
}

// maxIntroduction bounds an introduction, in bytes.
const maxIntroduction = 1 << 20

// acquaintances are the coordinators that this one speaks raft with. None of them gets an
// entry, or a vote, that does not know all that this one's log holds: a state machine that
// skipped an entry would judge the next ones, charges among them, otherwise than the others.
type acquaintances struct {
	id  *certs.Identity
	log *slog.Logger

	mu      sync.Mutex
	self    Introduction
	conns   map[*tls.Conn]Introduction
	last    map[string]Introduction // by the coordinators' names
	refused map[string]refusal      // by name
}

type refusal struct {
	why string
	at  time.Time // last
}

// refusedFor is how long a refusal counts that does not come again: one that runs tries every few
// seconds, and one that was removed or stopped needs nothing.
const refusedFor = time.Minute

func newAcquaintances(o Options) *acquaintances {
	a := &acquaintances{
		id: o.Identity, log: o.Logger,
		conns: map[*tls.Conn]Introduction{}, last: map[string]Introduction{}, refused: map[string]refusal{},
	}
	if o.Program != nil {
		a.self = *o.Program
	}
	return a
}

// Need refuses, from now on, those that do not know what, also those that are connected.
func (a *acquaintances) Need(what string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.self.Needs, what) {
		return
	}
	a.self.Needs = append(slices.Clone(a.self.Needs), what)
	for conn, other := range a.conns {
		if !slices.Contains(other.Knows, what) {
			delete(a.conns, conn)
			_ = conn.NetConn().Close() // without a last word, for which TLS would wait
		}
	}
}

// Self is how this coordinator introduces itself.
func (a *acquaintances) Self() Introduction {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.self
}

// Last is how a coordinator introduced itself the last time; false if it did not since this
// one was started.
func (a *acquaintances) Last(name string) (Introduction, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i, ok := a.last[name]
	return i, ok
}

// Refused are sentences on those that are refused.
func (a *acquaintances) Refused() (sentences []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.refused {
		if time.Since(r.at) < refusedFor {
			sentences = append(sentences, r.why)
		}
	}
	slices.Sort(sentences)
	return sentences
}

// meet introduces the two ends of a connection to each other, and refuses the other one if
// one of them does not know what the other's log holds. The caller closes the connection.
func (a *acquaintances) meet(ctx context.Context, conn *tls.Conn) error {
	who, err := a.id.ConnectionPeer(conn.ConnectionState())
	if err != nil {
		return err
	}
	name := who.Name
	var other Introduction
	if conn.ConnectionState().NegotiatedProtocol == raftProtocol {
		if other, err = a.exchange(ctx, conn); err != nil {
			return fmt.Errorf("coordinator %s does not introduce itself: %w", name, err)
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last[name] = other
	if why := a.self.refuses(name, other); why != "" {
		before := a.refused[name].why
		a.refused[name] = refusal{why, time.Now()}
		if before != why {
			a.log.Error("a coordinator of another version is refused", "cause", why)
		}
		return otherVersion(why)
	}
	delete(a.refused, name)
	a.conns[conn] = other
	return nil
}

// otherVersion is why a coordinator is refused that does not know what the log holds.
type otherVersion string

func (e otherVersion) Error() string { return string(e) }

func (i Introduction) refuses(name string, other Introduction) string {
	for _, what := range i.Needs {
		if !slices.Contains(other.Knows, what) {
			return fmt.Sprintf("coordinator %s runs %s, which does not know %s, and the cluster, which runs %s, uses it: upgrade %[1]s", name, other, what, i)
		}
	}
	for _, what := range other.Needs {
		if !slices.Contains(i.Knows, what) {
			return fmt.Sprintf("this coordinator runs %s, which does not know %s, and the cluster uses it, in which coordinator %s runs %s: upgrade this one", i, what, name, other)
		}
	}
	return ""
}

// exchange says who this one is, and hears who the other one is.
func (a *acquaintances) exchange(ctx context.Context, conn *tls.Conn) (other Introduction, err error) {
	if end, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(end); err != nil {
			return other, err
		}
	}
	b, err := json.Marshal(a.Self())
	if err != nil {
		return other, err
	}
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)); err != nil {
		return other, err
	}
	var head [4]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return other, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > maxIntroduction {
		return other, fmt.Errorf("%d bytes are too many", n)
	}
	b = make([]byte, n)
	if _, err := io.ReadFull(conn, b); err != nil {
		return other, err
	}
	if err := json.Unmarshal(b, &other); err != nil { // a later version may say more
		return other, err
	}
	if other.Version == "" {
		return other, errors.New("it names no version")
	}
	return other, conn.SetDeadline(time.Time{})
}

func (a *acquaintances) forget(conn *tls.Conn) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.conns, conn)
}

// met is a connection whose ends know each other.
type met struct {
	net.Conn
	tls *tls.Conn
	of  *acquaintances
}

func (m met) Close() error {
	m.of.forget(m.tls)
	return m.Conn.Close()
}
