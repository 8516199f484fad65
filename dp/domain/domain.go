// Package domain does the accounting of data domains: it computes, with the
// accountant's floating-point numbers, the integers that the ledger's entries
// carry and its state machine compares, and it checks those of others.
package domain

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// epsilon returns the ε at δ of a composition that was fixed in advance.
func epsilon(c Cases, delta float64, a ledger.Adjacency) (float64, error) {
	g, err := c.Epsilon(delta, AccountantsAdjacency(a))
	return g.Epsilon, err
}

// AccountantsAdjacency is a in the accountant's type.
func AccountantsAdjacency(a ledger.Adjacency) account.Adjacency {
	if a == ledger.ReplaceOne {
		return account.ReplaceOne
	}
	return account.AddRemove
}

// unusedOrder fills Register.Order, which must be valid even in a domain that has no Rényi filter.
const unusedOrder ledger.Order = 20

// Register returns the entry that registers a domain; the caller sets Prev.
func Register(name string, b ledger.Budget, unit ledger.Unit, a ledger.Adjacency) ledger.Register {
	return ledger.Register{Domain: name, Budget: b, Order: unusedOrder, Unit: unit, Adjacency: a}
}

// Revise returns the entry that raises a domain's budget; the caller sets Prev.
func Revise(d ledger.DomainView, b ledger.Budget, reason string) ledger.Revise {
	r := ledger.Revise{Domain: d.Register.Domain, Budget: b, Limit: d.Limit, Reason: reason}
	if d.Filtered {
		r.Limit = uint64(filterLimit(b, d.Register.Order))
	}
	return r
}

// RegisterPublic is Register for the one run on images declared public that the
// domain is made for.
func RegisterPublic(run ledger.RunID, b ledger.Budget, unit ledger.Unit, a ledger.Adjacency) ledger.Register {
	r := Register(ledger.PublicPrefix+run.String(), b, unit, a)
	r.Public = true
	return r
}

// roundUp returns the least integer that is at least x and positive.
func roundUp(x float64) uint64 {
	if !(x < math.MaxUint64) {
		return math.MaxUint64
	}
	return max(1, uint64(math.Ceil(x)))
}

// Fill returns a with the numbers that its domain asks for: Costs, and Declared or Exchange.
// The domain is as in view, which does not know a's run yet.
func Fill(a ledger.Admit, view ledger.View) (ledger.Admit, error) {
	d, ok := view.Domain(a.Domain)
	if !ok {
		return a, nil // the state machine says so
	}
	a.Costs = slices.Repeat([]uint64{ledger.NoCost}, len(a.Phases))
	a.Declared = 0
	a.Exchange = nil
	switch {
	case !d.Charged || a.TestMode:
		micro, err := declared(a, view, d)
		a.Declared = roundUp(micro)
		return a, err
	case d.Filtered:
		for i, e := range Granted(a.Phases) {
			a.Costs[i] = roundUp(filterCost(e, d.Register))
		}
		return a, nil
	}
	s, err := supplyOf(view, d)
	if err == nil {
		a.Exchange, err = s.exchange(GrantedCases(a.Phases))
	}
	return a, err
}

// declared returns Admit.Declared before rounding.
func declared(a ledger.Admit, view ledger.View, d ledger.DomainView) (float64, error) {
	if a.TestMode {
		return math.Inf(1), nil
	}
	e, err := epsilon(declaredCases(view, d).and(GrantedCases(a.Phases)), d.Budget.Delta(), d.Register.Adjacency)
	return e * 1e6, err
}

// Suits refuses a domain that was registered for another adjacency than the run's noise is calibrated for. It also
// refuses a domain whose δ is at least 1/n, for n declared units: publishing one random unit in full would satisfy
// such a guarantee. The test of δ is skipped for public images, and once the domain has been charged, since its
// images can then move to no other domain.
func Suits(d ledger.DomainView, a ledger.Adjacency, phases []plan.Mechanism) error {
	return SuitsUnits(d, a, phases[0].Nominal())
}

// SuitsUnits is like Suits, but is given the number n of declared units, since a run's phases may read only a
// fraction of them.
func SuitsUnits(d ledger.DomainView, a ledger.Adjacency, n int64) error {
	if d.Register.Adjacency != a {
		return fmt.Errorf("the run's noise is for the adjacency %s, data domain %q was registered for %s; set privacy.adjacency: %[3]s", a, d.Register.Domain, d.Register.Adjacency)
	}
	if !d.Charged && !d.Register.Public && d.Budget.Delta() >= 1/float64(n) {
		return fmt.Errorf("the delta of data domain %q, %g, allows one of the %d declared %ss to be published: register it again with a delta well below 1/%[3]d or, if a run has used it, another domain",
			d.Register.Domain, d.Budget.Delta(), n, d.Register.Unit)
	}
	return nil
}

// Granted returns what the mechanisms may be charged at most.
func Granted(mechanisms []plan.Mechanism) []account.Event {
	events := make([]account.Event, len(mechanisms))
	for i, m := range mechanisms {
		events[i] = account.Event{SampleRate: m.SampleRate(), NoiseMultiplier: m.NoiseMultiplier(), Steps: m.Charges()}
	}
	return events
}

// GrantedTo returns what a run may be charged at most, or was where a restoration
// counted more.
func GrantedTo(r ledger.RunView) []account.Event {
	events := Granted(r.Admit.Phases)
	for i, p := range r.Phases {
		events[i].Steps = max(events[i].Steps, p.Charges)
	}
	return events
}

// Spent returns what a run was charged, lost charges that a restoration counted
// included.
func Spent(r ledger.RunView) []account.Event {
	var events []account.Event
	for _, p := range r.Phases {
		if p.Charges > 0 {
			events = append(events, account.Event{
				SampleRate: p.Mechanism.SampleRate(), NoiseMultiplier: p.Mechanism.NoiseMultiplier(), Steps: p.Charges,
			})
		}
	}
	return events
}

// Verify replays a ledger and recomputes every number that an accountant put
// into it. It fails at the first entry that the state machine would not have
// accepted, or whose numbers make a budget reach further than this accountant finds.
func Verify(events [][]byte) (ledger.View, error) {
	var m ledger.Machine
	for i, raw := range events {
		e, err := ledger.Decode(raw)
		if err == nil {
			err = check(e, &m)
		}
		if err == nil {
			err = m.Apply(raw).Err
		}
		if err == nil && len(m.Events()) != i+1 {
			err = errors.New("it repeats an earlier one")
		}
		if err != nil {
			return ledger.View{}, fmt.Errorf("ledger entry %d: %w", i+1, err)
		}
	}
	return m.View(), nil
}

// tolerance is the relative difference between two machines' floating-point
// results that Verify passes over. The accountant's bounds are inflated by as
// much, so that what passes still holds.
const tolerance = 1e-9

// check recomputes the numbers of the entry that follows on before.
func check(e ledger.Entry, before *ledger.Machine) error {
	switch e := e.(type) {
	case ledger.Register:
		return checkLimit(e.Domain, e.Budget, e.Order, e.Limit)
	case ledger.Correct:
		return check(e.Register, before)
	case ledger.Revise:
		if d, ok := before.View().Domain(e.Domain); ok {
			return checkLimit(e.Domain, e.Budget, d.Register.Order, e.Limit)
		}
	case ledger.Admit:
		view := before.View()
		if d, ok := view.Domain(e.Domain); ok {
			return checkAdmit(e, view, d)
		}
	}
	return nil // what is not known is the state machine's to refuse
}

func checkAdmit(a ledger.Admit, view ledger.View, d ledger.DomainView) error {
	if err := checkCosts(a, d.Register); err != nil {
		return err
	}
	if d.Charged {
		if a.Exchange == nil || a.TestMode {
			return nil
		}
		return checkExchange(a, view, d)
	}
	micro, err := declared(a, view, d)
	if err == nil && a.Declared < roundUp(micro*(1-tolerance)) {
		err = fmt.Errorf("run %s declares a smaller epsilon than the runs of data domain %q have with it", a.Run, a.Domain)
	}
	return err
}

// Overdrawn reports that restorations counted more charges of a run than it was
// admitted with. Its own budget and its domain's may be exceeded.
func Overdrawn(r ledger.RunView) bool {
	return slices.ContainsFunc(r.Phases, func(p ledger.PhaseView) bool { return p.Charges > p.Mechanism.Charges() })
}

// Spending is what a domain's budget was used for.
type Spending struct {
	// Granted is the ε of all charges that the declared runs (those admitted before the first charge) may make,
	// including any that restorations counted beyond their reserves. Spent is the ε of the charges that were made.
	// Both are NaN once a later run is admitted: ordinary composition is then not valid, and only the budget is
	// promised.
	Granted, Spent float64
	// UsedShare and SpentShare are fractions of a Rényi filter's limit. UsedShare counts what is spent or reserved,
	// and SpentShare only what is spent.
	UsedShare, SpentShare float64
	// Overdrawn says that restorations counted more charges than the budget allows, so that its guarantee does not
	// hold.
	Overdrawn bool
}

// Spend returns the spending of a registered domain.
func Spend(view ledger.View, d ledger.DomainView) (Spending, error) {
	s := Spending{Granted: math.NaN(), Spent: math.NaN()}
	s.UsedShare, s.SpentShare = filterShare(d.Used, d.Limit), filterShare(d.Spent, d.Limit)
	var granted uint64
	spent, most := Cases{nil}, Cases{nil}
	overdrawn := false
	for _, r := range view.Runs {
		if r.Admit.Domain != d.Register.Domain {
			continue
		}
		if r.Admit.Exchange != nil {
			var err error
			s.Overdrawn, err = overdrawnAfterExchange(view, d)
			return s, err
		}
		if r.Admit.Declared == 0 {
			s.Overdrawn = s.UsedShare > 1
			return s, nil
		}
		granted = r.Admit.Declared // of all runs so far
		spent = spent.and(SpentCases(r))
		overdrawn = overdrawn || Overdrawn(r)
		if r.Closed {
			most = most.and(SpentCases(r))
		} else {
			most = most.and(CasesGrantedTo(r))
		}
	}
	s.Granted = ledger.Budget{EpsilonMicro: granted}.Epsilon()
	if d.Budget.EpsilonMicro == ledger.Unlimited {
		s.Spent = math.Inf(1)
		return s, nil
	}
	var err error
	if overdrawn {
		var now float64
		if now, err = epsilon(most, d.Budget.Delta(), d.Register.Adjacency); err != nil {
			return s, err
		}
		s.Granted = max(s.Granted, now)
		s.Overdrawn = s.Granted > d.Budget.Epsilon()
	}
	s.Spent, err = epsilon(spent, d.Budget.Delta(), d.Register.Adjacency)
	return s, err
}

// overdrawnAfterExchange reports whether restorations counted charges beyond a reserve for which
// the domain's supply cannot pay.
func overdrawnAfterExchange(view ledger.View, d ledger.DomainView) (bool, error) {
	if newSupply(view, d, d.Exchange.Base, d.Exchange.Allowance).overdraft == nil {
		return false, nil
	}
	s, err := supplyOf(view, d)
	if err != nil {
		return false, err
	}
	slack, err := s.slack(Cases{nil}, 0)
	return s.slackUnits(slack) > s.allowance-d.Slack, err
}
