package domain

import (
	"errors"
	"fmt"
	"math"
	"sort"

	"github.com/dploda/dploda/dp/ledger"
)

// Try applies an entry to a copy of a ledger.
func Try(trial *ledger.Machine, e ledger.Entry) error {
	raw, err := ledger.Encode(e)
	if err != nil {
		return err
	}
	return trial.Apply(raw).Err
}

// TryAdmit tests on a copy of a ledger whether the run's domain allows it, and returns a as Fill completes it.
// Discard the copy after a refusal, because the search for a sufficient budget may have written revisions to it.
func TryAdmit(trial *ledger.Machine, a ledger.Admit) (ledger.Admit, error) {
	if err := checkRoom(trial, a.Phases); err != nil {
		return a, err
	}
	a, err := Fill(a, trial.View())
	if err != nil {
		return a, fmt.Errorf("the run's privacy cost cannot be computed: %w", err)
	}
	a.Prev = trial.Head()
	if err = Try(trial, a); err == nil {
		return a, nil
	}
	view := trial.View()
	d, _ := view.Domain(a.Domain)
	if view.Unused(a.Domain) && a.Unit == ledger.UnitGroup && d.Register.Unit != a.Unit { // the reverse would weaken the promise
		return a, fmt.Errorf("the run protects one %s, and data domain %q was registered for one %s. No run has used it, "+
			"so correct it with 'dploda domain register %[2]s --epsilon %[4]g --delta %g --unit %[1]s --adjacency %[6]s'",
			a.Unit, a.Domain, d.Register.Unit, d.Budget.Epsilon(), d.Budget.Delta(), d.Register.Adjacency)
	}
	if !errors.Is(err, ledger.ErrBudget) {
		return a, err
	}
	if fits := Fitting(view, d, GrantedCases(a.Phases), a.Budget.Delta()); fits > 0 {
		err = fmt.Errorf("%w; privacy.epsilon %g would fit", err, fits)
	} else {
		err = fmt.Errorf("%w; less than epsilon 0.01 is left", err)
	}
	if name, _ := SplitCohort(a.Domain); d.Charged {
		err = fmt.Errorf("%w; new patients, or other units that no run has read, get a budget of their own as a cohort, "+
			"from 'dploda init FOLDER --name %s --nominal-size N'", err, name)
	}
	if enough, ok := raise(trial, d, a); ok {
		err = fmt.Errorf("%w; 'dploda domain revise %s --epsilon %g --reason TEXT' would make room for it by raising the budget; "+
			"later privacy statements show the raise and its reason", err, a.Domain, enough)
	}
	return a, err
}

// PhaseScore is the phase in which a run counts what its classifier gets right.
const PhaseScore = "score"

// PhaseDirect is the phase that trains a classifier on the images themselves.
const PhaseDirect = "direct"

// Fitting returns the largest privacy.epsilon at δ, in hundredths, with which the domain admits a
// run like one that it refuses; 0 if there is none. It scales the noise of all phases alike.
func Fitting(view ledger.View, d ledger.DomainView, run Cases, delta float64) float64 {
	if !d.Charged && len(declaredCases(view, d)[0]) == 0 && delta == d.Budget.Delta() {
		return d.Budget.Epsilon()
	}
	fits := admits(view, d)
	scaled := func(step int) Cases {
		all := make(Cases, len(run))
		for i, events := range run {
			for _, e := range events {
				e.NoiseMultiplier *= math.Pow(1.002, float64(step))
				all[i] = append(all[i], e)
			}
		}
		return all
	}
	const steps = 1 << 12 // up to 3600 times the noise
	step := sort.Search(steps, func(step int) bool { return fits(scaled(step)) })
	if step == steps {
		return 0
	}
	// A config divides a smaller ε a little differently among its phases, which one more step covers.
	own, err := epsilon(scaled(step+1), delta, d.Register.Adjacency)
	if err != nil {
		return 0
	}
	return math.Floor(own*100) / 100
}

// admits returns a function that reports whether the domain admits a run.
func admits(view ledger.View, d ledger.DomainView) func(Cases) bool {
	switch {
	case !d.Charged:
		return func(run Cases) bool {
			e, err := epsilon(declaredCases(view, d).and(run), d.Budget.Delta(), d.Register.Adjacency)
			return err == nil && e <= d.Budget.Epsilon()
		}
	case d.Filtered:
		return func(run Cases) bool { return float64(d.Used)+filterCostOf(run, d.Register) <= float64(d.Limit) }
	}
	s, err := supplyOf(view, d)
	return func(run Cases) bool {
		if err != nil {
			return false
		}
		slack, err := s.slack(run, 0)
		return err == nil && slack <= s.offer
	}
}

// raise raises a domain's ε in tenths until it admits a run.
func raise(trial *ledger.Machine, d ledger.DomainView, a ledger.Admit) (epsilon float64, ok bool) {
	const tenth, most = 100_000, 10_000 // in millionths, and in tenths
	budget := func(tenths int) ledger.Budget {
		b := d.Budget
		b.EpsilonMicro = uint64(tenths) * tenth
		return b
	}
	enough := func(b ledger.Budget) bool { return b.EpsilonMicro >= a.Declared }
	if d.Charged {
		var err error
		if enough, err = Enough(trial.View(), d, []Cases{GrantedCases(a.Phases)}); err != nil {
			return 0, false
		}
	}
	forecast := sort.Search(most+1, func(tenths int) bool {
		return budget(tenths).EpsilonMicro > d.Budget.EpsilonMicro && enough(budget(tenths))
	})
	for _, more := range []int{-1, 0, 1, 2, 4, 8, 16, 32, 64} { // the forecast is cautious, but not exact
		tenths := forecast + more
		if tenths > most || budget(tenths).EpsilonMicro <= d.Budget.EpsilonMicro {
			continue
		}
		revision := Revise(d, budget(tenths), "a trial")
		revision.Prev = trial.Head()
		if Try(trial, revision) != nil {
			return 0, false
		}
		a, err := Fill(a, trial.View())
		if err != nil {
			return 0, false
		}
		a.Prev = trial.Head()
		if err := Try(trial, a); !errors.Is(err, ledger.ErrBudget) {
			return revision.Budget.Epsilon(), err == nil
		}
	}
	return 0, false
}
