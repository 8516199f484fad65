package coordinator

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/system/disk"
)

// Obstacles returns what a state folder lacks for a run of its ledger to go on. It changes nothing. whole gives the
// step of each phase's newest checkpoint that is whole and fits the ledger.
func Obstacles(stateDir string, events [][]byte, run ledger.RunView, whole map[string]int) (all []error) {
	id := run.Admit.Run
	writtenOff := len(run.Restores) > 0 && !disk.Exists(runFolder(stateDir, id)) // by the restoration of another run
	if writtenOff || run.Ended() && !mayLackResults(stateDir, run) {
		return nil
	}
	if !run.Ended() && !run.Admit.TestMode {
		if secret, err := readKey(stateDir, id); err != nil {
			all = append(all, err)
		} else {
			clear(secret.key[:])
		}
	}
	charges := chargeIDs(id, events)
	for i, p := range run.Phases {
		name := p.Mechanism.Phase
		files := &phaseFiles{
			replicas:    newAlone(stateDir),
			checkpoints: checkpoint.StoreAt(CheckpointFolder(stateDir, id, name)),
			sums:        checkpoint.StoreAt(filepath.Join(runFolder(stateDir, id), name, "sums")),
		}
		if err := files.checkSums(charges, stateDir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			all = append(all, err)
		}
		for _, c := range newCommitIndex(id, name).update(events)[whole[name]:] {
			if _, err := files.sum(context.Background(), c.Blob, c.Plan, c.Charge); err != nil {
				all = append(all, errLostSum(files, run, i, c.Step, err))
				break
			}
		}
	}
	return all
}

// mayLackResults reports whether a run that has ended may still have to make its model from this folder's files.
func mayLackResults(stateDir string, run ledger.RunView) bool {
	folder := runFolder(stateDir, run.Admit.Run)
	return !disk.Exists(folder, keptFile) && slices.ContainsFunc(run.Phases, func(p ledger.PhaseView) bool {
		refs, _ := checkpoint.StoreAt(CheckpointFolder(stateDir, run.Admit.Run, p.Mechanism.Phase)).List()
		return len(refs) > 0
	})
}

// chargeIDs returns the ids of a run's charges.
func chargeIDs(run ledger.RunID, events [][]byte) map[string]bool {
	known := map[string]bool{}
	for _, raw := range events {
		e, _ := ledger.Decode(raw)
		if charge, ok := e.(ledger.Charge); ok && charge.Run == run {
			known[charge.Charge.String()] = true
		}
	}
	return known
}

// errLostSum says that the learner of a run's phase cannot get past a step, and what helps. cause names the sum's file.
func errLostSum(files *phaseFiles, run ledger.RunView, phase int, step uint64, cause error) error {
	p := run.Phases[phase]
	remedy := fmt.Sprintf("Bring back that file, or the newest checkpoint in %s", filepath.Dir(files.checkpoints.Path(checkpoint.Ref{})))
	if !run.Closed && closingHelps(run, phase, step) {
		remedy += fmt.Sprintf(". If both are lost, 'dploda checkpoint export' and 'dploda checkpoint restore' let the run go on from its last whole checkpoint. "+
			"Or end it with 'dploda ledger close %s', and start it again for the model of the steps before that one", run.Admit.Run)
	}
	return fmt.Errorf("step %d of phase %q cannot be applied again, and no later checkpoint is whole: %w. %s", step, p.Mechanism.Phase, cause, remedy)
}

// closingHelps reports whether closing the run would still give a model, if a phase's steps from the given one on
// are lost. The phase must be unfinished, and some step must come before the lost one.
func closingHelps(run ledger.RunView, phase int, step uint64) bool {
	p := run.Phases[phase]
	return !p.Complete && p.Commits < p.Mechanism.Steps && (step > 0 || phase > 0)
}
