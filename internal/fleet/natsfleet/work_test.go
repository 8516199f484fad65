package natsfleet_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/worker"
)

// tooLarge is never touched, and so takes no memory. Under the race detector, allocating it would stall all tests.
var tooLarge [wire.MaxPiece + 1]byte

// Do answers with the piece and the parameters.
func (t *toy) Do(ctx context.Context, body []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(body, []byte("slow")):
		if t.began != nil {
			t.began <- struct{}{}
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Hour):
		}
	case string(body) == "while":
		time.Sleep(20 * time.Millisecond)
	case string(body) == "sick":
		return nil, errors.New("this piece cannot be done")
	case string(body) == "mad":
		_ = body[len(body)+int(t.offset)]
	case string(body) == "large":
		return make([]byte, wire.MaxWork), nil
	case string(body) == "too large":
		return tooLarge[:], nil
	}
	return binary.LittleEndian.AppendUint32(bytes.Clone(body), t.offset), nil
}

func done(body string, offset uint32) string {
	return string(binary.LittleEndian.AppendUint32([]byte(body), offset))
}

// work does all pieces at once.
func (s *site) work(bodies ...string) *sync.WaitGroup {
	var all sync.WaitGroup
	for _, body := range bodies {
		all.Go(func() {
			got, err := s.fleet.Work(s.t.Context(), "first", []byte(body))
			if err != nil || string(got) != done(body, 4) {
				s.t.Errorf("%q: %q, %v", body, got, err)
			}
		})
	}
	return &all
}

func pieces(n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprint("piece ", i))
	}
	return bodies
}

func TestWorkIsDoneByWhoeverIsThere(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.join("a")
	s.release("first", 77, 4, 10)
	all := s.work(pieces(20)...)
	s.join("b", "c") // from then on they help
	all.Wait()
	s.work(pieces(20)...).Wait()
	for body, want := range map[string]string{
		"sick":      "3 attempts failed, the last one on worker ",
		"too large": "a result of 1073741825 bytes, more than 1073741824",
		"mad":       "3 attempts failed",
	} {
		if _, err := s.fleet.Work(t.Context(), "first", []byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
	if got, err := s.fleet.Work(t.Context(), "first", []byte("large")); err != nil || len(got) != wire.MaxWork {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	for _, size := range []int{wire.MaxWork, 2*wire.MaxWork - 4, 2*wire.MaxWork + 1} { // in fragments
		body := strings.Repeat("7 bytes", size/7+1)[:size]
		if got, err := s.fleet.Work(t.Context(), "first", []byte(body)); err != nil || string(got) != done(body, 4) {
			t.Errorf("a piece of %d bytes gives %d others, %v", size, len(got), err)
		}
	}
	if _, err := s.fleet.Work(t.Context(), "second", nil); err == nil {
		t.Error("work of a phase that was not released was taken")
	}
	if _, err := s.fleet.Work(t.Context(), "first", tooLarge[:]); err == nil {
		t.Error("work beyond the limit was taken")
	}
	s.start(1, assignment, deal(ids, "a", "b", "c")) // and steps go on
	s.sum(1, expected(4, assignment, ids))
}

// TestWorkOfAKilledWorker: what it had is done by another one, which has its own.
func TestWorkOfAKilledWorker(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	victim := s.process("a")
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	var all sync.WaitGroup
	all.Go(func() {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		// Whoever has it next is asked to stop by the cancellation below.
		if _, err := s.fleet.Work(ctx, "first", []byte("slow")); err == nil {
			t.Error("the slow piece came to an end")
		}
	})
	time.Sleep(50 * time.Millisecond)
	rest := s.work(pieces(5)...) // wait: the only worker is busy
	if err := victim.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if e := next[fleet.Lost](s); e.Worker != "a" {
		t.Errorf("got %+v", e)
	}
	s.join("b", "c")
	s.awaitSlow() // the piece of the dead one has a new worker
	rest.Wait()
	// A new release ends the slow piece, and its worker loads it.
	s.release("first", 78, 5, 10)
	all.Wait()
	for range 4 {
		if got, err := s.fleet.Work(t.Context(), "first", []byte("x")); err != nil || string(got) != done("x", 5) {
			t.Errorf("%q, %v", got, err)
		}
	}
}

// stuck is a task whose device hangs; the worker is there all the same.
type stuck struct{ toy }

func (s *stuck) Do(ctx context.Context, _ []byte) ([]byte, error) {
	s.began <- struct{}{}
	<-ctx.Done()
	return nil, ctx.Err()
}

// TestWorkOfAHangingWorker: a worker that has nothing else to do does it, too, so that
// no stage waits for ever for a GPU that has stopped answering.
func TestWorkOfAHangingWorker(t *testing.T) {
	s := newSite(t, func(o *natsfleet.Options) { o.StallTimeout = 100 * time.Millisecond })
	o := s.options(worker.InProcess(s.server.Server, s.credentials("a")))
	o.NewTasks = func([]byte) (map[string]worker.Task, error) {
		return map[string]worker.Task{"first": &stuck{toy{began: s.began}}}, nil
	}
	s.run(o)
	next[fleet.Joined](s)
	s.join("b")
	s.release("first", 77, 4, 10)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if got, err := s.fleet.Work(ctx, "first", []byte("piece")); err != nil || string(got) != done("piece", 4) {
		t.Errorf("%q, %v", got, err)
	}
	s.awaitSlow() // a had it first
}

func TestWorkIsWithdrawn(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.join("a")
	s.release("first", 77, 4, 10)
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for range 3 { // one runs, two wait
		all.Go(func() {
			if _, err := s.fleet.Work(ctx, "first", []byte("slow")); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v", err)
			}
		})
	}
	s.awaitSlow()
	cancel()
	all.Wait()
	s.work(pieces(3)...).Wait() // the worker is free again
	all.Go(func() {
		if _, err := s.fleet.Work(t.Context(), "first", []byte("slow")); err == nil || err.Error() != "fleet: closed" {
			t.Errorf("got %v", err)
		}
	})
	s.awaitSlow()
	if err := s.fleet.Close(); err != nil {
		t.Fatal(err)
	}
	all.Wait()
}

// fast is a task that says how fast it is.
type fast struct {
	toy
	speeds []float64
}

func (f *fast) Speed() float64 {
	if len(f.speeds) == 0 {
		return 0
	}
	now := f.speeds[0]
	f.speeds = f.speeds[1:]
	return now
}

// TestSpeedsAreAnnounced: at the start, and with a release where they have
// changed by more than a fifth, in two digits.
func TestSpeedsAreAnnounced(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	o := s.options(worker.InProcess(s.server.Server, s.credentials("a")))
	o.NewTasks = func([]byte) (map[string]worker.Task, error) {
		return map[string]worker.Task{"first": &fast{speeds: []float64{12.34, 12.9, 10.6, 30.49, 0, 35}}}, nil
	}
	s.run(o)
	if e := next[fleet.Joined](s); e.Speed != 12 {
		t.Errorf("joined with %v", e.Speed)
	}
	for i := range 5 {
		s.release("first", byte(i+1), 4, 10)
	}
	if e := next[fleet.Speed](s); e.Worker != "a" || e.Speed != 30 {
		t.Errorf("got %+v", e)
	}
	s.quiet(50 * time.Millisecond)
}

func TestHomogeneousWorkersAreEqualWhereNoSpeedIsMeasured(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	join := func(name string, speed float64) float64 {
		o := s.options(worker.InProcess(s.server.Server, s.credentials(name)))
		o.Homogeneous, o.Speed, o.NewTasks = true, 1, func([]byte) (map[string]worker.Task, error) {
			return map[string]worker.Task{"timed": &fast{speeds: []float64{speed, speed}}, "untimed": &toy{}}, nil
		}
		s.run(o)
		return next[fleet.Joined](s).Speed
	}
	if got := join("a", 30); got != 1 {
		t.Errorf("joined before any phase with %v", got)
	}
	s.release("timed", 1, 4, 10)
	if e := next[fleet.Speed](s); e.Speed != 30 {
		t.Errorf("in a timed phase: %+v", e)
	}
	if got := join("b", 12); got != 12 {
		t.Errorf("joined during a timed phase with %v", got)
	}
	s.release("untimed", 2, 4, 10)
	for range 2 {
		if e := next[fleet.Speed](s); e.Speed != 1 {
			t.Errorf("in an untimed phase: %+v", e)
		}
	}
}
