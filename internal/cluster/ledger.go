package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/statedir"
)

// Ledger implements api.Cluster.
func (n *node) Ledger() []byte { return n.store.Export() }

// Began reports whether the ledger knows the run, by this config.
func (n *node) Began(run jobs.ID, config jobs.Hash) bool {
	return n.store.Began(run, config)
}

// Register implements api.Cluster. Limit and order are computed here, not by who
// asks.
func (n *node) Register(ctx context.Context, d api.NewDomain) error {
	spec := statedir.DomainSpec(d)
	return n.change(ctx, func() error {
		if spec.IsRegistered(n.store.View()) {
			return nil // asked again
		}
		if err := spec.Register(n.store); err != nil {
			return err
		}
		_ = n.store.KeyTags(ctx) // else the first job does, or says what is wrong
		return nil
	})
}

// Revise implements api.Cluster.
func (n *node) Revise(ctx context.Context, name string, r api.Revision) error {
	revision := statedir.Revision{Domain: name, Epsilon: r.Epsilon, Reason: r.Reason}
	return n.change(ctx, func() error {
		if revision.IsLast(n.store.View()) {
			return nil // asked again
		}
		return revision.Propose(n.store)
	})
}

// CloseRun implements api.Cluster. Each replica destroys the run's secret when it
// hears of it, and says so: see tendPrivate.
func (n *node) CloseRun(ctx context.Context, id string) error {
	run, err := statedir.ParseRun(id)
	if err != nil {
		return api.Refused{Err: err}
	}
	return n.change(ctx, func() error {
		if view := n.store.Jobs(); view.Running == [16]byte(run) {
			return api.Refused{Err: fmt.Errorf("job %s runs; stop it before its run is closed, with 'dploda stop %s'", view.Running.Short(), view.Running.Short())}
		}
		return n.store.CloseRun(run)
	})
}

// change changes the ledger while this replica leads and knows all of it.
func (n *node) change(ctx context.Context, do func() error) error {
	if err := n.Current(ctx); err != nil {
		return err
	}
	err := do()
	switch {
	case errors.Is(err, coordinator.ErrDeposed):
		return n.notLeader()
	case errors.As(err, new(coordinator.Refusal)), errors.Is(err, terminal.ErrUsage):
		return api.Refused{Err: err}
	}
	return err
}
