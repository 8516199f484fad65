package admission

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/statedir"
)

// Unfinished reports whether a run may still be charged.
func Unfinished(r ledger.RunView) bool { return !r.Closed && !r.Complete() }

// WithEarlierRuns puts before a refusal by the budget what the domain's latest run gives for nothing.
// A ledger does not tell in which keys two configs differ, so the refusal's own remedies stay.
func WithEarlierRuns(err error, view ledger.View, p *runplan.Plan) error {
	for _, earlier := range slices.Backward(view.Runs) {
		switch {
		case !errors.Is(err, ledger.ErrBudget) || earlier.Admit.Domain != p.Spec.Privacy.Domain || earlier.Closed:
		case Unfinished(earlier):
			return fmt.Errorf("run %s is unfinished, and resuming it in its own folder or job takes no further budget. As for a new training, %w", earlier.Admit.Run, err)
		case p.Generative != nil && slices.ContainsFunc(earlier.Phases, func(v ledger.PhaseView) bool { return v.Mechanism.Phase == p.Training().Phase }):
			return fmt.Errorf("more images from run %s cost no ε ('dploda sample --run ITS_FOLDER --n %d --out more'), nor does a better classifier ('dploda retrain'). As for a new training, %w",
				earlier.Admit.Run, p.Spec.Sample.Images, err)
		}
	}
	return err
}

// SiteLedger returns the ledger in a state folder, and an empty one if that cannot be read.
func SiteLedger(state string) ledger.View {
	events, _ := statedir.ReadLedger(state)
	if m, err := ledger.Replay(events); err == nil {
		return m.View()
	}
	return ledger.View{}
}
