package natsfleet_test

import (
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/worker"
)

var imagesDigest = [32]byte{42}

func newGuardedSite(t *testing.T) *site {
	return newSite(t, func(o *natsfleet.Options) {
		admit := func(proves func([32]byte) bool) ([]byte, bool) { return o.Job, proves(imagesDigest) }
		o.Admission = &natsfleet.Admission{Challenge: []byte("images"), Admit: admit}
	})
}

func (s *site) runHolder(name string) {
	o := s.options(worker.InProcess(s.server.Server, s.credentials(name)))
	o.Digest = func([]byte, bool) ([32]byte, error) { return imagesDigest, nil }
	s.run(o)
}

// A worker that skips the proof and reports ready has heard only the challenge, although a step ran meanwhile.
func TestNothingIsSentBeforeTheProof(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s := newGuardedSite(t)
	credentials, subjects := s.credentials("b"), wire.Subjects{Run: "r"}
	id, at := credentials.Identity, seal.Place{Run: "r", Worker: "b", Session: wire.NewSessions().Next()}
	conn, err := credentials.Dial("data " + at.Session)
	check(err)
	defer func() { conn.Close(); <-conn.Closed() }()
	down, err := conn.SubscribeSync(subjects.Down("b", at.Session))
	check(err)
	var keys *seal.Session
	hear := func() wire.Message {
		msg, err := down.NextMsg(patience)
		check(err)
		m, err := wire.Decode(msg.Data)
		switch outer := m.(type) {
		case *wire.Signed:
			m, _, err = seal.CheckSigned(id, certs.Coordinator, at, outer)
		case *wire.Sealed:
			m, err = keys.Down.Open(outer)
		}
		check(err)
		return m
	}
	key, err := seal.NewKey()
	check(err)
	up := subjects.Up("b", at.Session)
	check(conn.PublishMsg(&nats.Msg{Subject: up, Data: signed(t, id, at, &wire.Hello{Kind: kind, Key: key.Public()})}))
	keys, err = seal.NewSession(key, id.Cluster, at, seal.Party{Role: certs.Worker, Name: "b", Key: key.Public()},
		seal.Party{Role: certs.Coordinator, Name: s.server.Identity().Name, Key: hear().(*wire.Welcome).Key})
	check(err)
	if c, ok := hear().(*wire.Challenge); !ok || c.Nonce == [32]byte{} {
		t.Fatal("no fresh challenge follows the welcome")
	}

	s.runHolder("a")
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	s.start(1, assignment, deal(ids, "a"))
	s.sum(1, expected(4, assignment, ids))

	ready, err := keys.Up.Seal(&wire.Ready{Speed: 1})
	check(err)
	check(conn.Publish(up, ready))
	m := hear()
	if refusal, ok := m.(*wire.Refuse); !ok || refusal.Rejoin {
		t.Errorf("got %T, want a final refusal", m)
	}
	if s.fleet.Start(t.Context(), 2, assignment, deal(ids, "a", "b")) == nil {
		t.Error("the worker can be given a share")
	}
}
