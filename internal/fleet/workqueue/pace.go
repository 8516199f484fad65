package workqueue

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// Among workers of unlike speeds the first that is free may be the last to finish. A queue with a
// clock learns each worker's pace, and gives a piece to the one that should finish it first. A free
// worker also does a piece beside a much slower one, so that a wrong guess costs little.

const (
	// hysteresis is by which factor another worker must be sooner before a free one is left idle,
	// or a piece is done twice.
	hysteresis = 1.5
	// decay is the weight of a worker's earlier pieces, after each new one.
	decay = 0.5
	// paceLasts is how long a pace counts of a worker that is given nothing: it may have become faster.
	paceLasts = time.Minute
)

// Hint is what is known of a piece.
type Hint struct {
	Size int    // to which a worker's time is proportional; 0 means 1
	For  string // the worker that it was cut for, if any
}

// pace is a worker's time for a size, both summed with decay.
type pace struct {
	seconds, size float64
	at            time.Time
}

// UseClock makes the queue go by the workers' paces. Deal must then be called now and again.
func (q *Queue) UseClock(now func() time.Time) { q.clock = now }

// ForgetPaces says that the pieces to come are of another sort.
func (q *Queue) ForgetPaces() { clear(q.paces) }

func (q *Queue) now() time.Time {
	if q.clock == nil {
		return time.Time{}
	}
	return q.clock()
}

// finished takes in the time of a worker's piece. Those who lose the race for it are slower than
// they have shown so far, by how much nobody knows.
func (q *Queue) finished(winner string, id uint64) {
	now := q.now()
	for _, name := range q.with(id) {
		w, p := q.busy[name], q.paces[name]
		seconds := now.Sub(w.since).Seconds()
		if expected, known := q.takes(name, w.size); name == winner {
			q.paces[name] = pace{decay*p.seconds + seconds, decay*p.size + w.size, now}
		} else if w.since.Before(q.busy[winner].since) && (!known || expected < 2*seconds) {
			q.paces[name] = pace{2 * seconds, w.size, now}
		}
	}
}

// takes is how many seconds a worker should take for a piece.
func (q *Queue) takes(worker string, size float64) (seconds float64, known bool) {
	p := q.paces[worker]
	if q.clock == nil || p.seconds <= 0 || q.busy[worker] == nil && q.now().Sub(p.at) > paceLasts {
		return 0, false
	}
	return size * p.seconds / p.size, true
}

// remaining is how many seconds a busy worker should still take. One that is overdue, or whose pace is
// not known, is expected to take as long again.
func (q *Queue) remaining(worker string) float64 {
	w := q.busy[worker]
	if q.pieces[w.piece] == nil {
		return 0 // it was withdrawn
	}
	expected, _ := q.takes(worker, w.size)
	return math.Abs(expected - q.now().Sub(w.since).Seconds())
}

// schedule is in how many seconds each busy worker is free, after the pieces that wait for it.
type schedule map[string]float64

func (q *Queue) newSchedule() schedule {
	s := schedule{}
	for name := range q.busy {
		if !q.late(name) {
			s[name] = q.remaining(name)
		}
	}
	return s
}

// fastestFree is the free worker that has not failed at a piece and should take the least time; one
// whose pace is not known comes first.
func (q *Queue) fastestFree(p *piece) (name string, seconds float64, ok bool) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(q.free)), func(name string) bool { return p.failed[name] })
	if len(names) == 0 {
		return "", 0, false
	}
	takes := func(name string) float64 { t, _ := q.takes(name, p.size); return t }
	name = slices.MinFunc(names, func(a, b string) int { return cmp.Compare(takes(a), takes(b)) })
	return name, takes(name), true
}

// waitsForBusy reports whether a busy worker should finish a piece well before so many seconds, and
// then books it for that one.
func (q *Queue) waitsForBusy(s schedule, p *piece, seconds float64) bool {
	best, end := "", seconds/hysteresis
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if t, known := q.takes(name, p.size); known && !p.failed[name] && s[name]+t < end {
			best, end = name, s[name]+t
		}
	}
	if best != "" {
		s[best] = end
	}
	return best != ""
}

// dealByPace gives out the waiting pieces that a free worker should finish first, and those of much
// slower workers a second time.
func (q *Queue) dealByPace() (out []Action) {
	for _, id := range slices.Clone(q.waiting) {
		if p := q.pieces[id]; q.free[p.cutFor] && !p.failed[p.cutFor] {
			out = append(out, q.give(p.cutFor, id, ""))
		}
	}
	s := q.newSchedule()
	give := func(name string, id uint64) {
		out = append(out, q.give(name, id, ""))
		s[name] = q.remaining(name)
	}
	for _, id := range slices.Clone(q.waiting) {
		p := q.pieces[id]
		name, seconds, ok := q.fastestFree(p)
		own, known := q.takes(p.cutFor, p.size)
		switch _, busy := s[p.cutFor]; {
		case !ok:
			if name, ok := q.pick(p); ok {
				give(name, id)
			}
		case busy && known && !p.failed[p.cutFor] && s[p.cutFor]+own < seconds:
			s[p.cutFor] += own
		case !q.waitsForBusy(s, p, seconds):
			give(name, id)
		}
	}
	holders := slices.Sorted(maps.Keys(q.busy))
	slices.SortStableFunc(holders, func(a, b string) int { return cmp.Compare(q.remaining(b), q.remaining(a)) })
	for _, holder := range holders {
		id := q.busy[holder].piece
		if p := q.pieces[id]; p != nil && len(q.with(id)) == 1 {
			name, seconds, ok := q.fastestFree(p)
			if ok && seconds > 0 && hysteresis*seconds < q.remaining(holder) && !q.waitsForBusy(s, p, seconds) {
				give(name, id)
			}
		}
	}
	return out
}
