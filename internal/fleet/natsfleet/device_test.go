package natsfleet_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/worker"
)

// TestALostDeviceEndsTheWorker: a failure on a device that still computes is one share's; on
// one that does not the worker leaves, the others can have its share at once, and its
// process can end.
func TestALostDeviceEndsTheWorker(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.join("a")
	var lost error
	o := s.options(worker.InProcess(s.server.Server, s.credentials("b")))
	o.Sound = func() error { return lost }
	b := s.run(o)
	next[fleet.Joined](s)
	s.release("first", 77, 4, 10)
	s.start(1, assignment, map[string][]uint32{"a": ids, "b": {sick}})
	if e := next[fleet.Failed](s); e.Worker != "b" || e.Reason != "this share cannot be computed" {
		t.Errorf("got %+v", e)
	}
	s.fleet.Abort(1)
	lost = errors.New("GPU 1 fell off the bus")
	s.start(2, assignment, map[string][]uint32{"a": nil, "b": {sick}})
	if e := next[fleet.Lost](s); e.Worker != "b" || !strings.Contains(e.Cause, "this worker's device is lost: GPU 1 fell off the bus") {
		t.Errorf("got %+v", e)
	}
	if err := <-b.result; !errors.Is(err, worker.ErrDevice) {
		t.Errorf("the worker ended with %v", err)
	}
	s.fleet.Abort(2)
	s.start(3, assignment, deal(ids, "a"))
	s.sum(3, expected(4, assignment, ids))
}
