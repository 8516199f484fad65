package cluster

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/statedir"
)

// controls carries out the operators' changes to the queue and the ledger.
type controls struct {
	*member
	progress *progressBoard
	rivals   *rivals
}

// View implements api.Cluster.
func (c *controls) View() jobs.View { return c.store.Jobs() }

// Ledger implements api.Cluster.
func (c *controls) Ledger() []byte { return c.store.Export() }

// Began implements api.Cluster.
func (c *controls) Began(run jobs.ID, config jobs.Hash) bool { return c.store.Began(run, config) }

// Propose implements api.Cluster.
func (c *controls) Propose(ctx context.Context, e jobs.Entry) error {
	if !c.leads() {
		return c.notLeader()
	}
	if job, ok := e.(jobs.Submit); ok {
		if err := checkSampling(c.store.Jobs(), job); err != nil {
			return api.Refused{Err: err}
		}
	}
	switch e.(type) {
	case jobs.Submit, jobs.Resubmit, jobs.Allow: // the previous release may read even a config otherwise
		if err := c.rivals.refuse(); err != nil {
			return err
		}
		if err := c.asLeader(ctx, c.store.RequireLogVersion); err != nil {
			return err
		}
	}
	return c.propose(e)
}

// Register implements api.Cluster. The domain's limits are computed here, and not by the client.
func (c *controls) Register(ctx context.Context, d api.NewDomain) error {
	if err := c.rivals.refuse(); err != nil {
		return err
	}
	spec := statedir.DomainSpec(d)
	return c.asLeader(ctx, func() error {
		if spec.IsRegistered(c.store.View()) {
			return nil // asked again
		}
		if err := spec.Register(c.store); err != nil {
			return err
		}
		_ = c.store.KeyTags(ctx) // else the first job does, or says what is wrong
		return nil
	})
}

// Revise implements api.Cluster.
func (c *controls) Revise(ctx context.Context, name string, r api.Revision) error {
	if err := c.rivals.refuse(); err != nil {
		return err
	}
	revision := statedir.Revision{Domain: name, Epsilon: r.Epsilon, Reason: r.Reason}
	return c.asLeader(ctx, func() error {
		if revision.IsLast(c.store.View()) {
			return nil // asked again
		}
		return revision.Propose(c.store)
	})
}

// WithdrawPerson implements api.Cluster. From then on the running job is charged no step until it has read its images
// anew, which every coordinator's scheduler has it do.
func (c *controls) WithdrawPerson(ctx context.Context, w tags.Withdrawal) error {
	return c.asLeader(ctx, func() error {
		view := c.store.View()
		if _, known := view.Domain(w.Domain); !known {
			return api.Refused{Err: fmt.Errorf("data domain %q is not registered in the cluster's ledger", w.Domain)}
		}
		if w.After == 0 {
			for _, r := range view.Runs {
				if r.Admit.Version != (ledger.VersionID{}) {
					w.After++
				}
			}
		}
		return c.store.Withdraw(ctx, w)
	})
}

// CloseRun implements api.Cluster. Each replica's secretKeeper then destroys the run's secret.
func (c *controls) CloseRun(ctx context.Context, id string) error {
	run, err := statedir.ParseRun(id)
	if err != nil {
		return api.Refused{Err: err}
	}
	return c.asLeader(ctx, func() error {
		if running := c.store.Jobs().Running; running == jobs.ID(run) {
			return api.Refused{Err: fmt.Errorf("job %s runs; stop it before its run is closed, "+
				"with 'dploda stop %[1]s'", running.Short())}
		}
		return c.store.CloseRun(run)
	})
}

// finishSampling records that the running job is to end its sampling, for this leader and the next.
func (c *controls) finishSampling(ctx context.Context, id jobs.ID) error {
	return c.asLeader(ctx, func() error {
		view := c.store.Jobs()
		if endedEarly(view, id) {
			return nil
		}
		if p := c.progress.shown(view.Running, true); p == nil || p.Job != id || p.Order != samplingOrder {
			return api.Refused{Err: fmt.Errorf("job %s is not drawing its synthetic images: "+
				"ask again while 'dploda status' shows that stage", id.Short())}
		}
		_, err := c.store.Agree(ctx, crew.FinishMark(id), func() ([]byte, error) { return id[:], nil })
		return err
	})
}

// endedEarly reports whether an operator has asked a job to end its sampling.
func endedEarly(view jobs.View, id jobs.ID) bool {
	_, asked := view.AgreedOn(crew.FinishMark(id))
	return asked
}
