package compare

import (
	"context"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/system/disk"
)

// A cell that its owner closed after some steps has a report, like any run that ended short. One that was closed before
// its first step never has one. The comparison goes on without it: the ledger shows that decision, so it is no secret.

// JobFile has the id of a cell's job on a cluster, in the cell's folder.
const JobFile = "job"

// begun reports whether a ledger was asked to admit the cell's run.
func (c *Cell) begun() bool {
	return disk.Exists(c.Folder, "stages", rundir.MarkAdmitted) || disk.Exists(c.Folder, JobFile)
}

// findAbandoned notes the configs whose latest run was closed before it released a step.
func (g *Grid) findAbandoned(ctx context.Context, site Site) error {
	if g.spec.Data.Public {
		return nil
	}
	events, err := site.Ledger(ctx)
	if err != nil {
		return err
	}
	machine, err := ledger.Replay(events)
	if err != nil {
		return err
	}
	g.closedAtOnce = map[string]bool{}
	for _, run := range machine.View().Runs {
		released := slices.ContainsFunc(run.Phases, func(p ledger.PhaseView) bool { return p.Commits > 0 })
		g.closedAtOnce[run.Admit.Spec.String()] = run.Closed && !released
	}
	return nil
}

// abandoned reports whether the cell's run was closed before it released a step.
func (g *Grid) abandoned(c *Cell) bool { return g.closedAtOnce[c.Spec.Hash()] && c.begun() }
