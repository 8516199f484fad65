package natsfleet_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/worker"
)

// limit is every deadline of these tests.
const limit = time.Second

// plodding takes three limits over an id that is not slow, and pulses meanwhile.
type plodding struct {
	toy
	loads time.Duration
}

func (p *plodding) SetParameters(state []byte) error {
	time.Sleep(p.loads)
	return p.toy.SetParameters(state)
}

func (p *plodding) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	if !slices.Contains(ids, slow) {
		for end := time.Now().Add(3 * limit * time.Duration(len(ids))); time.Now().Before(end) && watch.Pulse(ctx) == nil; {
			time.Sleep(limit / 50)
		}
	}
	return p.toy.Accumulate(ctx, step, key, ids, sum)
}

// ploddingSite has the plodding worker a and the quick worker b, with their parameters loaded.
func ploddingSite(t *testing.T, loads, patience time.Duration) *site {
	s := newSite(t, func(o *natsfleet.Options) {
		o.BeatEvery, o.StallTimeout, o.StepTimeout = 10*time.Millisecond, limit, limit
	})
	o := s.options(worker.InProcess(s.server.Server, s.credentials("a")))
	o.Patience = patience
	o.NewTasks = func([]byte) (map[string]worker.Task, error) {
		return map[string]worker.Task{"first": &plodding{loads: loads}}, nil
	}
	s.run(o)
	next[fleet.Joined](s)
	s.join("b")
	s.release("first", 77, 4, 10)
	return s
}

func TestAShareThatAdvancesHasNoDeadline(t *testing.T) {
	t.Parallel()
	s := ploddingSite(t, 0, limit)
	s.start(1, assignment, map[string][]uint32{"a": {1}, "b": {2}})
	s.sum(1, expected(4, assignment, []uint32{1, 2}))
}

// The worker that hangs still sends heartbeats, and the other one waits for it in the ring.
func TestAShareThatHangsHasADeadline(t *testing.T) {
	t.Parallel()
	s := ploddingSite(t, 0, limit)
	s.start(1, assignment, map[string][]uint32{"a": {slow}, "b": {2}})
	if e := next[fleet.Failed](s); e != (fleet.Failed{Worker: "a", Generation: 1, Reason: "nothing of its sum arrived within 1s"}) {
		t.Errorf("got %+v", e)
	}
}

// To load parameters may mean to compile a large network.
func TestAWorkerThatLoadsSlowlyIsKept(t *testing.T) {
	t.Parallel()
	s := ploddingSite(t, 3*limit, 0)
	if got := s.fleet.Workers(); !slices.Equal(got, []string{"a", "b"}) || s.fleet.Losses() != 0 {
		t.Errorf("the workers are %v, after %d losses", got, s.fleet.Losses())
	}
}
