package device

import "sync/atomic"

// A Splitter is a Stream that can split its ops among several threads, which changes no bits.
type Splitter interface {
	// Split makes Run ask before each op how many threads it may use.
	Split(threads func() int)
}

// Threads divides some threads among the streams that still have work, so that a single group of
// examples, or the last one, does not leave them idle.
type Threads struct {
	all  int
	busy atomic.Int32
}

// NewThreads divides all threads among so many streams.
func NewThreads(all, streams int) *Threads {
	t := &Threads{all: all}
	t.busy.Store(int32(streams))
	return t
}

// Lend lets a stream use its share, if it is a [Splitter].
func (t *Threads) Lend(s Stream) {
	if splitter, ok := s.(Splitter); ok {
		splitter.Split(t.share)
	}
}

// Done leaves the share of one stream, which has no more work, to the others.
func (t *Threads) Done() { t.busy.Add(-1) }

func (t *Threads) share() int { return max(1, t.all/max(1, int(t.busy.Load()))) }
