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

// SweepRuns removes this replica's checkpoints and noised sums of runs that are over. A checkpoint holds a copy of
// the ledger, which is the record of what was spent if the ledger is lost. So the files of a run A go only once a
// later run B, whose own files are kept, has a checkpoint here whose ledger includes the end of A. The newest
// checkpoint on this disk therefore always stays. Only one goroutine may call SweepRuns.
func (s *Store) SweepRuns() error {
	runs := s.View().Runs
	known := s.Jobs() // read after the runs, so a job that is not in it was forgotten
	var saved ledger.View
	var later []ledger.RunView // later runs that keep their files, and whose checkpoints were not read yet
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

// over reports whether the run will not continue, and what it released is stored elsewhere. A job that failed or was
// stopped after its private phases still needs their last checkpoint when it is started again. So does a closed run, to
// make its model.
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

// keptFile says that a run's results are in its run folder. A site without a cluster needs it, since it has no jobs
// whose state would tell.
const keptFile = "kept"

func (s *Store) keptMark(run ledger.RunID) string {
	return filepath.Join(runFolder(s.stateDir, run), keptFile)
}

// ResultsKept records that what a complete or closed run released is durable in its run folder. Its files in the state
// folder may then be swept, and those of earlier runs are swept now.
func (c *Coordinator) ResultsKept() {
	if !c.ledger.single {
		return // in a cluster the job's end says so, and each replica sweeps by itself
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

// savedBy returns the ledger in the run's newest whole checkpoint on this disk. It is empty if there is no such
// checkpoint, or if an earlier phase's last checkpoint is missing, since a restore needs those too.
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

// dropRun removes a run's files. The newest go last, since their names say how far the run got.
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
