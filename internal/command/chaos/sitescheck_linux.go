package chaos

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/command/chaos/trial"
	"github.com/dploda/dploda/internal/run/statedir"
)

// An outcome is what a joint run has left at one site.
type outcome struct {
	name  string
	kills int
	run   ledger.RunView
}

// checkSites holds what must be true after a joint run.
func (r *jointRun) checkSites(ctx context.Context) error {
	for _, n := range r.nodes() {
		if err := n.panics(); err != nil {
			return err
		}
	}
	files, err := r.trial.Check(ctx)
	if err != nil {
		return err
	}
	r.report.Artefacts += files * len(r.sites)
	var all []outcome
	for _, s := range r.trial.Sites {
		events, err := statedir.ReadLedger(r.trial.Path(s, trial.State))
		if err != nil {
			return err
		}
		view, err := ledger.Verify(events)
		if err != nil {
			return fmt.Errorf("the ledger of site %s: %w", s.Name, err)
		}
		if len(view.Runs) != 1 || !view.Runs[0].Complete() {
			return fmt.Errorf("the ledger of site %s does not hold one complete run", s.Name)
		}
		all = append(all, outcome{s.Name, r.kills[s.Name], view.Runs[0]})
	}
	return r.report.countCharges(all)
}

// countCharges demands that nothing but a site's own kills costs it charges, and that a phase ends
// short only where they have used up a reserve. The other sites may then lose the step under way.
func (r *Report) countCharges(all []outcome) error {
	usedUp := func(p ledger.PhaseView) bool { return p.Charges >= p.Mechanism.Charges() }
	for k, site := range all {
		lost, excused := 0, 0
		for i, p := range site.run.Phases {
			lost, r.Steps, r.Charges = lost+p.Charges-p.Commits, r.Steps+p.Commits, r.Charges+p.Charges
			joint := p.Mechanism.Joint()
			if first := all[0].run.Phases[i].Commits; joint && p.Commits != first {
				return fmt.Errorf("phase %s has %d steps at site %s, and %d at %s", p.Mechanism.Phase, p.Commits, site.name, first, all[0].name)
			}
			if !p.Short() {
				continue
			}
			if joint && slices.ContainsFunc(all, func(o outcome) bool { return o.name != site.name && usedUp(o.run.Phases[i]) }) {
				excused++
			} else if !usedUp(p) {
				return fmt.Errorf("phase %s has ended short at site %s, though no reserve is used up", p.Mechanism.Phase, site.name)
			}
			if k == 0 || !joint {
				r.Short++
			}
		}
		if r.Lost, r.Kills = r.Lost+lost, r.Kills+site.kills; lost > site.kills+excused {
			return fmt.Errorf("site %s has lost %d charges, and was killed %d times", site.name, lost, site.kills)
		}
	}
	return nil
}
