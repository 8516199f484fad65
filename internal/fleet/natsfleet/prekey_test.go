package natsfleet_test

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/worker"
)

// actor plays a worker that computes nothing, message by message.
type actor struct {
	*site
	id    *certs.Identity
	conn  *bus.Conn
	down  *nats.Subscription
	place seal.Place
	keys  *seal.Session
}

// act joins as a worker of this name, up to its Job.
func (s *site) act(name string) *actor {
	s.t.Helper()
	creds := s.credentials(name)
	a := &actor{site: s, id: creds.Identity, place: seal.Place{Run: "r", Worker: name, Session: "51"}}
	var err error
	if a.conn, err = s.server.InProcess(creds)("data 51"); err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { a.conn.Close(); <-a.conn.Closed() })
	subjects := wire.Subjects{Run: "r"}
	if a.down, err = a.conn.SubscribeSync(subjects.Down(name, "51")); err != nil {
		s.t.Fatal(err)
	}
	key, err := seal.NewKey()
	if err != nil {
		s.t.Fatal(err)
	}
	s.publish(a.conn, subjects.Up(name, "51"), signed(s.t, a.id, a.place, &wire.Hello{Kind: kind, Key: key.Public()}))
	welcome, boss := a.hearSigned()
	w, ok := welcome.(*wire.Welcome)
	if !ok || w.Worker != key.Public() {
		s.t.Fatalf("welcomed with %T", welcome)
	}
	a.keys, err = seal.NewSession(key, a.id.Cluster, a.place,
		seal.Party{Role: certs.Worker, Name: name, Key: w.Worker}, seal.Party{Role: certs.Coordinator, Name: boss.Name, Key: w.Key})
	if err != nil {
		s.t.Fatal(err)
	}
	if _, ok := a.hear().(*wire.Job); !ok {
		s.t.Fatal("no job came")
	}
	return a
}

func (a *actor) message() wire.Message {
	a.t.Helper()
	msg, err := a.down.NextMsg(5 * time.Second)
	if err != nil {
		a.t.Fatal(err)
	}
	m, err := wire.Decode(msg.Data)
	if err != nil {
		a.t.Fatal(err)
	}
	return m
}

func (a *actor) hearSigned() (wire.Message, certs.Peer) {
	a.t.Helper()
	s, ok := a.message().(*wire.Signed)
	if !ok {
		a.t.Fatal("what came is not signed")
	}
	m, by, err := seal.CheckSigned(a.id, certs.Coordinator, a.place, s)
	if err != nil {
		a.t.Fatal(err)
	}
	return m, by
}

func (a *actor) hear() wire.Message {
	a.t.Helper()
	s, ok := a.message().(*wire.Sealed)
	if !ok {
		a.t.Fatal("what came is not sealed")
	}
	m, err := a.keys.Down.Open(s)
	if err != nil {
		a.t.Fatal(err)
	}
	return m
}

func (a *actor) say(m wire.Message) {
	a.t.Helper()
	b, err := a.keys.Up.Seal(m)
	if err != nil {
		a.t.Fatal(err)
	}
	a.publish(a.conn, wire.Subjects{Run: "r"}.Up(a.id.Name, "51"), b)
}

func (a *actor) prekey(index uint64) *wire.Prekey {
	a.t.Helper()
	_, p, err := seal.NewPrekey(a.id, "51", index)
	if err != nil {
		a.t.Fatal(err)
	}
	return &p
}

func TestAWrongSignatureOnAPrekeyIsRefused(t *testing.T) {
	s := newSite(t, nil)
	a := s.act("a")
	p := a.prekey(1)
	p.Index = 2
	a.say(p)
	refused, _ := a.hearSigned()
	if r, ok := refused.(*wire.Refuse); !ok || r.Rejoin || r.Reason != "the signature on a key of worker a is wrong; its traffic cannot be sealed" {
		t.Errorf("got %T %v", refused, refused)
	}
}

// TestAStepWaitsForFreshKeys: it is held until each rank has an unused prekey; a
// prekey serves once, also when it comes again.
func TestAStepWaitsForFreshKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(o *natsfleet.Options) { o.StallTimeout = time.Second })
	a := s.act("a")
	a.say(&wire.Ready{Speed: 1})
	next[fleet.Joined](s)
	s.start(1, assignment, deal(ids, "a"))
	hear := func() *wire.Assign {
		for {
			if order, ok := a.hear().(*wire.Assign); ok {
				return order
			}
		}
	}
	first := a.prekey(1)
	a.say(first)
	if order := hear(); order.Generation != 1 || order.Prekey != 1 {
		t.Errorf("got %v with prekey %d", order, order.Prekey)
	}
	s.start(2, assignment, deal(ids, "a"))
	a.say(first)
	if e := next[fleet.Failed](s); e != (fleet.Failed{Worker: "a", Generation: 2, Reason: "no fresh key arrived within 1s"}) {
		t.Errorf("got %+v", e)
	}
	a.say(a.prekey(2))
	a.say(a.prekey(3))
	for gen := uint64(3); gen <= 4; gen++ {
		s.start(gen, assignment, deal(ids, "a"))
		if order := hear(); order.Generation != gen || order.Prekey != gen-1 {
			t.Errorf("got %v with prekey %d", order, order.Prekey)
		}
	}
	s.start(5, assignment, deal(ids, "a")) // held, and aborted so
	s.fleet.Abort(5)
	a.say(a.prekey(4))
	s.quiet(50 * time.Millisecond)
}

// TestAStrangersHelloIsRefused: the certificate must be this cluster's, and a
// worker's of the name that it gives.
func TestAStrangersHelloIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	stranger := newSite(t, nil)
	creds := s.credentials("a")
	foreign := stranger.credentials("a")
	c := worker.InProcess(s.server.Server, creds)
	c.Identity = foreign.Identity // shown in what it says; the connection is a's
	o := s.options(c)
	o.JoinTimeout = 300 * time.Millisecond
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	// It does not believe this coordinator's refusal either.
	if err := worker.Run(ctx, o); err == nil || err.Error() != "worker a: no coordinator answered; is it running?" {
		t.Errorf("got %v", err)
	}
	s.quiet(20 * time.Millisecond)
	if w := s.fleet.Workers(); len(w) != 0 {
		t.Errorf("workers %v", w)
	}
}
