package page

import (
	"math"
	"sync"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Ledger says what a ledger's domains and runs have spent. It computes an ε, which can take half
// a second, once for each number of charges.
type Ledger struct {
	mu      sync.Mutex
	domains map[string]known[Domain]
	runs    map[[16]byte]known[float64]
}

// known is what was computed at a state, which is told by counts.
type known[T any] struct {
	at    [5]uint64
	value T
}

// Domains returns the domains that somebody registered. (Runs on images declared public and runs in test mode have one
// of their own each.)
func (l *Ledger) Domains(view ledger.View) (list []Domain, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	runs, charges := map[string]uint64{}, map[string]uint64{}
	for _, r := range view.Runs {
		runs[r.Admit.Domain]++
		charges[r.Admit.Domain] += chargesOf(r)
	}
	now := map[string]known[Domain]{}
	for _, d := range view.Domains {
		if d.Register.Public || math.IsInf(d.Budget.Epsilon(), 1) {
			continue
		}
		name := d.Register.Domain
		at := [5]uint64{d.Used, d.Spent, uint64(len(d.Revisions)), runs[name], charges[name]}
		k, ok := l.domains[name]
		if !ok || k.at != at {
			facts, err := privacy.DescribeDomain(view, d)
			if err == nil && facts.EpsilonSpent == nil {
				facts, err = privacy.ShowDomain(view, d)
			}
			if err != nil {
				return nil, err
			}
			k = known[Domain]{at, newDomain(facts)}
		}
		now[name] = k
		list = append(list, k.value)
	}
	l.domains = now
	return list, nil
}

func chargesOf(r ledger.RunView) (n uint64) {
	for _, p := range r.Phases {
		n += uint64(p.Charges)
	}
	return n
}

// newDomain puts what was spent into words.
func newDomain(d *privacy.Domain) Domain {
	out := Domain{Name: d.Domain, Unit: d.Unit, Budget: d.Limit(), Delta: d.Delta, Runs: len(d.Runs), Overdrawn: d.Overdrawn}
	out.Share = 1
	out.Spent = "more than all"
	if d.EpsilonSpent != nil {
		out.Share = float64(*d.EpsilonSpent) / out.Budget
		out.Spent = "ε " + privacy.UpTo(2, float64(*d.EpsilonSpent))
	}
	return out
}

// Reserve returns how many charges crashes have cost a run, and how many more they may cost the
// phase under way, or the last one.
func Reserve(run ledger.RunView) (lost, left int) {
	lost = run.BeyondSteps()
	for _, p := range run.Phases {
		lost += p.Lost
	}
	for _, p := range run.Phases {
		left = p.Mechanism.Reserve - (p.Charges - p.Commits)
		if !p.Complete {
			if run.Open != nil && run.Open.Charged {
				left++ // its Commit is under way
			}
			break
		}
	}
	return lost, max(left, 0)
}

// mostAtOnce is for how long runs are computed that were never looked at. Of a ledger with many the
// rest follows on the next pages.
const mostAtOnce = 500 * time.Millisecond

// Spending is a run's ε and its budget.
type Spending struct{ Epsilon, Budget float64 }

// Runs returns what runs have spent, by their ids: of those that have a budget, as many as are
// known in time.
func (l *Ledger) Runs(view ledger.View, ids ...[16]byte) (map[[16]byte]Spending, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.runs == nil {
		l.runs = map[[16]byte]known[float64]{}
	}
	spent, end := map[[16]byte]Spending{}, time.Now().Add(mostAtOnce)
	for _, id := range ids {
		run, ok := view.Run(id)
		if !ok || run.Admit.TestMode {
			continue
		}
		at := [5]uint64{chargesOf(run)}
		k, ok := l.runs[id]
		if !ok || k.at != at {
			if time.Now().After(end) {
				continue
			}
			epsilon, err := privacy.Spent(view, run)
			if err != nil {
				return nil, err
			}
			k = known[float64]{at, epsilon}
			l.runs[id] = k
		}
		spent[id] = Spending{k.value, run.Admit.Budget.Epsilon()}
	}
	return spent, nil
}
