package domain

import (
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
)

// supply is what a domain can give to its next run: see ledger.Exchange.
type supply struct {
	delta           float64
	adjacency       account.Adjacency
	base, allowance uint64
	// cases hold the spare Gaussian mechanism, and the charges that ended runs did not make.
	cases Cases
	// overdraft holds the charges that restorations counted beyond a reserve. The next run pays for them.
	overdraft []account.Event
	// offer is the most slack that the next exchange should use, as a probability like δ.
	offer float64
}

// slackHeadroom is the factor by which an exchange overstates its slack, so that a machine whose
// logarithms round differently verifies it.
const slackHeadroom = 2

// newSupply returns a domain's supply, for a given base and allowance.
func newSupply(view ledger.View, d ledger.DomainView, base, allowance uint64) supply {
	s := supply{
		delta: d.Budget.Delta(), adjacency: AccountantsAdjacency(d.Register.Adjacency),
		base: base, allowance: allowance,
	}
	spare := float64(d.Exchange.Spare) + float64(base-d.Exchange.Base)
	s.cases = Cases{{account.Gaussian(spare*ledger.Mu2Unit, s.adjacency)}}
	exchanges := 0
	for _, r := range runsOf(view, d) {
		if r.Admit.Exchange != nil {
			exchanges++
		}
		unspent := Granted(r.Admit.Phases)
		for i, p := range r.Phases {
			if beyond := unspent[i]; p.Charges > p.Held {
				beyond.Steps = p.Charges - p.Held
				s.overdraft = append(s.overdraft, beyond)
			}
			unspent[i].Steps = max(0, p.Held-p.Charges)
		}
		some := slices.ContainsFunc(unspent, func(e account.Event) bool { return e.Steps > 0 })
		// Beyond maxCases, the run's training and parallel parts would be joined into one case. That would
		// overstate what the run leaves, so its unused charges are then left out of the supply.
		if own := casesOf(r.Admit.Phases, unspent); some && r.Ended() && len(s.cases)*len(own) <= maxCases {
			s.cases = s.cases.and(own)
		}
	}
	// After n exchanges, 3/(n+3) of the allowance is left.
	left := float64(allowance - min(allowance, d.Slack))
	s.offer = left / float64(exchanges+4) * ledger.SlackUnit * s.delta / slackHeadroom
	return s
}

// supplyOf returns a domain's supply. It computes the base and the allowance anew for the first
// exchange, and after a revision.
func supplyOf(view ledger.View, d ledger.DomainView) (supply, error) {
	base, allowance := d.Exchange.Base, d.Exchange.Allowance
	if d.ExchangeBudget != d.Budget {
		margin, err := marginOf(view, d)
		if err != nil {
			return supply{}, err
		}
		allowance = max(allowance, uint64(margin/2/ledger.SlackUnit))
		if margin == account.MaxMargin {
			base = max(base, largestBase(view, d))
		}
	}
	return newSupply(view, d, base, allowance), nil
}

// runsOf returns a domain's runs.
func runsOf(view ledger.View, d ledger.DomainView) []ledger.RunView {
	return slices.DeleteFunc(slices.Clone(view.Runs), func(r ledger.RunView) bool {
		return r.Admit.Domain != d.Register.Domain
	})
}

// declaredCases returns all that the runs may be charged which were declared before the first charge.
func declaredCases(view ledger.View, d ledger.DomainView) Cases {
	all := Cases{nil}
	for _, r := range runsOf(view, d) {
		if r.Declared {
			all = all.and(GrantedCases(r.Admit.Phases))
		}
	}
	return all
}

// marginOf returns the part of δ that the declared runs leave.
func marginOf(view ledger.View, d ledger.DomainView) (float64, error) {
	least := account.MaxMargin
	adjacency := AccountantsAdjacency(d.Register.Adjacency)
	for _, events := range declaredCases(view, d) {
		margin, err := account.Margin(events, d.Budget.Epsilon(), d.Budget.Delta(), adjacency)
		if err != nil {
			return 0, err
		}
		least = min(least, margin)
	}
	return least, nil
}

// baseDelta returns the δ within which the declared runs and the base must stay. It does not depend on
// the allowance, so that nobody can trade one for the other after seeing an output.
func baseDelta(b ledger.Budget) float64 {
	return b.Delta() * (1 - ledger.MaxAllowance*ledger.SlackUnit)
}

// largestBase returns the largest Exchange.Base that the budget allows, rounded down.
func largestBase(view ledger.View, d ledger.DomainView) uint64 {
	adjacency := AccountantsAdjacency(d.Register.Adjacency)
	mu2 := math.Inf(1)
	for _, events := range declaredCases(view, d) {
		mu2 = min(mu2, gaussianBeside(events, d.Budget.Epsilon(), baseDelta(d.Budget), adjacency))
	}
	for cut := 0x1p-30; cut < 1; cut *= 8 { // the lattice changes with μ², and so does its pessimism
		if base := uint64(mu2 * (1 - cut) / ledger.Mu2Unit); baseFits(view, d, base, 0) {
			return base
		}
	}
	return 0
}

// gaussianBeside returns the largest μ² that stays within (ε, δ) together with the events.
func gaussianBeside(events []account.Event, epsilon, delta float64, a account.Adjacency) float64 {
	sigma, err := account.Calibrate(epsilon, delta, 1, 1, events, a)
	if err != nil {
		return 0 // the events leave nothing
	}
	return math.Pow(account.Gaussian(1, a).NoiseMultiplier/sigma, 2)
}

// baseFits reports whether the budget, raised by a relative tolerance, allows a base.
func baseFits(view ledger.View, d ledger.DomainView, base uint64, tolerance float64) bool {
	if base == 0 {
		return true
	}
	gaussian := account.Gaussian(float64(base)*ledger.Mu2Unit, AccountantsAdjacency(d.Register.Adjacency))
	e, err := epsilon(declaredCases(view, d).and(Cases{{gaussian}}), baseDelta(d.Budget), d.Register.Adjacency)
	return err == nil && e <= d.Budget.Epsilon()*(1+tolerance)
}

// surplus returns the μ² that the supply leaves after a run, whichever parts a unit is in.
func (s supply) surplus(run Cases) (float64, error) {
	least := math.Inf(1)
	for _, demand := range run {
		for _, events := range s.cases {
			mu2, err := account.Surplus(slices.Concat(demand, s.overdraft), events, s.offer, s.adjacency)
			if err != nil {
				return 0, err
			}
			least = min(least, mu2)
		}
	}
	return least, nil
}

// slack returns the slack of an exchange for a run and a spare μ², whichever parts a unit is in.
func (s supply) slack(run Cases, spare uint64) (float64, error) {
	rest := append(slices.Clone(s.overdraft), account.Gaussian(float64(spare)*ledger.Mu2Unit, s.adjacency))
	var most float64
	for _, demand := range run {
		for _, events := range s.cases {
			slack, err := account.Slack(slices.Concat(demand, rest), events, s.adjacency)
			if err != nil {
				return 0, err
			}
			most = max(most, slack)
		}
	}
	return most, nil
}

// slackUnits rounds a slack up to units of ledger.SlackUnit.
func (s supply) slackUnits(slack float64) uint64 {
	if slack == 0 {
		return 0
	}
	return roundUp(slack / s.delta / ledger.SlackUnit)
}

// exchange returns the exchange for a run. If the supply is too small, its slack is above the allowance.
func (s supply) exchange(run Cases) (*ledger.Exchange, error) {
	mu2, err := s.surplus(run)
	if err != nil {
		return nil, err
	}
	x := &ledger.Exchange{Base: s.base, Allowance: s.allowance}
	// A surplus is found for each case apart, on lattices that change with μ². So it is checked once more.
	for _, keep := range []float64{1 - tolerance, 0.999, 0.99, 0} {
		x.Spare = uint64(min(mu2*keep/ledger.Mu2Unit, 1<<62))
		slack, err := s.slack(run, x.Spare)
		if err != nil {
			return nil, err
		}
		x.Slack = s.slackUnits(slackHeadroom * slack)
		if slack <= s.offer {
			break
		}
	}
	return x, nil
}

// checkExchange recomputes the numbers of a later run.
func checkExchange(a ledger.Admit, view ledger.View, d ledger.DomainView) error {
	x, before := a.Exchange, d.Exchange
	if x.Base < before.Base {
		return nil // the state machine refuses it
	}
	if x.Allowance > before.Allowance {
		margin, err := marginOf(view, d)
		if err != nil {
			return err
		}
		if float64(x.Allowance)*ledger.SlackUnit > margin {
			return fmt.Errorf("run %s claims more of the delta of data domain %q than its first runs leave", a.Run, a.Domain)
		}
	}
	if x.Base > before.Base && !baseFits(view, d, x.Base, tolerance) {
		return fmt.Errorf("run %s claims more of the budget of data domain %q than its first runs leave", a.Run, a.Domain)
	}
	s := newSupply(view, d, x.Base, x.Allowance)
	slack, err := s.slack(GrantedCases(a.Phases), x.Spare)
	if err == nil && x.Slack < s.slackUnits(slack) {
		err = fmt.Errorf("run %s claims to leave more of data domain %q than it does", a.Run, a.Domain)
	}
	return err
}
