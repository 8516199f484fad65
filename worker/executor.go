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

// item is one thing that a worker's tasks do: prepare, load parameters, compute
// a share, or do a piece of work.
type item struct {
	reads            bool // images: it may take as long as it takes
	share            bool // aborted when its generation is
	piece            bool // of work; its generation is its id
	term, generation uint64
	do               func(context.Context) error
	then             func(error) error // in the session's goroutine; an error ends the session
	drop             func()            // instead of do and then, if it is given up before; may be nil
}

func (i *item) giveUp() {
	if i.drop != nil {
		i.drop()
	}
}

// executor runs items one after another on a goroutine of their own, and keeps
// the highest generation that was seen, so that a message of the past cannot
// revive it. All its methods are called by the session's goroutine.
type executor struct {
	sound    func() error    // Options.Sound
	values   context.Context // whose values the items see; it never ends, and may be nil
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
	if !e.running.share && !e.running.piece { // to load parameters gives no pulse, and all other workers wait for it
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

// admit reports whether a share of this generation is newer than all seen, and
// voids what was under way.
func (e *executor) admit(term, generation uint64) bool {
	if term < e.term || term == e.term && generation <= e.generation {
		return false
	}
	e.abort(term, generation)
	return true
}

// abort voids every share up to this generation.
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

// stop cancels what runs and waits for it, and calls turn every second meanwhile. If it does not
// end within the time given, the device hangs.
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

// taskError is a fault of the tasks that the worker cannot work on with.
type taskError struct{ error }
