package natsfleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/workqueue"
	"github.com/dploda/dploda/internal/network/wire"
)

// mostFailures is how often workers may fail at a piece of work before it is
// given up.
const mostFailures = 3

// mostRounds is how long a worker may be at a piece without saying wire.Busy before that is a failure: a day,
// of which a round is half a minute.
const mostRounds = 24 * 60 * 2

// works are the pieces of work under way.
type works struct {
	queue  *workqueue.Queue
	pieces map[uint64]*piece
	last   uint64    // id
	round  time.Time // of the queue, the last one
}

// piece is one of them; answer holds one value when it is over.
type piece struct {
	phase  string
	state  [32]byte
	body   []byte
	last   wire.Result  // of its last answer
	by     fleet.Result // who gave it
	answer chan outcome
}

type outcome struct {
	result fleet.Result
	err    error
}

func newWorks() works {
	return works{queue: workqueue.New(mostFailures, mostRounds), pieces: map[uint64]*piece{}, round: time.Now()}
}

// watchWorks lets idle workers do what others are slow at.
func (f *Fleet) watchWorks(now time.Time) {
	if now.Sub(f.works.round) >= f.o.StallTimeout {
		f.works.round = now
		f.carryOut(f.works.queue.Round())
	}
	f.carryOut(f.works.queue.Deal())
}

// Work implements fleet.Fleet.
func (f *Fleet) Work(ctx context.Context, phase string, body []byte) ([]byte, error) {
	result, err := f.Do(ctx, fleet.Piece{Phase: phase, Body: body})
	return result.Body, err
}

// Do implements fleet.Measured.
func (f *Fleet) Do(ctx context.Context, work fleet.Piece) (none fleet.Result, _ error) {
	if len(work.Body) > wire.MaxPiece {
		return none, fmt.Errorf("fleet: a piece of work of %d bytes, more than %d", len(work.Body), wire.MaxPiece)
	}
	if err := ctx.Err(); err != nil {
		return none, err
	}
	id, p, err := f.addPiece(work.Phase, work.Body, workqueue.Hint{Size: work.Size, For: work.For})
	if err != nil {
		return none, err
	}
	select {
	case o := <-p.answer:
		return o.result, o.err
	case <-ctx.Done():
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.works.pieces, id)
		f.carryOut(f.works.queue.Drop(id))
		return none, context.Cause(ctx)
	}
}

func (f *Fleet) addPiece(phase string, body []byte, hint workqueue.Hint) (uint64, *piece, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.usable(); err != nil {
		return 0, nil, err
	}
	if f.newest == nil || f.newest.Phase != phase {
		return 0, nil, fmt.Errorf("fleet: work of phase %q, which is not the newest release's", phase)
	}
	f.works.last++
	p := &piece{phase: phase, state: f.newest.StateHash, body: body, answer: make(chan outcome, 1)}
	f.works.pieces[f.works.last] = p
	f.seat()
	f.carryOut(f.works.queue.AddHinted(f.works.last, hint))
	return f.works.last, p, nil
}

// seat tells the queue who may be given work. What is under way to a member
// only delays its next piece.
func (f *Fleet) seat() {
	for _, m := range f.members {
		if m.ready() {
			f.carryOut(f.works.queue.Ready(m.name))
		} else {
			f.works.queue.Pause(m.name)
		}
	}
}

// answered takes in a worker's result.
func (f *Fleet) answered(m *member, r *wire.Result) {
	if r.Term != f.o.Term || m.benchmarked(r) {
		return
	}
	if p := f.works.pieces[r.ID]; p != nil && f.works.queue.Holds(m.name, r.ID) {
		if m.result == nil {
			m.result = slices.Clip(r.Body) // the message is ours
		} else {
			m.result = append(m.result, r.Body...)
		}
		if len(m.result) > wire.MaxPiece {
			r.Failed, r.Reason = true, "its result is too large"
		}
		if !r.Failed && r.Reason == wire.Continued {
			f.sendWork(m, r.ID, len(m.unsent) == 0)
			return
		}
		if !r.Failed && len(m.result) == 0 && m.peer.SamplingOnly { // which would say that no worker can draw
			r.Failed, r.Reason = true, "it returned nothing: its network may predict values that are not numbers"
		}
		p.last, p.by = *r, fleet.Result{Worker: m.name, Kind: m.kind, Took: time.Since(m.began), SamplingOnly: m.peer.SamplingOnly}
		p.last.Body, m.result, m.unsent = m.result, nil, nil
		if r.Failed {
			f.o.Logger.Warn("a piece of work failed", "worker", m.name, "phase", p.phase, "reason", r.Reason)
		} else {
			m.failed = "" // it computes again
		}
	}
	f.carryOut(f.works.queue.Answer(m.name, r.ID, r.Failed, m.ready()))
}

// sendWork sends as much of a member's piece as fits into a message or, once all is sent, asks for
// more of the result.
func (f *Fleet) sendWork(m *member, id uint64, sent bool) {
	p, n := f.works.pieces[id], min(len(m.unsent), wire.MaxWork)
	w := &wire.Work{Term: f.o.Term, ID: id, Phase: p.phase, State: p.state, Body: m.unsent[:n]}
	if m.unsent = m.unsent[n:]; sent || len(m.unsent) > 0 {
		w.Phase = wire.FragmentPhase
	}
	f.tell(m, w)
}

// carryOut does what the queue says. A member that it names is there: the
// queue is told of each loss.
func (f *Fleet) carryOut(actions []workqueue.Action) {
	for _, a := range actions {
		switch a := a.(type) {
		case workqueue.Send:
			if a.Slow != "" {
				f.o.Logger.Info("a worker takes long, or its device hangs: an idle one does the same piece of work", "worker", a.Slow, "other", a.Worker)
			}
			m := f.members[a.Worker]
			m.unsent, m.result, m.began = f.works.pieces[a.Piece].body, nil, time.Now()
			f.sendWork(m, a.Piece, false)
		case workqueue.Withdraw:
			f.tell(f.members[a.Worker], &wire.WorkAbort{Term: f.o.Term, ID: a.Piece})
		case workqueue.Settle:
			p := f.works.pieces[a.Piece]
			o := outcome{result: p.by}
			o.result.Body = p.last.Body
			if a.Late != "" {
				p.by.Worker, p.last = a.Late, wire.Result{Failed: true, Reason: "it takes too long, or its device hangs"}
			}
			if p.last.Failed {
				o = outcome{err: fmt.Errorf("%d attempts failed, the last one on worker %s: %s", mostFailures, p.by.Worker, p.last.Reason)}
			}
			f.end(a.Piece, o)
		}
	}
}

func (f *Fleet) end(id uint64, o outcome) {
	f.works.pieces[id].answer <- o
	delete(f.works.pieces, id)
}

// endPieces ends all pieces that do not start from this state.
func (f *Fleet) endPieces(state [32]byte, err error) {
	for id, p := range f.works.pieces {
		if err == nil && p.state == state {
			continue
		}
		f.end(id, outcome{err: cmp.Or(err, errReplaced)})
		f.carryOut(f.works.queue.Drop(id))
	}
}

var errReplaced = errors.New("fleet: newer parameters have taken the place of those that the work starts from")
