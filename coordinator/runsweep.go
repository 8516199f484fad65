package coordinator

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// SweepRuns removes the checkpoints and noised sums that lie here of runs that are
// over. Those of one run stay until another run, which keeps its own, has a checkpoint
// here whose copy of the ledger knows the first one's end, and so all that it was
// charged. The newest checkpoint on this disk stays therefore, and what was spent is in
// it. It is for one goroutine.
func (s *Store) SweepRuns() error {
	runs := s.View().Runs
	known := s.Jobs() // no older than the runs: whoever is not in it was forgotten
	var saved ledger.View
	var later []ledger.RunView // that keep their files, and were not looked into
	var failed error
	for _, r := range slices.Backward(runs) {
		if !s.holdsFiles(r) {
			continue
		}
		if s.over(r, known) {
			for !knowsEnd(saved, r) && len(later) > 0 {
				saved, later = s.savedBy(later[0]), later[1:]
			}
			if knowsEnd(saved, r) {
				failed = errors.Join(failed, s.dropRun(r))
				continue
			}
		}
		later = append(later, r)
	}
	return failed
}

func knowsEnd(v ledger.View, r ledger.RunView) bool {
	then, ok := v.Run(r.Admit.Run)
	return ok && (then.Closed || then.Complete())
}

// over reports that nobody goes on with the run, and that what it released is kept
// elsewhere. A job that failed or was stopped after its private phases needs their last
// checkpoint when it is started again, and so does a closed run, to make its model.
func (s *Store) over(r ledger.RunView, known jobs.View) bool {
	released := slices.ContainsFunc(r.Phases, func(p ledger.PhaseView) bool { return p.Commits > 0 })
	switch {
	case r.Closed && !released:
		return true
	case !r.Closed && !r.Complete():
		return false
	}
	if s.ledger.single {
		return disk.Exists(s.keptMark(r.Admit.Run))
	}
	j, ok := known.Job(jobs.ID(r.Admit.Run)) // a job's run has its id
	return !ok || j.State == jobs.Completed
}

// keptMark says, in a site without a cluster, that a run's results are in its
// own folder: no job tells.
func (s *Store) keptMark(run ledger.RunID) string {
	return filepath.Join(runFolder(s.stateDir, run), "kept")
}

// ResultsKept tells that what a complete or closed run released is durable in its own folder.
// Its files here may go, and those of runs before it do.
func (c *Coordinator) ResultsKept() {
	if !c.ledger.single {
		return // the job's end tells, and each replica looks for itself
	}
	err := checkpoint.WriteFile(c.store.keptMark(c.run), nil)
	if err == nil {
		err = c.store.SweepRuns()
	}
	if err != nil {
		c.log.Warn("checkpoints that no run needs are still here", "cause", err)
	}
}

func (s *Store) holdsFiles(r ledger.RunView) bool {
	for _, p := range r.Phases {
		for _, store := range []string{"sums", "checkpoints"} {
			if files, _ := os.ReadDir(filepath.Join(runFolder(s.stateDir, r.Admit.Run), p.Mechanism.Phase, store)); len(files) > 0 {
				return true
			}
		}
	}
	return false
}

// savedBy is the ledger in the run's newest whole checkpoint here; it is empty if there is
// none, or if one of an earlier phase's end is missing, without which nothing is restored.
func (s *Store) savedBy(r ledger.RunView) (saved ledger.View) {
	for i, p := range slices.Backward(r.Phases) {
		c, ok := s.newestWhole(r, p, func(Position) bool { return true })
		if !ok {
			continue
		}
		for _, p := range r.Phases[:i] {
			if _, ok := s.newestWhole(r, p, func(at Position) bool { return at.Commits == p.Commits && at.State == p.State.String() }); !ok {
				return saved
			}
		}
		if m, err := ledger.Replay(c.Events); err == nil {
			saved = m.View()
		}
		return saved
	}
	return saved
}

func (s *Store) newestWhole(r ledger.RunView, p ledger.PhaseView, fits func(Position) bool) (c Checkpoint, ok bool) {
	files, err := openPhaseFiles(s.replicas, r.Admit.Run, p.Mechanism.Phase)
	if err != nil {
		return c, false
	}
	refs, _ := files.checkpoints.List()
	for _, ref := range slices.Backward(refs) {
		if sections, err := checkpoint.ReadWhole(files.checkpoints.Path(ref)); err == nil {
			if c, err = ParseCheckpoint(sections); err == nil && fits(c.Position) {
				return c, true
			}
		}
	}
	return c, false
}

// dropRun removes a run's files, the newest last: their names say how far it was.
func (s *Store) dropRun(r ledger.RunView) error {
	for _, p := range r.Phases {
		files, err := openPhaseFiles(s.replicas, r.Admit.Run, p.Mechanism.Phase)
		if err == nil {
			err = files.drop()
		}
		if err == nil && p.Mechanism.Joint() {
			if files, err = openShares(s.replicas, r.Admit.Run, p.Mechanism.Phase); err == nil {
				err = files.drop()
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
