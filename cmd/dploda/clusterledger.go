package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/model/pretrained"
)

// ledgerAhead asks a cluster for its ledger and its queue. A queued job's cost depends on its base,
// so it is known only for a shipped base, or for base, the folder of the new job's.
func ledgerAhead(ctx context.Context, c *api.Client, base string) *admission.ClusterLedger {
	list, err := c.Jobs(ctx) // first: a job that ends meanwhile is in the ledger
	if err != nil {
		return &admission.ClusterLedger{Err: err}
	}
	l := new(admission.ClusterLedger)
	l.Events, l.Err = clusterLedger(ctx, c)
	queue := make([]admission.JobAhead, len(list)+1) // by position; the running job has none
	for _, j := range list {
		if j.Kind == jobs.Run && (j.State == jobs.Running || j.State == jobs.Queued) && j.Position < len(queue) {
			queue[j.Position] = admission.JobAhead{Run: ledger.RunID(j.Job), Spec: specHere(j, base)}
		}
	}
	for _, j := range queue {
		if j.Run != (ledger.RunID{}) {
			l.Ahead = append(l.Ahead, j)
		}
	}
	return l
}

// specHere is a job's config with its base on this machine, or nil.
func specHere(j api.Job, base string) *config.RunSpec {
	spec, err := config.ParseRun("job "+j.Name, []byte(j.Config), nil)
	if err != nil || pretrained.IsBuiltin(spec.Base) {
		return spec
	}
	if here, err := pretrained.Open(base, ""); err != nil || here == nil || here.Hash().Name() != spec.Base {
		return nil
	}
	spec.Base = base
	return spec
}

// environmentsCluster is for commands that have no flags for a cluster.
func environmentsCluster() clusterFlags {
	return clusterFlags{addresses: clusterFromEnvironment(), identity: os.Getenv("DPLODA_IDENTITY")}
}

// environmentsLedger returns the ledger of the cluster that DPLODA_CLUSTER names. It returns nil if the variable is
// unset, or the run's images are declared public.
func environmentsLedger(cmd *cobra.Command, spec *config.RunSpec) *admission.ClusterLedger {
	f := environmentsCluster()
	if len(f.addresses) == 0 || spec.Data.Public {
		return nil
	}
	if f.identity == "" {
		return &admission.ClusterLedger{Err: errors.New("DPLODA_CLUSTER is set, and DPLODA_IDENTITY is not")}
	}
	c, _, end, err := f.connect(cmd)
	if err != nil {
		return &admission.ClusterLedger{Err: err}
	}
	defer end()
	ctx, cancel := context.WithTimeout(cmd.Context(), clusterLookTime)
	defer cancel()
	return ledgerAhead(ctx, c, spec.Base)
}

// nextSteps is what to type after init has written a config to path.
func nextSteps(cmd *cobra.Command, d *draft.Draft, row forecast.Row, path string) string {
	if len(clusterFromEnvironment()) == 0 {
		return d.Next(path, row)
	}
	return d.NextOnCluster(path, row, environmentsLedger(cmd, d.Spec))
}

// checkBudget refuses a run that the cluster's ledger would not admit when its turn comes.
func (f *submitFlags) checkBudget(cmd *cobra.Command, c *api.Client, spec *config.RunSpec, replaced []api.Job) error {
	l := ledgerAhead(cmd.Context(), c, spec.Base)
	if l.Err != nil {
		return l.Err
	}
	for _, j := range replaced {
		l.Closed = append(l.Closed, ledger.RunID(j.Job))
	}
	p, err := l.Preview(spec)
	if err != nil {
		return err
	}
	verdict := fmt.Sprintf("data domain %s: %s", p.Name, p.Verdict)
	if !p.Admitted {
		return fmt.Errorf("%s\nNothing was queued, and no ε was spent", verdict)
	}
	f.note(cmd, verdict)
	for _, j := range l.Ahead {
		if j.Spec == nil {
			f.note(cmd, fmt.Sprintf("job %s is ahead with another base: if it has not begun and has the same data domain, it may take that budget first", jobs.ID(j.Run).Short()))
		}
	}
	return nil
}
