package device

import "testing"

type splitStream struct {
	Stream
	threads func() int
}

func (s *splitStream) Split(threads func() int) { s.threads = threads }

func TestThreadsGoToTheStreamsWithWork(t *testing.T) {
	threads, s := NewThreads(6, 4), &splitStream{}
	threads.Lend(s)
	threads.Lend(nil)
	for done, want := range []int{1, 2, 3, 6} {
		if got := s.threads(); got != want {
			t.Errorf("%d threads when %d of 4 streams are done, want %d", got, done, want)
		}
		threads.Done()
	}
}
