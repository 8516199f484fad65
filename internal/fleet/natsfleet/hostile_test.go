package natsfleet_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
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

// recorder keeps copies of what the broker carries.
type recorder struct {
	mu       sync.Mutex
	messages []nats.Msg
}

func record(t *testing.T, server *bus.Server) *recorder {
	r := &recorder{}
	subscribe(t, server, func(m *nats.Msg) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.messages = append(r.messages, nats.Msg{Subject: m.Subject, Data: bytes.Clone(m.Data)})
	})
	return r
}

func (r *recorder) take() []nats.Msg {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.messages)
}

// await waits until n messages came on subjects that hold part.
func (r *recorder) await(t *testing.T, n int, part string) {
	t.Helper()
	for range 1000 {
		seen := 0
		for _, m := range r.take() {
			if strings.Contains(m.Subject, part) {
				seen++
			}
		}
		if seen >= n {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("no %d messages of %s", n, part)
}

// broker publishes whatever it likes.
func (s *site) broker() *bus.Conn {
	s.t.Helper()
	c, err := s.server.Connect("broker")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close(); <-c.Closed() })
	return c
}

func (s *site) publish(c *bus.Conn, subject string, b []byte) {
	s.t.Helper()
	if err := c.Publish(subject, b); err != nil {
		s.t.Fatal(err)
	}
}

// session is a member's, as the broker sees it.
func session(t *testing.T, messages []nats.Msg, name string) string {
	for _, m := range messages {
		if worker, session, ok := (wire.Subjects{Run: "r"}).Sender(m.Subject); ok && worker == name && strings.Contains(m.Subject, ".up.") {
			return session
		}
	}
	t.Fatal("no message of " + name)
	return ""
}

func encode(t *testing.T, m wire.Message) []byte {
	t.Helper()
	b, err := wire.Encode(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func signed(t *testing.T, id *certs.Identity, at seal.Place, m wire.Message) []byte {
	t.Helper()
	b, err := seal.Sign(id, at, m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestAHostileBrokerChangesNothing: it repeats all that it ever carried, changed
// and unchanged, to both sides, and says in its own words what would end or spoil
// a run. Nothing but delay may come of it.
func TestAHostileBrokerChangesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(o *natsfleet.Options) { o.Term = 5 })
	r := record(t, s.server.Server)
	broker := s.broker()
	a := s.run(s.options(worker.InProcess(s.server.Server, s.credentials("a"))))
	next[fleet.Joined](s)
	other := s.credentials("b")
	s.run(s.options(worker.InProcess(s.server.Server, other)))
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	for gen := uint64(1); gen <= 3; gen++ {
		s.start(gen, assignment, deal(ids, "a", "b"))
		s.sum(gen, expected(4, assignment, ids))
	}
	s.fleet.Abort(7)
	old := r.take()
	for _, m := range old {
		if strings.Contains(m.Subject, ".hb.") {
			continue
		}
		s.publish(broker, m.Subject, m.Data)
		// As another generation's, another session's, and damaged.
		s.publish(broker, strings.ReplaceAll(strings.ReplaceAll(m.Subject, ".1.0", ".8.0"), "shard.a", "shard.b"), m.Data)
		for _, at := range []int{7, len(m.Data) / 2, len(m.Data) - 1} {
			b := bytes.Clone(m.Data)
			b[at] ^= 1
			s.publish(broker, m.Subject, b)
		}
		s.publish(broker, m.Subject, m.Data[:len(m.Data)/2])
	}

	stranger, err := bus.StartLocal(bus.Options{Run: "r"})
	if err != nil {
		t.Fatal(err)
	}
	defer stranger.Shutdown()
	subjects := wire.Subjects{Run: "r"}
	place := seal.Place{Run: "r", Worker: "a", Session: session(t, old, "a")}
	elsewhere := place
	elsewhere.Session = "0123"
	down := subjects.Down("a", place.Session)
	forged := &wire.Part{Term: 9, Sequence: 99, Phase: "first", State: [32]byte{1}, Total: 4, Data: make([]byte, 4)}
	forgedElsewhere := *forged
	forgedElsewhere.Signature = seal.SignRelease(stranger.Identity(), "r", forged)
	for _, m := range []wire.Message{
		&wire.Abort{Term: 9, Generation: 1 << 60}, &wire.Refuse{Reason: "go"}, &wire.End{}, forged, &forgedElsewhere,
		&wire.Sealed{Count: 1 << 60, Body: make([]byte, 100)}, &wire.Job{BeatEvery: 1}, &wire.Welcome{},
	} {
		s.publish(broker, down, encode(t, m))
		s.publish(broker, subjects.All(), encode(t, m))
		if _, isPart := m.(*wire.Part); isPart {
			continue
		}
		for _, b := range [][]byte{
			signed(t, stranger.Identity(), place, m),            // of another cluster
			signed(t, other.Identity, place, m),                 // of a worker
			signed(t, s.server.Server.Identity(), elsewhere, m), // for another session
		} {
			s.publish(broker, down, b)
			s.publish(broker, subjects.All(), b)
		}
	}
	for _, m := range []wire.Message{&wire.Leave{}, &wire.Failed{Generation: 8}, &wire.Ready{Speed: 9}, &wire.Ack{Sequence: 1, Loaded: true}, &wire.Prekey{Index: 99}, &wire.Heartbeat{}} {
		up := subjects.Up("a", place.Session)
		s.publish(broker, up, encode(t, m))
		s.publish(broker, up, signed(t, other.Identity, place, m))
		s.publish(broker, up, encode(t, &wire.Sealed{Count: 1 << 60, Body: encode(t, m)}))
	}
	if err := broker.Flush(); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-a.result:
		t.Fatalf("worker a ended: %v", err)
	case <-time.After(100 * time.Millisecond):
	}
	for gen := uint64(8); gen <= 10; gen++ {
		s.start(gen, assignment, deal(ids, "a", "b"))
		s.sum(gen, expected(4, assignment, ids))
	}
}

// TestNoNonceServesTwice over retries, aborts, a rejoin and a late joiner, and no
// key serves two generations: each is made by its two ends alone.
func TestNoNonceServesTwice(t *testing.T) {
	n := watchNonces(t)
	s := newSite(t, nil)
	s.join("a", "b", "c")
	s.release("first", 77, 4, 10)
	gen := uint64(0)
	round := func(names ...string) {
		for range 2 {
			gen++
			s.start(gen, assignment, map[string][]uint32{names[0]: {slow}, names[1]: {2}, names[2]: {3}})
			s.awaitSlow()
			if gen%2 == 0 {
				s.fleet.Abort(gen)
			}
		}
		gen++
		s.start(gen, assignment, deal(ids, names...))
		s.sum(gen, expected(4, assignment, ids))
	}
	round("a", "b", "c")
	leaver := s.run(s.options(worker.InProcess(s.server.Server, s.credentials("d"))))
	next[fleet.Joined](s)
	round("b", "c", "d")
	gen++
	s.start(gen, assignment, map[string][]uint32{"d": {slow}, "a": {}, "b": {}})
	s.awaitSlow()
	leaver.cancel()
	next[fleet.Lost](s)
	<-leaver.result
	round("a", "b", "c")
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.again > 0 || len(n.sealed) < 100 {
		t.Errorf("%d of %d nonces were used again", n.again, len(n.sealed))
	}
	for _, made := range n.keys {
		if made > 2 {
			t.Errorf("a key was made %d times", made)
		}
	}
}

// TestTrafficDoesNotTellTheSample: what the broker carries between the start of a
// step and its sum is as long and as often for every sample and split.
func TestTrafficDoesNotTellTheSample(t *testing.T) {
	for link, direct := range links {
		t.Run(link, func(t *testing.T) {
			t.Parallel()
			testTraffic(t, direct)
		})
	}
}

func testTraffic(t *testing.T, direct bool) {
	seen := map[string][]string{}
	for _, shares := range []map[string][]uint32{
		{"a": {}, "b": {}}, {"a": {1}, "b": {}}, {"a": ids, "b": {}}, {"a": {7}, "b": {1, 2, 3}}, {"a": slices.Sorted(upTo(room)), "b": {3}},
	} {
		s := newSite(t, func(o *natsfleet.Options) { o.Direct = direct })
		between := map[string]*counter{}
		for _, name := range []string{"a", "b"} {
			o := s.options(worker.InProcess(s.server.Server, s.credentials(name)))
			if direct {
				between[name] = s.behindCounter(&o)
			}
			s.run(o)
			next[fleet.Joined](s)
		}
		s.release("first", 77, 4, 10)
		r := record(t, s.server.Server)
		s.start(1, assignment, shares)
		next[fleet.Sum](s)
		r.await(t, 2, ".up.") // the workers' next prekeys
		s.publish(s.broker(), "dp.r.end", nil)
		r.await(t, 1, ".end") // behind all of the step
		var all []string
		for _, m := range r.take() {
			tokens := strings.Split(m.Subject, ".")
			if m.Subject == "dploda.pulse" { // between coordinators, whatever workers do
				continue
			}
			if tokens[2] != "hb" && tokens[2] != "end" {
				all = append(all, fmt.Sprint(tokens[2], " ", tokens[3:min(4, len(tokens))], " ", len(m.Data)))
			}
		}
		for name, c := range between {
			all = append(all, fmt.Sprint("ring [", name, "] ", c.bytes.Load(), " bytes"))
		}
		slices.Sort(all)
		text := strings.Join(all, "\n")
		seen[text] = append(seen[text], fmt.Sprint(shares))
	}
	if len(seen) != 1 {
		t.Errorf("samples can be told apart by %d kinds of traffic: %v", len(seen), seen)
	}
	for text := range seen {
		if !strings.Contains(text, "ring") || !strings.Contains(text, "shard") || strings.Count(text, "down") < 4 {
			t.Errorf("the traffic is not all:\n%s", text)
		}
	}
}

func upTo(n uint32) func(func(uint32) bool) {
	return func(yield func(uint32) bool) {
		for i := range n {
			if !yield(i) {
				return
			}
		}
	}
}
