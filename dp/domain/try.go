package domain

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/dploda/dploda/dp/account"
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

// TryAdmit tries on a copy of a ledger whether its domain allows a run, and returns a with
// the numbers that the domain asks for. Nothing else is to be tried on the copy after a refusal.
func TryAdmit(trial *ledger.Machine, a ledger.Admit) (ledger.Admit, error) {
	a, err := Fill(a, trial.View())
	if err != nil {
		return a, fmt.Errorf("the run's privacy cost cannot be computed: %w", err)
	}
	a.Prev = trial.Head()
	err = Try(trial, a)
	if errors.Is(err, ledger.ErrBudget) {
		view := trial.View()
		d, _ := view.Domain(a.Domain)
		if fits := fitting(view, d, a); fits > 0 {
			err = fmt.Errorf("%w; privacy.epsilon %g would fit", err, fits)
		}
		if enough, ok := raise(trial, d, a); ok {
			err = fmt.Errorf("%w; 'dploda domain revise %s --epsilon %g --reason TEXT' would make room for it, for everybody to see", err, a.Domain, enough)
		}
	}
	return a, err
}

// PhaseScore is the phase in which a run counts what its classifier gets right. It comes after
// the one whose noise follows from the run's ε.
const PhaseScore = "score"

// fitting is the largest privacy.epsilon, in hundredths, with which the domain has room for a
// run that it has refused; 0 if there is none.
func fitting(view ledger.View, d ledger.DomainView, a ledger.Admit) float64 {
	parts := map[bool]ledger.Admit{} // by Parallel
	for i, m := range a.Phases {
		part := parts[m.Parallel]
		parts[m.Parallel] = ledger.Admit{Budget: a.Budget, Phases: append(part.Phases, m), Costs: append(part.Costs, a.Costs[i])}
	}
	least, cases := math.Inf(1), Cases{nil}
	if !d.Charged {
		cases = grantedIn(view, a.Domain)
	}
	for _, part := range parts {
		for _, others := range cases {
			least = min(least, fittingBeside(others, d, part))
		}
	}
	return least
}

// fittingBeside is fitting of phases in sequence, beside what other runs have declared. A smaller ε is
// more noise in the last phase but a score.
func fittingBeside(others []account.Event, d ledger.DomainView, a ledger.Admit) float64 {
	last := len(a.Phases) - 1
	if last > 0 && a.Phases[last].Phase == PhaseScore { // the order of phases changes no ε
		a.Phases, a.Costs = slices.Clone(a.Phases), slices.Clone(a.Costs)
		slices.Reverse(a.Phases[last-1:])
		slices.Reverse(a.Costs[last-1:])
	}
	before, m, adjacency := Granted(a.Phases[:last]), a.Phases[last], AccountantsAdjacency(d.Register.Adjacency)
	event := account.Event{SampleRate: m.SampleRate(), Steps: m.Charges()}
	if d.Charged {
		left := float64(d.Limit) - float64(d.Used)
		for i, p := range a.Phases[:last] {
			left -= float64(a.Costs[i]) * float64(p.Charges())
		}
		if d.Declared > d.Limit || left <= 0 {
			return 0
		}
		noise := func(percent int) float64 { return m.NoiseMultiplier() * math.Pow(1.01, float64(percent)) }
		event.NoiseMultiplier = noise(sort.Search(1000, func(percent int) bool {
			return account.Divergence(event.SampleRate, noise(percent), float64(d.Register.Order)/10, adjacency)*float64(event.Steps) <= left*ledger.CostUnit
		}))
	} else {
		var err error
		event.NoiseMultiplier, err = account.Calibrate(d.Budget.Epsilon(), d.Budget.Delta(), event.SampleRate, event.Steps, append(others, before...), adjacency)
		switch {
		case err != nil:
			return 0
		case len(others) == 0 && a.Budget.Delta() == d.Budget.Delta():
			return d.Budget.Epsilon() // not a hundredth less, for Calibrate's tolerance
		}
	}
	own, err := epsilon(Cases{append(before, event)}, a.Budget.Delta(), d.Register.Adjacency)
	if err != nil {
		return 0
	}
	own = math.Floor(own*100) / 100
	if least, err := epsilon(Cases{before}, a.Budget.Delta(), d.Register.Adjacency); err != nil || own <= least {
		return 0
	}
	return own
}

// raise raises a domain's ε until it allows a run: to which tenth is no sum of the runs' own,
// since those chosen after a first charge add up at another order.
func raise(trial *ledger.Machine, d ledger.DomainView, a ledger.Admit) (epsilon float64, ok bool) {
	const tenth, most = 100_000, 1_000_000_000 // in millionths
	b := d.Budget
	for b.EpsilonMicro += tenth - b.EpsilonMicro%tenth; b.EpsilonMicro <= most; b.EpsilonMicro += tenth {
		err := Try(trial, ledger.Revise{Prev: trial.Head(), Domain: a.Domain, Budget: b, Limit: Limit(b, d.Register.Order), Reason: "a trial"})
		if err != nil {
			return 0, false
		}
		a.Prev = trial.Head()
		if err := Try(trial, a); !errors.Is(err, ledger.ErrBudget) {
			return b.Epsilon(), err == nil
		}
	}
	return 0, false
}
