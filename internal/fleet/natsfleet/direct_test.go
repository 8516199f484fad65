package natsfleet_test

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/worker"
)

// links are the ring's, and whether they are direct.
var links = map[string]bool{"nats": false, "direct": true}

func overDirect(o *natsfleet.Options) { o.Direct = true }

// behind puts a proxy before a worker's port for its neighbours, whose connections
// it counts from "1".
func (s *site) behind(o *worker.Options) *faultproxy.Proxy {
	s.t.Helper()
	o.RingListen = freeport.Address(s.t)
	var n atomic.Int64
	p, err := faultproxy.ListenOn(bus.Loopback, o.RingListen, func(net.Conn) string { return strconv.FormatInt(n.Add(1), 10) })
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = p.Close() })
	o.RingAdvertise = p.Addr()
	return p
}

// counter forwards what a worker's neighbours send it, and counts the bytes: all
// that somebody on the network sees between them, and more.
type counter struct{ bytes atomic.Int64 }

func (s *site) behindCounter(o *worker.Options) *counter {
	s.t.Helper()
	c := &counter{}
	target := freeport.Address(s.t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.t.Fatal(err)
	}
	var running sync.WaitGroup
	s.t.Cleanup(func() { _ = l.Close(); running.Wait() })
	running.Go(func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				defer in.Close()
				out, err := net.Dial("tcp", target)
				if err != nil {
					return
				}
				defer out.Close()
				running.Go(func() { _, _ = io.Copy(in, out); _ = in.Close() })
				_, _ = io.Copy(out, io.TeeReader(in, c))
			})
		}
	})
	o.RingListen, o.RingAdvertise = target, l.Addr().String()
	return c
}

func (c *counter) Write(b []byte) (int, error) { c.bytes.Add(int64(len(b))); return len(b), nil }

// TestTheSumOverDirectLinks: the same bits as over the bus, which carries no chunk
// of the ring, step after step, and also when workers come and go between them.
func TestTheSumOverDirectLinks(t *testing.T) {
	t.Parallel()
	s := newSite(t, overDirect)
	s.join("a", "b")
	leaver := s.run(s.options(worker.Dial(s.credentials("c"))))
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	r := record(t, s.server.Server)
	want := expected(4, assignment, ids)
	for gen := range uint64(3) {
		s.start(gen+1, assignment, deal(ids, "a", "b", "c"))
		s.sum(gen+1, want)
	}
	leaver.cancel()
	next[fleet.Lost](s)
	s.start(4, assignment, deal(ids, "a", "b"))
	s.sum(4, want)
	s.join("d")
	s.start(5, assignment, deal(ids, "a", "b", "d"))
	s.sum(5, want)
	s.start(6, assignment, deal(ids, "d"))
	s.sum(6, want)
	r.await(t, 1, ".shard.d.6.") // its last
	for _, m := range r.take() {
		if strings.Contains(m.Subject, ".ring.") {
			t.Fatalf("the bus carries a chunk on %s", m.Subject)
		}
	}
}

// TestADeathIsNoFailedAttempt: the neighbours of a worker that dies see their
// connections break before the coordinator knows; it is given the time to notice,
// and a death counts as one.
func TestADeathIsNoFailedAttempt(t *testing.T) {
	t.Parallel()
	s := newSite(t, overDirect)
	s.join("a", "b")
	o := s.options(worker.InProcess(s.server.Server, s.credentials("c")))
	p := s.behind(&o)
	dying := s.run(o)
	next[fleet.Joined](s)
	s.release("first", 77, 4, 100)
	want := expected(4, assignment, ids)
	s.start(1, assignment, deal(ids, "a", "b", "c")) // now all are connected
	s.sum(1, want)
	shares := deal(ids, "a", "b", "c")
	shares["c"] = append(shares["c"], slow)
	s.start(2, assignment, shares)
	s.awaitSlow()
	p.Set(faultproxy.Fault{Refuse: true})
	p.Cut()
	s.quiet(300 * time.Millisecond)
	dying.cancel()
	for lost := false; !lost; { // on a machine that sleeps for seconds, behind a complaint
		e, ok := s.event().(fleet.Lost)
		lost = ok && e.Worker == "c"
	}
	s.fleet.Abort(2)
	s.start(3, assignment, deal(ids, "a", "b"))
	s.sum(3, want)
}

// TestAKilledWorkerOverDirectLinks is TestAKilledWorker.
func TestAKilledWorkerOverDirectLinks(t *testing.T) {
	t.Parallel()
	s := newSite(t, overDirect)
	s.join("a", "b")
	victim := s.process("c")
	next[fleet.Joined](s)
	s.release("first", 77, 4, 100)
	want := expected(4, assignment, ids)
	s.start(1, assignment, deal(ids, "a", "b", "c"))
	s.sum(1, want)
	shares := deal(ids, "a", "b", "c")
	shares["c"] = append(shares["c"], slow)
	s.start(2, assignment, shares)
	if err := victim.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for lost := false; !lost; {
		e, ok := s.event().(fleet.Lost)
		lost = ok && e.Worker == "c"
	}
	s.fleet.Abort(2)
	s.start(3, assignment, deal(ids, "a", "b"))
	s.sum(3, want)
}

// TestANeighbourThatCannotBeReached: the worker says whom, where, and by which
// setting, instead of taking another way, and the step goes on without that link.
func TestANeighbourThatCannotBeReached(t *testing.T) {
	t.Parallel()
	s := newSite(t, overDirect)
	s.join("a")
	o := s.options(worker.InProcess(s.server.Server, s.credentials("b")))
	o.RingAdvertise = freeport.Address(t)
	s.run(o)
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	s.start(1, assignment, deal(ids, "a", "b"))
	e := next[fleet.Failed](s)
	if e.Worker != "a" || !strings.Contains(e.Reason, "worker b cannot be reached at "+o.RingAdvertise) ||
		!strings.Contains(e.Reason, "--ring-listen") || strings.Contains(e.Reason, "\n") {
		t.Errorf("got %+v", e)
	}
	s.fleet.Abort(1)
	s.start(2, assignment, deal(ids, "a"))
	s.sum(2, expected(4, assignment, ids))
}

// TestAWorkerThatNoNeighbourReachesIsRefused where rings are direct.
func TestAWorkerThatNoNeighbourReachesIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t, overDirect)
	o := s.options(worker.InProcess(s.server.Server, s.credentials("a")))
	o.RingListen = ""
	r := s.run(o)
	const want = "start it with --ring-listen HOST:PORT"
	if err := <-r.result; err == nil || !strings.Contains(err.Error(), want) || !worker.InVain(err) {
		t.Errorf("it ended with %v", err)
	}
	m := s.fleet.Members()
	if len(m) != 1 || m[0].Ready || !strings.Contains(m[0].Why, want) {
		t.Errorf("the members are %+v", m)
	}
}

// TestASilentDirectLink: a connection between two workers that is open and carries
// nothing more (half open) is reported by who sends over it; it is closed, so that
// what it held cannot come back, and the next generation has another one.
func TestASilentDirectLink(t *testing.T) {
	testtier.Need(t, "waits for a real deadline")
	t.Parallel()
	s := newSite(t, overDirect)
	s.join("a")
	o := s.options(worker.InProcess(s.server.Server, s.credentials("b")))
	p := s.behind(&o)
	s.run(o)
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	want := expected(4, assignment, ids)
	s.start(1, assignment, deal(ids, "a", "b"))
	s.sum(1, want)
	gen := uint64(1)
	for failed := false; !failed; {
		gen++
		p.SetFrom(fmt.Sprint(gen-1), faultproxy.Fault{HoldTo: true}) // those that there are, not those after them
		s.start(gen, assignment, deal(ids, "a", "b"))
		switch e := s.event().(type) {
		case fleet.Failed:
			failed = true
			if e.Worker != "a" || !strings.Contains(e.Reason, "the connection to worker b at "+p.Addr()+" broke: the other side says nothing") {
				t.Errorf("got %+v", e)
			}
		case fleet.Sum: // a had dialled anew: it had left the step before while the last answers were under way
		default:
			t.Fatalf("got %+v", e)
		}
	}
	s.fleet.Abort(gen)
	for k := range uint64(3) {
		if k == 2 {
			for held := range gen {
				p.SetFrom(fmt.Sprint(held), faultproxy.Fault{}) // what was held goes on, and is of the past
			}
		}
		s.start(gen+1+k, assignment, deal(ids, "a", "b"))
		s.sum(gen+1+k, want)
	}
}

// TestASlowDirectLink: a neighbour that is slow to take its chunks gets them all,
// and a link that breaks, between two steps or under way, is dialled again.
func TestASlowDirectLink(t *testing.T) {
	t.Parallel()
	s := newSite(t, overDirect)
	s.join("a")
	o := s.options(worker.InProcess(s.server.Server, s.credentials("b")))
	p := s.behind(&o)
	s.run(o)
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	want := expected(4, assignment, ids)
	p.Set(faultproxy.Fault{Delay: 10 * time.Millisecond})
	s.start(1, assignment, deal(ids, "a", "b"))
	s.sum(1, want)
	p.Set(faultproxy.Fault{})
	p.Cut()
	time.Sleep(50 * time.Millisecond) // or the worker cannot have noticed
	s.start(2, assignment, deal(ids, "a", "b"))
	s.sum(2, want)
	p.Set(faultproxy.Fault{CutAfter: 100_000}) // of half a vector of 800 kB
	s.start(3, assignment, deal(ids, "a", "b"))
	if e := next[fleet.Failed](s); e.Worker != "a" || !strings.Contains(e.Reason, "the connection to worker b at "+p.Addr()) {
		t.Errorf("got %+v", e)
	}
	p.Set(faultproxy.Fault{})
	s.fleet.Abort(3)
	s.start(4, assignment, deal(ids, "a", "b"))
	if got := next[fleet.Sum](s); !slices.Equal(got.Values, want) {
		t.Error("the sum is wrong")
	}
}
