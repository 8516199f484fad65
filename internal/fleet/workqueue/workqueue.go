// Package workqueue decides which worker does which piece of work. It is a
// pure, single-threaded state machine: every method takes in what happened and
// returns what to do.
//
// A worker has one piece at a time: pieces take seconds and messages
// milliseconds, and a second one would only wait there while another worker is
// free. One whose worker is lost goes to the front of the queue, without limit:
// it is the worker that failed. One that a worker says it cannot do goes to
// another one, and is given up after a number of such failures if nobody is still
// at it.
//
// Nobody can say how long a piece may take, and a worker whose device hangs is there
// all the same. So what a worker is at for long a second one does, too, if nothing else
// waits for it: the first answer counts, and either is right. No third one does, for
// the piece may be what devices hang on. In the end a worker that does not advance counts as one that has failed
// at its piece, so that none waits for ever; its answer is still welcome.
package workqueue

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Action is something to be done.
type Action interface{ action() }

// Send gives a piece to a worker.
type Send struct {
	Worker string
	Piece  uint64
	Slow   string // the worker that has it, too; empty if nobody has
}

// Withdraw tells a worker that nobody waits for its piece any more.
type Withdraw struct {
	Worker string
	Piece  uint64
}

// Settle ends a piece with its worker's answer: a result or, where it has
// failed too often, the last failure.
type Settle struct {
	Piece uint64
	Late  string // the worker whose failure is that it does not answer; empty if one did
}

func (Send) action()     {}
func (Withdraw) action() {}
func (Settle) action()   {}

// Queue holds the pieces and the workers that may be given some. Its zero value
// is not ready; see New.
type Queue struct {
	most    int // failures of a piece
	tooLong int // rounds, after which a worker has failed at its piece
	waiting []uint64
	pieces  map[uint64]*piece
	free    map[string]bool  // those who have none
	busy    map[string]*work // what the others have
	order   uint64           // of pieces, as they came

	clock func() time.Time // nil: see UseClock
	paces map[string]pace
}

// work is a piece in the hands of a worker; it may be over for all others.
type work struct {
	piece  uint64
	rounds int // since the worker has it
	since  time.Time
	size   float64
}

// slowRounds is when a second worker may be given the piece. Of two rounds one was whole.
const slowRounds = 2

func (w *work) slow() bool { return w.rounds >= slowRounds }

type piece struct {
	order  uint64
	failed map[string]bool // by these workers
	count  int             // of the failures
	size   float64
	cutFor string
}

// New returns an empty queue that gives a piece up after so many failures. Not to have
// answered for tooLong rounds is one.
func New(most, tooLong int) *Queue {
	return &Queue{most: most, tooLong: tooLong, pieces: map[uint64]*piece{}, free: map[string]bool{}, busy: map[string]*work{}, paces: map[string]pace{}}
}

// Add takes in a new piece.
func (q *Queue) Add(id uint64) []Action { return q.AddHinted(id, Hint{}) }

// AddHinted is Add with what a queue that has a clock goes by.
func (q *Queue) AddHinted(id uint64, h Hint) []Action {
	q.order++
	q.pieces[id] = &piece{order: q.order, failed: map[string]bool{}, size: float64(max(1, h.Size)), cutFor: h.For}
	q.wait(id)
	return q.Deal()
}

// Drop forgets a piece.
func (q *Queue) Drop(id uint64) []Action {
	if q.pieces[id] == nil {
		return nil
	}
	return q.end(id)
}

// end forgets a piece. Who has it becomes free with its answer.
func (q *Queue) end(id uint64) (out []Action) {
	q.waiting = slices.DeleteFunc(q.waiting, func(w uint64) bool { return w == id })
	delete(q.pieces, id)
	for _, name := range q.with(id) {
		out = append(out, Withdraw{name, id})
	}
	return out
}

// with are the workers that have a piece, by name.
func (q *Queue) with(id uint64) (names []string) {
	for name, w := range q.busy {
		if w.piece == id {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Round says that some time has gone by, always as much: more than most pieces take.
func (q *Queue) Round() (out []Action) {
	for _, name := range slices.Sorted(maps.Keys(q.busy)) {
		w := q.busy[name]
		if w.rounds++; w.rounds == q.tooLong && q.pieces[w.piece] != nil && q.fail(name, w.piece) {
			out = append(append(out, Settle{w.piece, name}), q.end(w.piece)...)
		}
	}
	return append(out, q.Deal()...)
}

// Advanced says that a worker still computes. It may be slow, but its rounds toward a failure start again.
func (q *Queue) Advanced(worker string) {
	if w := q.busy[worker]; w != nil && !q.late(worker) {
		w.rounds = min(w.rounds, slowRounds)
	}
}

// Ready says that a worker may be given work. Saying it again changes nothing.
func (q *Queue) Ready(worker string) []Action {
	if _, busy := q.busy[worker]; busy || q.free[worker] {
		return nil
	}
	q.free[worker] = true
	return q.Deal()
}

// Pause says that a worker may not be given more for now.
func (q *Queue) Pause(worker string) { delete(q.free, worker) }

// Gone says that a worker is lost, and what it had with it.
func (q *Queue) Gone(worker string) []Action {
	delete(q.free, worker)
	delete(q.paces, worker)
	if w := q.busy[worker]; w != nil {
		delete(q.busy, worker)
		if q.pieces[w.piece] != nil {
			q.wait(w.piece)
		}
	}
	return q.Deal()
}

// Answer takes in a worker's answer for a piece. It changes nothing unless the
// piece is with that worker: another answer is late or doubled. The caller says
// with ready whether the worker may be given more.
func (q *Queue) Answer(worker string, id uint64, failed, ready bool) []Action {
	if !q.Holds(worker, id) {
		return nil
	}
	late := q.late(worker)
	if !failed && q.pieces[id] != nil {
		q.finished(worker, id)
	}
	delete(q.busy, worker)
	if ready {
		q.free[worker] = true
	}
	p := q.pieces[id]
	var out []Action
	switch {
	case p == nil: // dropped meanwhile
	case failed && (late || !q.fail(worker, id)): // one that is late has failed before
	default:
		out = append([]Action{Settle{Piece: id}}, q.end(id)...)
	}
	return append(out, q.Deal()...)
}

// fail counts a worker's failure at a piece, which waits for another one, and reports whether
// it is given up instead.
func (q *Queue) fail(worker string, id uint64) bool {
	p := q.pieces[id]
	p.failed[worker] = true
	if p.count++; p.count >= q.most && !q.underway(id) {
		return true
	}
	q.wait(id)
	return false
}

// underway reports whether a worker has the piece that may still be expected to do it.
func (q *Queue) underway(id uint64) bool {
	return slices.ContainsFunc(q.with(id), func(name string) bool { return !q.late(name) })
}

// late reports whether a busy worker has failed at its piece by taking too long.
func (q *Queue) late(worker string) bool { return q.busy[worker].rounds >= q.tooLong }

// Holds reports whether a worker has a piece.
func (q *Queue) Holds(worker string, id uint64) bool {
	w := q.busy[worker]
	return w != nil && w.piece == id
}

// wait puts a piece among those that wait, in the order in which they came, unless it is there
// or another worker is at it.
func (q *Queue) wait(id uint64) {
	at, there := slices.BinarySearchFunc(q.waiting, q.pieces[id].order, func(w uint64, order uint64) int {
		return cmp.Compare(q.pieces[w].order, order)
	})
	if !there && !q.underway(id) {
		q.waiting = slices.Insert(q.waiting, at, id)
	}
}

// Deal gives the waiting pieces to those who are free: each to one that has not
// failed at it, if there is any such worker, busy or free. Who is free then helps those
// who are slow.
func (q *Queue) Deal() []Action {
	if len(q.free) == 0 {
		return nil
	}
	var out []Action
	if q.clock != nil {
		out = q.dealByPace()
	} else {
		for _, id := range slices.Clone(q.waiting) {
			if name, ok := q.pick(q.pieces[id]); ok {
				out = append(out, q.give(name, id, ""))
			}
		}
	}
	for _, slow := range slices.Sorted(maps.Keys(q.busy)) {
		w := q.busy[slow]
		p := q.pieces[w.piece]
		if p == nil || !w.slow() || len(q.with(w.piece)) > 1 {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(q.free)) {
			if !p.failed[name] {
				out = append(out, q.give(name, w.piece, slow))
				break
			}
		}
	}
	return out
}

func (q *Queue) give(name string, id uint64, slow string) Action {
	delete(q.free, name)
	q.waiting = slices.DeleteFunc(q.waiting, func(w uint64) bool { return w == id })
	q.busy[name] = &work{piece: id, since: q.now(), size: q.pieces[id].size}
	return Send{name, id, slow}
}

func (q *Queue) pick(p *piece) (string, bool) {
	if len(q.free) == 0 {
		return "", false
	}
	names := slices.Sorted(maps.Keys(q.free))
	for _, name := range names {
		if !p.failed[name] {
			return name, true
		}
	}
	for name := range q.busy {
		if !p.failed[name] && !q.late(name) {
			return "", false // worth waiting for
		}
	}
	return names[0], true
}
