package worker

import (
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/ringallreduce"
)

// stock is how many unused prekeys the coordinator holds. A prekey is a signed one-time key that this worker sends
// in advance, and each assignment uses one up. With two, an immediate retry need not wait for a new one.
const stock = 2

// sealing holds the keys of a session. Only the session's goroutine sets these fields.
type sealing struct {
	asked       *seal.Key     // the key offered in the Hello; nil once a coordinator has answered
	coordinator certs.Peer    // who answered
	keys        *seal.Session // nil until then
	prekeys     map[uint64]*seal.Key
	newest      uint64 // the index of the newest prekey
}

func (s *session) place() seal.Place {
	return seal.Place{Run: s.subjects.Run, Worker: s.name, Session: s.id}
}

// hello is the signed request to join.
func (s *session) hello() (_ *nats.Msg, err error) {
	if s.asked, err = seal.NewKey(); err != nil {
		return nil, err
	}
	m := new(nats.Msg)
	if s.data.HeadersSupported() { // a site's own servers may have them switched off
		m.Header = wire.VersionHeader(s.o.Version)
	}
	m.Data, err = seal.Sign(s.o.Connection.Identity, s.place(), &wire.Hello{Kind: s.o.Kind, Key: s.asked.Public(), Ring: s.ringAddress()})
	return m, err
}

// welcomed agrees on the session's keys with the first coordinator that answers.
func (s *session) welcomed(w *wire.Welcome, by certs.Peer) error {
	if s.asked == nil || s.asked.Public() != w.Worker {
		return nil
	}
	id := s.o.Connection.Identity
	keys, err := seal.NewSession(s.asked, id.Cluster, s.place(),
		seal.Party{Role: certs.Worker, Name: s.name, Key: w.Worker}, seal.Party{Role: certs.Coordinator, Name: by.Name, Key: w.Key})
	if err != nil {
		return err
	}
	s.keys, s.coordinator, s.asked = keys, by, nil
	return nil
}

// open decodes and authenticates a message, and returns it with the coordinator that sent it.
func (s *session) open(b []byte) (wire.Message, certs.Peer, error) {
	m, err := wire.Decode(b)
	if err != nil {
		return nil, certs.Peer{}, err
	}
	switch m := m.(type) {
	case *wire.Part: // receive checks its signature
		return m, s.coordinator, nil
	case *wire.Sealed:
		if s.keys == nil {
			return nil, certs.Peer{}, errors.New("a message came before its session")
		}
		inner, err := s.keys.Down.Open(m)
		return inner, s.coordinator, err
	case *wire.Signed:
		return s.checkSigned(m)
	}
	return nil, certs.Peer{}, errors.New("a message is neither sealed nor signed")
}

func (s *session) checkSigned(m *wire.Signed) (wire.Message, certs.Peer, error) {
	id := s.o.Connection.Identity
	inner, by, err := seal.CheckSigned(id, certs.Coordinator, s.place(), m)
	if err != nil { // it may be an End, which is signed for all workers of the run
		if all, by, err := seal.CheckSigned(id, certs.Coordinator, seal.Place{Run: s.subjects.Run}, m); err == nil {
			if end, ok := all.(*wire.End); ok {
				return end, by, nil
			}
		}
		return nil, by, err
	}
	switch inner.(type) {
	case *wire.Welcome, *wire.Refuse:
		return inner, by, nil
	}
	return nil, by, errors.New("a message is signed that must be sealed")
}

// restock sends prekeys until the coordinator has its stock.
func (s *session) restock() error {
	for len(s.prekeys) < stock {
		s.newest++
		key, p, err := seal.NewPrekey(s.o.Connection.Identity, s.id, s.newest)
		if err != nil {
			return err
		}
		if s.prekeys == nil {
			s.prekeys = map[uint64]*seal.Key{}
		}
		s.prekeys[s.newest] = key
		if err := s.send(&p); err != nil {
			return err
		}
	}
	return nil
}

// consume removes a prekey and returns it, or nil if it is unknown or used. Earlier prekeys are removed too, so
// that no late or replayed assignment can use them.
func (s *session) consume(index uint64) *seal.Key {
	key := s.prekeys[index]
	for i := range s.prekeys {
		if i <= index {
			delete(s.prekeys, i)
		}
	}
	return key
}

// assignment is this worker's part of one generation, with the keys that it needs to take part.
type assignment struct {
	*wire.Assign
	*wire.Share
	key     *seal.Key
	segment *seal.Chunks // to the coordinator
}

func (s *session) generation(a *wire.Assign) seal.Generation {
	return seal.Generation{
		Cluster: s.o.Connection.Identity.Cluster, Run: s.subjects.Run, RunID: a.Run,
		Term: a.Term, Number: a.Generation, Attempt: a.Attempt, Step: a.Step,
	}
}

func (s *session) party(key *seal.Key) seal.Party {
	return seal.Party{Role: certs.Worker, Name: s.name, Key: key.Public()}
}

// openShare decrypts the private part of an assignment: the ids of its examples and the key of their random draws.
func (s *session) openShare(a *wire.Assign) (*assignment, error) {
	key := s.consume(a.Prekey)
	if key == nil {
		return nil, errors.New("the assignment is sealed with a key that has served or never was")
	}
	g := s.generation(a)
	if err := g.CheckKey(s.coordinator, a.Key, a.Signature); err != nil {
		return nil, err
	}
	pair, err := g.Pair(key, s.party(key), seal.Party{Role: certs.Coordinator, Name: s.coordinator.Name, Key: a.Key})
	if err != nil {
		return nil, err
	}
	defer pair.Wipe()
	box := a.Box
	a.Box = nil
	outer, err := wire.Encode(a)
	if err != nil {
		return nil, err
	}
	plain, err := pair.OpenShare(box, outer)
	if err != nil {
		return nil, err
	}
	defer clear(plain)
	share, err := wire.DecodeShare(plain)
	if err != nil {
		return nil, err
	}
	p := &assignment{Assign: a, Share: share, key: key}
	p.segment, err = pair.Outgoing()
	return p, err
}

// wipe erases the assignment's ids and lets go of its keys.
func (p *assignment) wipe() {
	clear(p.IDs)
	p.DrawKey = [32]byte{}
	p.key = nil
	p.segment.Wipe()
}

// secure is the sealed link between the neighbours of a ring of several ranks.
func (s *session) secure(p *assignment, link ringallreduce.Link) (*seal.Link, error) {
	n := uint32(len(p.Ring))
	in, err := s.pair(p, p.Ring[(p.Rank+n-1)%n], &p.Previous)
	if err != nil {
		return nil, err
	}
	defer in.Wipe()
	out, err := s.pair(p, p.Ring[(p.Rank+1)%n], &p.Next)
	if err != nil {
		return nil, err
	}
	defer out.Wipe()
	from, err := in.Incoming()
	if err != nil {
		return nil, err
	}
	to, err := out.Outgoing()
	if err != nil {
		return nil, err
	}
	return seal.NewLink(link, to, from), nil
}

// pair agrees on keys with a neighbour in the ring. The neighbour's prekey comes through the coordinator, so pair
// first checks that the worker of that name has signed it.
func (s *session) pair(p *assignment, name string, n *wire.Neighbour) (*seal.Pair, error) {
	id := s.o.Connection.Identity
	peer, err := id.Verify(n.Chain)
	if err != nil {
		return nil, err
	}
	if peer.Certified() != certs.Worker || peer.Name != name {
		return nil, fmt.Errorf("the key of %s %s was given as worker %s's", peer.Certified(), peer.Name, name)
	}
	if err := seal.CheckPrekey(id.Cluster, peer, n.Session, &n.Prekey); err != nil {
		return nil, err
	}
	return s.generation(p.Assign).Pair(p.key, s.party(p.key), seal.Party{Role: certs.Worker, Name: name, Key: n.Prekey.Key})
}
