package coordinator

import (
	"testing"
	"time"
)

func TestAFollowerWaitsAMomentForSumsThatTheirCommitsOvertook(t *testing.T) {
	t.Parallel()
	x := newTrial(t, seed(3), 4, 10)
	x.mustRun()
	c, err := x.open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s, err := newPrivatePhase(c, Phase{Mechanism: x.id.Phases[1], Learner: newToy(), Examples: examples}, 1, func(Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	s.inStep, s.behindSince = true, time.Now().Add(time.Hour) // however slow this machine is
	if done, err := s.keepUp(t.Context(), false); done || err != nil || s.Applied != 0 {
		t.Fatalf("while the sums may still come, it has applied %d: %v", s.Applied, err)
	}
	s.behindSince = time.Now().Add(-followAgain)
	if done, err := s.keepUp(t.Context(), false); !done || err != nil || s.inStep {
		t.Errorf("after its wait it has applied %d sums: %v", s.Applied, err)
	}
}
