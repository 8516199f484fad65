package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/network/wire"
)

// A Doer is a Task whose phase has pieces of work besides or instead of private steps, such as drawing some
// synthetic images or training a classifier on them. A piece and its result depend only on released and public
// values.
type Doer interface {
	// Do returns the result of a piece, at most wire.MaxPiece bytes: the same for
	// any worker of one kind. It returns promptly when ctx is cancelled.
	Do(ctx context.Context, body []byte) ([]byte, error)
}

// A Dropper is a Task that takes much memory while its phase lasts.
type Dropper interface {
	// Drop frees what SetParameters can make again. It is called when another
	// phase begins, also before any SetParameters.
	Drop()
}

// begin drops what the tasks of other phases hold.
func (r *receiver) begin(phase string) {
	for name, task := range r.tasks {
		if d, ok := task.(Dropper); ok && name != phase {
			d.Drop()
		}
	}
}

// fragments collects the fragments of the current piece: see wire.MaxPiece.
type fragments struct {
	term, id         uint64
	received, unsent []byte
}

// work takes in a piece of work, or a fragment of one.
func (s *session) work(w *wire.Work) error {
	if !s.executor.admitPiece(w.Term) {
		return nil
	}
	f := s.fragments
	if s.fragments = (fragments{term: w.Term, id: w.ID}); f.term != w.Term || f.id != w.ID {
		f = s.fragments
	}
	switch {
	case len(f.received) > wire.MaxPiece:
		return s.send(&wire.Result{Term: w.Term, ID: w.ID, Failed: true, Reason: "the piece is too large"})
	case w.Phase != wire.FragmentPhase:
		if f.received != nil {
			w.Body = append(f.received, w.Body...)
		}
		s.queuePiece(w)
		return nil
	case len(w.Body) == 0:
		return s.sendResult(w, f.unsent)
	}
	s.fragments.received = append(f.received, w.Body...)
	return s.send(&wire.Result{Term: w.Term, ID: w.ID, Reason: wire.Continued})
}

// sendResult sends as much of a result as fits into a message, and keeps the rest.
func (s *session) sendResult(w *wire.Work, result []byte) error {
	answer := &wire.Result{Term: w.Term, ID: w.ID, Body: result}
	if len(result) > wire.MaxWork {
		s.fragments = fragments{term: w.Term, id: w.ID, unsent: result[wire.MaxWork:]}
		answer.Body, answer.Reason = result[:wire.MaxWork], wire.Continued
	}
	return s.send(answer)
}

func (s *session) queuePiece(w *wire.Work) {
	var ctx context.Context
	var result []byte
	s.enqueue(&item{
		piece: true, term: w.Term, generation: w.ID,
		do: func(c context.Context) (err error) {
			ctx = c
			result, err = s.perform(c, w)
			return err
		},
		then: func(err error) error {
			if err == nil && len(result) > wire.MaxPiece {
				err = fmt.Errorf("a result of %d bytes, more than %d", len(result), wire.MaxPiece)
			}
			if err == nil && ctx.Err() != nil {
				err = ctx.Err()
			}
			if err != nil { // also of a piece that was withdrawn: this worker is free again
				return s.send(&wire.Result{Term: w.Term, ID: w.ID, Failed: true, Reason: err.Error()})
			}
			return s.sendResult(w, result)
		},
	})
}

func (s *session) perform(ctx context.Context, w *wire.Work) ([]byte, error) {
	task := s.tasks[w.Phase]
	doer, ok := task.(Doer)
	switch {
	case task == nil:
		return nil, fmt.Errorf("the job has no task for phase %s", w.Phase)
	case !ok:
		return nil, fmt.Errorf("phase %s has no pieces of work", w.Phase)
	case w.Phase != wire.BenchmarkPhase && (w.State != s.state || w.Phase != s.phase):
		return nil, errors.New("the work starts from parameters that this worker has not loaded")
	}
	return doer.Do(ctx, w.Body)
}

// admitPiece reports whether a piece comes from the newest coordinator seen.
func (e *executor) admitPiece(term uint64) bool {
	if term < e.term {
		return false
	}
	if term > e.term {
		e.abort(term, 0)
	}
	return true
}

// withdraw cancels a piece of work. A piece that is still queued stays in the queue and fails at once when its turn
// comes, because every piece must be answered for the coordinator to know that this worker is free.
func (e *executor) withdraw(term, id uint64) {
	is := func(i *item) bool { return i.piece && i.term == term && i.generation == id }
	if e.running != nil && is(e.running) {
		e.cancel()
	}
	for _, i := range e.queue {
		if is(i) {
			i.do = func(context.Context) error { return errWithdrawn }
		}
	}
}

var errWithdrawn = errors.New("nobody waits for it any more")
