package natsfleet_test

import (
	"bytes"
	"context"
	"errors"
	"net/url"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/worker"
)

func TestANameIsTakenOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	creds := s.credentials("a")
	s.run(s.options(worker.InProcess(s.server.Server, creds)))
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	second := s.options(worker.Dial(creds))
	second.JoinTimeout = time.Second
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := worker.Run(ctx, second)
	if err == nil || err.Error() != "worker a: a worker named a is already part of the run" {
		t.Errorf("got %v", err)
	}
	s.start(1, assignment, deal(ids, "a"))
	s.sum(1, expected(4, assignment, ids))
}

// TestAWorkerTakesItsOwnPlace: one that lost its connection joins again before the
// coordinator hears of the loss, and need not wait until its heartbeats are missed.
func TestAWorkerTakesItsOwnPlace(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(o *natsfleet.Options) { o.BeatLimit = time.Hour })
	creds := s.credentials("a")
	cut := creds
	address, err := url.Parse(creds.URLs[0])
	if err != nil {
		t.Fatal(err)
	}
	p, err := faultproxy.Listen(address.Host)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	address.Host = p.Addr()
	cut.URLs = []string{address.String()}
	o := s.options(worker.Dial(cut))
	o.Sessions = wire.NewSessions()
	first := s.run(o)
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)

	p.Set(faultproxy.Fault{HoldTo: true}) // nothing comes to the coordinator any more, not even the end
	first.cancel()
	<-first.result
	o.Connection = worker.Dial(creds)
	s.run(o)
	if e := next[fleet.Lost](s); e.Worker != "a" || e.Cause != "it joins again" {
		t.Errorf("got %+v", e)
	}
	next[fleet.Joined](s)
	s.start(1, assignment, deal(ids, "a"))
	s.sum(1, expected(4, assignment, ids))
}

func TestStrangersAreRefusedInOneSentence(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	o := s.options(worker.Dial(s.credentials("a")))
	o.Kind = "cuda-90"
	if err := worker.Run(t.Context(), o); err == nil || err.Error() != "worker a: this run computes on toy, the worker on cuda-90" {
		t.Errorf("got %v", err)
	}
	o = s.options(worker.Dial(s.credentials("b")))
	o.NewTasks = func([]byte) (map[string]worker.Task, error) { return nil, errors.New("the data folder is gone") }
	if err := worker.Run(t.Context(), o); err == nil || err.Error() != "worker b: the tasks could not be prepared: the data folder is gone" {
		t.Errorf("got %v", err)
	}
	s.quiet(50 * time.Millisecond)
	if w := s.fleet.Workers(); len(w) != 0 {
		t.Errorf("workers %v", w)
	}
}

// TestGarbageIsHarmless sends garbage, and well-formed messages of sessions and
// generations that do not exist, on every subject a worker may use.
func TestGarbageIsHarmless(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.join("a", "b")
	s.release("first", 77, 4, 10)
	creds := s.credentials("vandal")
	vandal, err := s.server.InProcess(creds)("data vandal")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { vandal.Close(); <-vandal.Closed() }()
	subjects := wire.Subjects{Run: "r"}
	var messages [][]byte
	for _, m := range []wire.Message{&wire.Ready{Speed: 1}, &wire.Ack{Loaded: true}, &wire.Failed{Generation: 1}, &wire.Leave{}, &wire.End{}, &wire.Heartbeat{}, &wire.Abort{Generation: 1 << 60}} {
		b, err := wire.Encode(m)
		if err != nil {
			t.Fatal(err)
		}
		messages = append(messages, b)
	}
	messages = append(messages, nil, []byte("garbage"), bytes.Repeat([]byte{0xff}, 1<<20), finished(1, 1, 0))
	small := assignment
	small.Dim = 1
	s.start(1, small, map[string][]uint32{"a": {slow}})
	s.awaitSlow()
	for _, subject := range []string{
		subjects.Up("vandal", "x"), subjects.Beat("vandal", "x"), subjects.Shard("vandal", 1, 0),
		subjects.Ring("vandal", "a", 1, 0), subjects.Ring("vandal", "b", 2, 0), subjects.Ring("vandal", "a", 1<<63, 0),
	} {
		for _, m := range messages {
			if err := vandal.Publish(subject, m); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := vandal.Flush(); err != nil {
		t.Fatal(err)
	}
	s.quiet(50 * time.Millisecond) // the forged sum of generation 1 above all
	s.start(2, assignment, deal(ids, "a", "b"))
	s.sum(2, expected(4, assignment, ids))
}

func TestImpossibleStartsAreRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.join("a")
	s.release("first", 77, 4, 10)
	s.start(5, assignment, deal(ids, "a"))
	s.sum(5, expected(4, assignment, ids))
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx    context.Context
		gen    uint64
		change func(*fleet.Assignment)
		shares map[string][]uint32
		want   string
	}{
		"old generation": {gen: 5, shares: deal(ids, "a"), want: "fleet: generation 5 is not above 5"},
		"unknown worker": {gen: 6, shares: deal(ids, "a", "z"), want: "fleet: worker z is not ready"},
		"nobody":         {gen: 6, want: "fleet: a ring of 0 workers; there can be 1 to 1024"},
		"dim":            {gen: 6, shares: deal(ids, "a"), change: func(a *fleet.Assignment) { a.Dim = 0 }, want: "fleet: a vector of 0 coordinates; there can be 1 to 1073741824"},
		"an id twice":    {gen: 6, shares: map[string][]uint32{"a": {4, 4}}, want: "fleet: the assignment of worker a: ids: not strictly ascending"},
		"cancelled":      {ctx: cancelled, gen: 6, shares: deal(ids, "a"), want: "context canceled"},
	} {
		a := assignment
		if c.change != nil {
			c.change(&a)
		}
		if c.ctx == nil {
			c.ctx = t.Context()
		}
		if err := s.fleet.Start(c.ctx, c.gen, a, c.shares); err == nil || err.Error() != c.want {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
	s.start(6, assignment, deal(ids, "a")) // nothing was spent by the refusals
	s.sum(6, expected(4, assignment, ids))
}

func idle([]byte) (map[string]worker.Task, error) {
	let := make(chan struct{})
	close(let)
	return map[string]worker.Task{"first": lame{let}}, nil
}
