package natsfleet

import (
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// mostPrekeys is how many unused prekeys of a worker are kept; it sends far fewer.
const mostPrekeys = 16

func (f *Fleet) place(name, session string) seal.Place {
	return seal.Place{Run: f.subjects.Run, Worker: name, Session: session}
}

// admit takes a session in and agrees on its keys.
func (f *Fleet) admit(session string, peer certs.Peer, chain [][]byte, h *wire.Hello) (*member, error) {
	own, err := seal.NewKey()
	if err != nil {
		return nil, err
	}
	now := time.Now()
	m := &member{
		name: peer.Name, session: session, kind: h.Kind, peer: peer, chain: chain, key: h.Key, ring: h.Ring,
		welcome: wire.Welcome{Worker: h.Key, Key: own.Public()}, asked: now, heard: now, standby: peer.SamplingOnly,
		inquiries: map[[32]byte]chan<- *wire.Proof{}, gone: make(chan struct{}),
	}
	m.keys, err = seal.NewSession(own, f.identity.Cluster, f.place(m.name, session),
		seal.Party{Role: certs.Worker, Name: m.name, Key: h.Key}, f.party(own))
	if err != nil {
		return nil, err
	}
	f.members[m.name] = m
	return m, nil
}

func (f *Fleet) party(key *seal.Key) seal.Party {
	return seal.Party{Role: certs.Coordinator, Name: f.identity.Name, Key: key.Public()}
}

func (m *member) party(p wire.Prekey) seal.Party {
	return seal.Party{Role: certs.Worker, Name: m.name, Key: p.Key}
}

// prekey keeps a worker's key for a generation to come, and begins the one that
// waits for it. Each serves once: indices ascend.
func (f *Fleet) prekey(m *member, p *wire.Prekey) {
	if err := seal.CheckPrekey(f.identity.Cluster, m.peer, m.session, p); err != nil {
		f.refuse(m.name, m.session, false, err.Error())
		f.drop(m, LostFailed, err.Error())
		return
	}
	if p.Index <= m.newest || len(m.prekeys) == mostPrekeys {
		return
	}
	m.newest = p.Index
	m.prekeys = append(m.prekeys, *p)
	f.sendShares()
}

// sendShares sends the shares of a step that has not been sent once every rank
// has a prekey. Those are used up.
func (f *Fleet) sendShares() {
	s := f.step
	if s == nil || s.shares == nil {
		return
	}
	for _, name := range s.ring {
		if len(f.members[name].prekeys) == 0 {
			return
		}
	}
	prekeys := make([]wire.Prekey, len(s.ring))
	for rank, name := range s.ring {
		m := f.members[name]
		prekeys[rank], m.prekeys = m.prekeys[0], m.prekeys[1:]
	}
	own, err := seal.NewKey()
	if err != nil {
		f.unsealed(s.ring[0], err)
		return
	}
	g := seal.Generation{
		Cluster: f.identity.Cluster, Run: f.subjects.Run, RunID: s.a.Run,
		Term: f.o.Term, Number: s.generation, Attempt: s.a.Attempt, Step: s.a.Step,
	}
	signature := g.SignKey(f.identity, own.Public())
	orders := make([]*wire.Assign, len(s.ring))
	for rank := range s.ring {
		orders[rank] = &wire.Assign{
			Run: s.a.Run, Term: f.o.Term, Generation: s.generation, Attempt: s.a.Attempt, Step: s.a.Step, Phase: s.a.Phase,
			State: s.a.State, Dim: uint64(s.a.Dim), Rank: uint32(rank), Ring: s.ring, Segments: uint32(s.filled),
			Prekey: prekeys[rank].Index, Key: own.Public(), Signature: signature,
			Previous: f.neighbour(prekeys, rank-1), Next: f.neighbour(prekeys, rank+1),
		}
		if err := f.sealShare(g, own, orders[rank], prekeys[rank]); err != nil {
			f.unsealed(s.ring[rank], err)
			return
		}
	}
	wipe(s.shares)
	s.shares, s.progress = nil, time.Now()
	for rank, name := range s.ring {
		f.tell(f.members[name], orders[rank])
	}
}

func (f *Fleet) neighbour(prekeys []wire.Prekey, rank int) wire.Neighbour {
	rank = (rank + len(prekeys)) % len(prekeys)
	m := f.members[f.step.ring[rank]]
	n := wire.Neighbour{Chain: m.chain, Session: m.session, Prekey: prekeys[rank]}
	if f.o.Direct {
		n.Address = m.ring
	}
	return n
}

// sealShare seals a rank's share into its order, and keeps the key of the
// segment that will come back.
func (f *Fleet) sealShare(g seal.Generation, own *seal.Key, order *wire.Assign, prekey wire.Prekey) error {
	s := f.step
	pair, err := g.Pair(own, f.party(own), f.members[s.ring[order.Rank]].party(prekey))
	if err != nil {
		return err
	}
	defer pair.Wipe()
	outer, err := wire.Encode(order)
	if err != nil {
		return err
	}
	if order.Box, err = pair.SealShare(s.shares[order.Rank], outer); err != nil {
		return err
	}
	segment, err := pair.Incoming()
	s.segments = append(s.segments, segment)
	return err
}

// unsealed gives up a step whose share for a worker cannot be sealed.
func (f *Fleet) unsealed(name string, err error) {
	f.fail(name, err.Error())
	f.abandon()
}

// wipe ends the use of a step's keys and of what was not sent.
func (s *step) wipe() {
	wipe(s.shares)
	for _, c := range s.segments {
		c.Wipe()
	}
}

// tell sends a message to one session.
func (f *Fleet) tell(m *member, msg wire.Message) {
	b, err := m.keys.Down.SealIn(&f.sealing, msg)
	f.send(f.subjects.Down(m.name, m.session), b, err)
}

// tellAll tells every session that has the job.
func (f *Fleet) tellAll(msg wire.Message) {
	for _, m := range f.members {
		if m.challenge == nil && !m.peer.SamplingOnly {
			f.tell(m, msg)
		}
	}
}

// publishSigned says what no session's key can seal.
func (f *Fleet) publishSigned(subject string, at seal.Place, m wire.Message) {
	b, err := seal.Sign(f.identity, at, m)
	f.send(subject, b, err)
}

// publish sends a message that needs no secrecy and is signed by itself.
func (f *Fleet) publish(subject string, m *wire.Part) {
	b, err := f.encoder.Encode(m)
	f.send(subject, b, err)
}

// send sends a message that is repeated or missed by a deadline if the
// connection, in process, is gone.
func (f *Fleet) send(subject string, b []byte, err error) {
	if err == nil {
		err = f.conn.Publish(subject, b)
	}
	if err != nil {
		f.o.Logger.Error("a message to the workers could not be sent", "cause", err)
	}
}
