package runner

import (
	"context"
	"path"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/run/setup/admission"
)

// replicatedLedger is the runLedger of a cluster. The ledger has all the cluster's runs, and stays open.
type replicatedLedger struct {
	cluster *replicated
	*prepared
}

func (r replicatedLedger) store() *coordinator.Store { return r.cluster.replica.Store() }

func (r replicatedLedger) open(ctx context.Context, workers fleetProvider) (*admitted, error) {
	c, err := openCoordinator(ctx, r.prepared, workers, r.openStore)
	if err == nil && !r.folder.Done(rundir.StageFit) {
		r.logRemarks()
	}
	return c, err
}

// openStore does not call checkRollback: a follower's ledger may be behind for a moment.
func (r replicatedLedger) openStore(ctx context.Context, o coordinator.Options) (*coordinator.Coordinator, error) {
	o.Store, o.Retake = r.store(), r.retake
	c, err := coordinator.Open(ctx, o)
	if err != nil {
		return nil, admission.WithEarlierRuns(err, o.Store.View(), r.Plan)
	}
	return c, nil
}

// logRemarks logs what is odd about images that are declared public. It must wait until the ledger
// has admitted the run, which proves that the ledger knows none of the images as private.
func (r replicatedLedger) logRemarks() {
	if !r.Spec.Data.Public {
		return
	}
	opened, ok := r.data.Train.Images.(*dataset.Opened)
	if !ok {
		return
	}
	for _, remark := range opened.Remarks(r.data.Train.Units) {
		r.log.Warn("the public images", "remark", remark)
	}
}

func (r replicatedLedger) keep(*coordinator.Coordinator) error { return nil }

func (r replicatedLedger) read(ctx context.Context) (ledger.View, error) { return admit(ctx, r) }

func (r replicatedLedger) computedOn() []string {
	return r.store().ComputedOn(r.identity.RunID)
}

// retake implements coordinator.Options.Retake. The coordinators agree on one file for each device
// type, which is named after it.
func (r replicatedLedger) retake(ctx context.Context, arithmetic string) error {
	for _, kind := range ledger.KindsOf(arithmetic) {
		note := func() ([]byte, error) { return []byte(kind), nil }
		if _, err := r.store().Agree(ctx, r.cluster.jobPath("retaken", kind), note); err != nil {
			return err
		}
	}
	return nil
}

func (r replicatedLedger) retaken() []string {
	kinds := r.identity.Retaken
	for _, a := range r.store().Jobs().Agreed {
		if path.Dir(a.Path) == r.cluster.jobPath("retaken") {
			kinds = ledger.AddKinds(kinds, path.Base(a.Path))
		}
	}
	return kinds
}
