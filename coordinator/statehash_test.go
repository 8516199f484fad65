package coordinator

import (
	"crypto/sha256"
	"errors"
	"testing"

	"github.com/dploda/dploda/checkpoint"
)

// hashedBy reports whether the ledger has the final state of each phase of a trial by a hasher.
func (x *trial) hashedBy(h hasher) (phases [2]bool) {
	for i, p := range x.view().Phases {
		state, _ := x.learners[i].MarshalState()
		phases[i] = h.sum(state) == p.State
	}
	return phases
}

// A replica whose cluster's log is not yet of this version begins with SHA-256. The phase keeps it when it
// resumes, with a checkpoint or without one, and the next phase has checksums.
func TestAPhaseKeepsTheHasherThatItBeganWith(t *testing.T) {
	t.Parallel()
	want := aloneState(t, seed(2), 4)
	for _, checkpoints := range []bool{true, false} {
		x := newTrial(t, seed(2), 4, 10)
		c, err := x.open()
		if err != nil {
			t.Fatal(err)
		}
		s, err := newPrivatePhase(c, Phase{Mechanism: x.id.Phases[0], Learner: newToy(), Examples: examples}, 0, func(Progress) {})
		if err != nil {
			t.Fatal(err)
		}
		c.ledger.single = false
		err = s.catchUp(t.Context(), true)
		if c.ledger.single = true; err == nil {
			err = s.run(t.Context())
		}
		if err == nil && !checkpoints {
			err = s.files.checkpoints.Keep(func(checkpoint.Ref) bool { return false })
		}
		if err := errors.Join(err, c.Close()); err != nil {
			t.Fatal(err)
		}
		x.mustRun()
		if x.state() != want || x.hashedBy(sha256.New) != [2]bool{true, false} || x.hashedBy(checksum) != [2]bool{false, true} {
			t.Errorf("with checkpoints %t: the phases have SHA-256 %v, and checksums %v", checkpoints, x.hashedBy(sha256.New), x.hashedBy(checksum))
		}
	}
}

func TestSitesHashTheirStatesBySHA256(t *testing.T) {
	t.Parallel()
	j := newJointTrial(t, 2, 2, 2)
	wait, stop := j.start(1)
	defer stop()
	j.finish(wait)
	if got := j.sites[0].hashedBy(sha256.New); got != [2]bool{true, true} {
		t.Errorf("the phases have SHA-256: %v", got)
	}
}
