package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/internal/system/safeguard"
)

// item is one entry of the executor's queue. It prepares the tasks, loads parameters, computes an assignment (this
// worker's part of a step), or does a piece of work (see Doer).
type item struct {
	reads            bool // it reads images, which may take any time, so stop sets it no deadline
	share            bool // it computes an assignment, and is aborted with its generation
	piece            bool // it is a piece of work, and generation holds the piece's id
	term, generation uint64
	do               func(context.Context) error
	then             func(error) error // in the session's goroutine; an error ends the session
	drop             func()            // replaces do and then if the item is given up while queued; may be nil
}

func (i *item) giveUp() {
	if i.drop != nil {
		i.drop()
	}
}

// executor runs items one after another, outside the session's goroutine. It remembers the highest term and
// generation seen, so that a late message cannot restart an aborted generation. Only the session's goroutine calls
// its methods.
type executor struct {
	sound    func() error    // Options.Sound
	values   context.Context // supplies the values of the items' contexts; never cancelled, may be nil
	patience time.Duration   // Options.Patience
	queue    []*item
	running  *item
	cancel   context.CancelFunc
	done     chan error

	computing atomic.Pointer[progress] // of the running item, while it computes; the heartbeats read it

	term, generation uint64 // highest seen
}

func (e *executor) enqueue(i *item) { e.queue = append(e.queue, i) }

// next starts the next item if none is running.
func (e *executor) next() {
	if e.running != nil || len(e.queue) == 0 {
		return
	}
	if e.done == nil {
		e.done = make(chan error, 1)
	}
	e.running, e.queue = e.queue[0], e.queue[1:]
	ctx, cancel := context.WithCancel(cmp.Or(e.values, context.Background()))
	e.cancel = cancel
	p := newProgress(ctx, e.patience)
	if !e.running.share && !e.running.piece { // loading gives no pulse and holds up all other workers: wait less
		p.patience = min(p.patience, hangTime)
	}
	e.computing.Store(p)
	do, done, sound := e.running.do, e.done, e.sound
	go func() {
		err := safeguard.Contain(func() error { return do(p.ctx) })
		e.computing.Store(nil)
		if err != nil && ctx.Err() == nil && sound != nil {
			if lost := safeguard.Contain(sound); lost != nil {
				err = fmt.Errorf("%w: %w", ErrDevice, lost)
			}
		}
		done <- err
	}()
}

// finish settles the item that ended with err.
func (e *executor) finish(err error) error {
	i := e.running
	e.running = nil
	defer e.cancel()
	if errors.Is(err, ErrDevice) {
		return err
	}
	return i.then(err)
}

// admit reports whether an assignment's term and generation are newer than all seen so far. If so, it aborts the
// older assignments.
func (e *executor) admit(term, generation uint64) bool {
	if term < e.term || term == e.term && generation <= e.generation {
		return false
	}
	e.abort(term, generation)
	return true
}

// abort cancels every assignment up to this generation, and every assignment and piece of work of an earlier term.
func (e *executor) abort(term, generation uint64) {
	if term < e.term {
		return
	}
	if term > e.term {
		e.term, e.generation = term, 0
	}
	e.generation = max(e.generation, generation)
	void := func(i *item) bool {
		if i.piece {
			return i.term < e.term
		}
		return i.share && (i.term < e.term || i.generation <= e.generation)
	}
	e.queue = slices.DeleteFunc(e.queue, func(i *item) bool {
		if !void(i) {
			return false
		}
		i.giveUp()
		return true
	})
	if e.running != nil && void(e.running) {
		e.cancel()
	}
}

// stop drops the queue, cancels the running item and waits for it, calling turn every second meanwhile. If the item
// does not end in the time given, the device is taken to hang, and stop returns ErrDevice. An item that reads
// images has no such limit.
func (e *executor) stop(within time.Duration, turn func()) error {
	for _, i := range e.queue {
		i.giveUp()
	}
	e.queue = nil
	if e.running == nil {
		return nil
	}
	e.cancel()
	var late <-chan time.Time
	if !e.running.reads {
		late = time.After(within)
	}
	round := time.NewTicker(time.Second)
	defer round.Stop()
	for {
		select {
		case <-round.C:
			turn()
		case <-e.done:
			e.running = nil
			return nil
		case <-late:
			return fmt.Errorf("%w: it does not answer", ErrDevice)
		}
	}
}

// taskError is a failure to prepare the tasks or to load their parameters. The worker cannot go on after it.
type taskError struct{ error }
