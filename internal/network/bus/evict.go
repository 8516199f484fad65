package bus

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/certs"
)

// Subjects on which the servers of a cluster tell each other whom to shut out and
// whom to let in again; only coordinators may publish or hear them.
const (
	shutOut  = "dploda.guard.shutout"
	letIn    = "dploda.guard.letin"
	allGuard = "dploda.guard.*"
)

// violation is something that a worker did and may not do.
type violation struct{ worker, what string }

// maxViolations may wait; more of them tell nothing new.
const maxViolations = 64

// guard shuts workers out that break the bus's rules. A well-meaning client would
// close its connection by itself; a malicious one ignores the server's errors.
type guard struct {
	server *server.Server
	routes *routes
	users  *users
	alarm  func(worker, what string)
	seen   chan violation
	conn   *Conn
	group  sync.WaitGroup
}

func (g *guard) start(conn *Conn) error {
	g.conn = conn
	_, err := conn.Subscribe(allGuard, func(m *nats.Msg) { // one subscription: in order
		switch m.Subject {
		case shutOut:
			g.evict(string(m.Data))
		case letIn:
			g.users.allow(string(m.Data))
		}
	})
	if err != nil {
		return err
	}
	g.group.Go(func() {
		again := time.NewTicker(recheckEvery)
		defer again.Stop()
		for {
			select {
			case <-conn.Closed():
				return
			case <-again.C:
				g.recheck()
			case v := <-g.seen:
				g.evict(v.worker)
				_ = conn.Publish(shutOut, []byte(v.worker)) // a closed connection is a server that ends
				g.alarm(v.worker, v.what)
			}
		}
	})
	return conn.Flush()
}

func (g *guard) stop() {
	if g.conn != nil {
		g.conn.Close()
		<-g.conn.Closed()
	}
	g.group.Wait()
}

// recheckEvery is how long a connection may outlive its certificate's revocation.
const recheckEvery = 5 * time.Second

// recheck closes the connections of revoked certificates and of keys that others
// have taken the place of. A list that cannot be read closes none: it may be on its
// way, and refuses new ones meanwhile.
func (g *guard) recheck() {
	g.routes.recheck(g.server)
	for _, c := range g.connections() {
		client := g.server.GetClient(c.Cid)
		if client == nil {
			continue
		}
		state := client.GetTLSConnectionState()
		if state == nil || len(state.PeerCertificates) == 0 {
			continue // in process, or not yet secured
		}
		peer, err := g.users.identity.ConnectionPeer(*state)
		if err == nil {
			err = g.users.shutOut(peer)
		} else if !errors.Is(err, certs.ErrRevoked) {
			continue
		}
		if err != nil {
			g.users.log.Warn("message bus: a connection was closed", "error", err)
			_ = g.server.DisconnectClientByID(c.Cid) // it may have gone by itself
		}
	}
}

func (g *guard) connections() []*server.ConnInfo {
	list, err := g.server.Connz(&server.ConnzOptions{Limit: maxConnections})
	if err != nil {
		return nil // the server ends
	}
	return list.Conns
}

// makeRoom closes the older half of the connections that have not shown a
// certificate: who means to speak does so within milliseconds.
func (g *guard) makeRoom() {
	var strange []uint64 // the oldest first
	for _, c := range g.connections() {
		if c.Port != 0 && c.Name == "" { // not in process, and not greeted
			strange = append(strange, c.Cid)
		}
	}
	for _, id := range strange[:(len(strange)+1)/2] {
		_ = g.server.DisconnectClientByID(id) // it may have gone by itself
	}
}

// evict forbids a worker's name and closes its connections.
func (g *guard) evict(worker string) {
	g.users.forbid(worker)
	for _, c := range g.connections() {
		if owner, _, _ := splitName(c.Name); owner == workerLabel(worker) {
			_ = g.server.DisconnectClientByID(c.Cid) // it may have gone by itself
		}
	}
}

// nats-server has no event or callback for a violated permission, so the guard reads its log. The format
// of such a line begins with the connection's id and ends with one of broken.
var (
	connectionID = regexp.MustCompile(`^[^"]*? - cid:(\d+)`)
	broken       = []string{"Publish Violation - ", "Subscription Violation - "}
)

// hear looks at an error line of the server's. It is called by the connection's
// own goroutine, while the connection is still there.
func (g *guard) hear(format string, v []any) {
	at := -1
	for _, what := range broken {
		at = max(at, strings.LastIndex(format, what))
	}
	id := connectionID.FindStringSubmatch(format)
	if at < 0 || id == nil {
		return
	}
	cid, err := strconv.ParseUint(id[1], 10, 64)
	if err != nil {
		return
	}
	client := g.server.GetClient(cid)
	if client == nil {
		return
	}
	owner, _, _ := splitName(client.GetName())
	worker, ok := strings.CutPrefix(owner, workerLabel(""))
	if !ok {
		return
	}
	what := fmt.Sprintf(format[at:], v...)
	select {
	case g.seen <- violation{worker, what[:min(len(what), 200)]}:
	default:
	}
}

func workerLabel(name string) string { return label(certs.Peer{Role: certs.Worker, Name: name}) }

// ShutOut closes a worker's connections to all servers of the cluster and
// refuses new ones until LetIn.
func (s *embedded) ShutOut(worker string) error {
	s.guard.evict(worker)
	return s.guard.conn.Publish(shutOut, []byte(worker))
}

// Refused has nothing to add: who is shut out does not get as far as a fleet.
func (s *embedded) Refused(certs.Peer) error { return nil }

// SendAway closes the workers' connections to this server. They are welcome again.
func (s *embedded) SendAway() {
	for _, c := range s.guard.connections() {
		if owner, _, _ := splitName(c.Name); strings.HasPrefix(owner, workerLabel("")) {
			_ = s.nats.DisconnectClientByID(c.Cid) // it may have gone by itself
		}
	}
}

// Only lets these workers in with these keys alone, and closes connections of
// others' under their names: on this server, for every coordinator follows the same
// state. Workers that are not named are known by their certificates.
func (s *embedded) Only(keys map[string]ed25519.PublicKey) {
	s.users.only(keys)
	s.guard.recheck()
}

// LetIn takes back that a worker was shut out, by ShutOut or for a violation.
func (s *embedded) LetIn(worker string) error {
	s.users.allow(worker)
	return s.guard.conn.Publish(letIn, []byte(worker))
}
