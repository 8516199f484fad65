package natsfleet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/workqueue"
)

// A piece of work that is given up without an answer is an error, not an empty result.
func TestAPieceWithoutAnAnswerIsAnError(t *testing.T) {
	p := &piece{answer: make(chan outcome, 1)}
	f := &Fleet{works: works{pieces: map[uint64]*piece{1: p}}}
	f.carryOut([]workqueue.Action{workqueue.Settle{Piece: 1, Late: "w2"}})
	if o := <-p.answer; o.err == nil || !strings.Contains(o.err.Error(), "worker w2: it takes too long, or its device hangs") {
		t.Errorf("%+v, %v", o.result, o.err)
	}
}

// A classifier's training may take hours on every worker, and that is no failure.
func TestAPieceMayTakeHours(t *testing.T) {
	q := newWorks().queue
	for _, name := range []string{"a", "b", "c"} {
		q.Ready(name)
	}
	q.Add(1)
	for half := range 2 * 60 * 10 { // minutes
		for _, a := range q.Round() {
			if settle, ok := a.(workqueue.Settle); ok {
				t.Fatalf("given up after %d minutes: %+v", half/2, settle)
			}
		}
	}
}

// A sum that nobody takes any more is wiped, also one that is about to be handed over.
func TestAQueueThatEndsWipesItsSums(t *testing.T) {
	q := newQueue()
	first, second := []int32{7, 7}, []int32{8, 8}
	q.put(fleet.Sum{Generation: 1, Values: first})
	q.put(fleet.Sum{Generation: 2, Values: second})
	for waiting := 2; waiting > 1; time.Sleep(time.Millisecond) {
		q.mu.Lock()
		waiting = len(q.events)
		q.mu.Unlock()
	}
	q.close()
	if sum := slices.Concat(first, second); slices.Max(sum) != 0 {
		t.Errorf("%v is left", sum)
	}
}
