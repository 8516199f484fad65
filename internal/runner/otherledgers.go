package runner

import (
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/rundir"
)

// refuseSecondBudget refuses images that another ledger on this machine has charged. A run that
// was admitted before goes on.
func (r *run) refuseSecondBudget() error {
	if r.Spec.Data.Drawn() && r.Spec.Data.Public || r.folder.Done(rundir.MarkAdmitted) {
		return nil
	}
	if replica := r.opts.Replica; replica != nil {
		if _, admitted := replica.Store().View().Run(ledger.RunID(replica.RunID())); admitted {
			return nil
		}
	}
	state, err := statedir.Dir(r.opts.State)
	if err != nil {
		return nil // without a home folder there are no default ledgers
	}
	return statedir.Others{State: state}.RefuseImages(r.likenesses)
}
