package runner

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/pipeline/privacy"
)

// localLedger is the runLedger of one machine. It lies in the state folder, which one process has at a time.
type localLedger struct{ *prepared }

func (l localLedger) open(ctx context.Context, workers fleetProvider) (*admitted, error) {
	return openCoordinator(ctx, l.prepared, workers, l.openStore)
}

func (l localLedger) openStore(ctx context.Context, o coordinator.Options) (*coordinator.Coordinator, error) {
	if err := statedir.RefuseCopy(o.StateDir); err != nil {
		return nil, err
	}
	o.Retake = l.retake
	c, err := coordinator.Open(ctx, o)
	if err != nil {
		return nil, remedyForBudget(err, l.prepared, o.StateDir)
	}
	run, _ := c.Ledger().Run(l.runID())
	if err = checkRollback(l.folder, run, o.StateDir); err == nil {
		err = statedir.KeepPlace(o.StateDir)
	}
	if err == nil {
		err = statedir.BackUpRun(o.StateDir, l.folder.Path(), l.runID())
	}
	if err == nil && l.Spec.Sites != nil {
		err = backUpIdentity(l.prepared, o.StateDir)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// checkRollback refuses a ledger that has fewer charges than the run's metrics.jsonl reports, which means that the
// state folder was replaced by an older copy.
func checkRollback(folder *rundir.Folder, run ledger.RunView, state string) error {
	var last metrics.Line
	if err := folder.LastMetrics(&last); err != nil {
		return err
	}
	for _, p := range run.Phases {
		if p.Mechanism.Phase == last.Phase && p.Charges < last.Charges {
			return fmt.Errorf("the ledger in %s has %d charges of phase %q, and this run has told of %d (metrics.jsonl): "+
				"it was rolled back, and what was spent since is not known; bring back the newest copy of that folder, "+
				"or restore the ledger from a checkpoint, which counts what was lost", state, p.Charges, last.Phase, last.Charges)
		}
	}
	return nil
}

// keep copies the ledger into the run folder, since another run may lock the state folder next.
func (l localLedger) keep(c *coordinator.Coordinator) error {
	return l.folder.WriteFile(filepath.Join("private", privacy.LedgerFile), c.Export())
}

func (l localLedger) read(context.Context) (ledger.View, error) {
	path := l.folder.Private(privacy.LedgerFile)
	events, err := privacy.ReadLedger(path)
	if err != nil {
		return ledger.View{}, err
	}
	view, err := domain.Verify(events)
	if err != nil {
		return view, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return view, nil
}

func (l localLedger) computedOn() []string { return l.kinds }

// retake implements coordinator.Options.Retake.
func (l localLedger) retake(_ context.Context, arithmetic string) error {
	l.identity.Retaken = ledger.AddKinds(l.identity.Retaken, ledger.KindsOf(arithmetic)...)
	return storeIdentity(l.folder, l.identity)
}

func (l localLedger) retaken() []string { return l.identity.Retaken }
