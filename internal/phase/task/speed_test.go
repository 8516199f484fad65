package task

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/internal/device"
)

// TestSpeedTellsOfRunsAlone: a pace of Runs, in examples of full micro-batches.
func TestSpeedTellsOfRunsAlone(t *testing.T) {
	g := &Gradient{MicroBatch: 16, Copies: 2, threads: []*gradientThread{{}, {}}}
	if g.Speed() != 0 {
		t.Error("a speed before any Run")
	}
	for _, thread := range g.threads {
		thread.pace.add(time.Second)
	}
	if got := g.Speed(); got != 16 {
		t.Errorf("two threads with 16 examples of 2 copies, a second each: %v a second, want 16", got)
	}
	for range 30 { // the machine becomes three times slower
		g.threads[0].pace.add(3 * time.Second)
		g.threads[1].pace.add(3 * time.Second)
	}
	if got := g.Speed(); got < 5.3 || got > 5.5 {
		t.Errorf("%v a second, want a third of 16", got)
	}
}

// TestSpeedDoesNotTellTheSample: where each Run takes a second, the speed after a step of one
// example is that after a step of many.
func TestSpeedDoesNotTellTheSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, examples := range []int{1, 9, testExamples} {
			g, n := newGradient(t, 1, 0)
			g.Executable, g.threads = steady{g.Executable}, nil
			if err := g.Prepare(); err != nil {
				t.Fatal(err)
			}
			accumulate(t, g, allIDs()[:examples], make([]int32, n.mechanism.Dim+1))
			if got, want := g.Speed(), float64(n.lanes)/testCopies; got != want {
				t.Errorf("%v examples a second after a step of %d, want %v", got, examples, want)
			}
		}
	})
}

// steady is an executable whose Runs take a second each.
type steady struct{ device.Executable }

func (s steady) NewStream() (device.Stream, error) {
	stream, err := s.Executable.NewStream()
	return steadyStream{stream}, err
}

type steadyStream struct{ device.Stream }

func (s steadyStream) Run() error {
	time.Sleep(time.Second)
	return s.Stream.Run()
}
