package worker

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// TestTheWordOfADeposedCoordinatorIsNotObeyed: what a coordinator of a lower term
// says, or says of the past, changes nothing.
func TestTheWordOfADeposedCoordinatorIsNotObeyed(t *testing.T) {
	e := &executor{}
	if !e.admit(5, 8) {
		t.Fatal("a first share is refused")
	}
	for _, c := range [][2]uint64{{5, 8}, {5, 7}, {4, 100}} {
		if e.admit(c[0], c[1]) {
			t.Errorf("a share of term %d, generation %d is admitted", c[0], c[1])
		}
	}
	e.abort(4, 1<<60)
	if !e.admit(5, 9) {
		t.Error("an abort of a lower term was obeyed")
	}
	s := &session{executor: executor{term: e.term, generation: e.generation}}
	s.ready, s.part.Term, s.part.Sequence = true, 5, 3
	for _, p := range []*wire.Part{{Term: 5, Sequence: 2}, {Term: 4, Sequence: 9}} {
		if err := s.receive(p); err != nil || s.part.Sequence != 3 { // an answer would need keys, and panic
			t.Errorf("a release of term %d, sequence %d is taken: %v", p.Term, p.Sequence, err)
		}
	}
}

// TestAKeyServesOnce: taking a prekey out takes out all before it.
func TestAKeyServesOnce(t *testing.T) {
	s := &session{}
	s.prekeys = map[uint64]*seal.Key{1: {}, 2: {}, 3: {}}
	if s.consume(2) == nil || s.consume(2) != nil || s.consume(1) != nil || s.consume(4) != nil || len(s.prekeys) != 0 {
		t.Error("a prekey serves twice")
	}
}

// TestAGivenUpShareIsWiped: also one that was never begun.
func TestAGivenUpShareIsWiped(t *testing.T) {
	wiped := 0
	e := &executor{term: 1}
	for range 2 {
		e.enqueue(&item{share: true, term: 1, generation: 2, drop: func() { wiped++ }})
	}
	e.enqueue(&item{}) // no share
	if e.abort(1, 1); wiped != 0 || len(e.queue) != 3 {
		t.Errorf("an older generation's abort wiped %d", wiped)
	}
	if e.abort(1, 2); wiped != 2 || len(e.queue) != 1 {
		t.Errorf("an abort wiped %d of 2", wiped)
	}
	e.enqueue(&item{share: true, term: 1, generation: 3, drop: func() { wiped++ }})
	if err := e.stop(0, nil); err != nil || wiped != 3 {
		t.Errorf("the end of a session does not wipe: %v", err)
	}
}

// TestADeviceThatHangsIsLost: a worker whose GPU did not answer any more waited for it for ever,
// took part in nothing, and was not started again, for its process lived. Reading images takes
// as long as it takes.
func TestADeviceThatHangsIsLost(t *testing.T) {
	for _, reads := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			e := &executor{}
			e.enqueue(&item{reads: reads, do: func(context.Context) error { time.Sleep(2 * hangTime); return nil }})
			e.next()
			if err := e.stop(hangTime, func() {}); errors.Is(err, ErrDevice) == reads {
				t.Errorf("reading images: %v; got %v", reads, err)
			}
			time.Sleep(2 * hangTime) // for it to end
		})
	}
}

// TestAWorkerThatReadsOnIsAlive: one that is reading its images when its leader changes
// keeps giving signs of life, or it would be taken for dead and have to begin anew.
func TestAWorkerThatReadsOnIsAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := 0
		s := &session{o: Options{Turn: func() { turns++ }}}
		s.enqueue(&item{reads: true, do: func(context.Context) error { time.Sleep(time.Hour); return nil }})
		s.next()
		if err := s.close(); err != nil || turns < 3599 {
			t.Errorf("%d signs of life in an hour: %v", turns, err)
		}
	})
}
