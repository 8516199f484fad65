package domain

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
)

// A stored domain whose first runs left room in its Rényi filter keeps that filter
// (ledger.DomainView.Filtered). Its owner could have used the filter after any output, and no proof
// covers a choice between the filter and an exchange.

// filterLimit returns the limit of a filter in units of ledger.CostUnit. It is at most 1000 nats,
// and so fits an integer.
func filterLimit(b ledger.Budget, order ledger.Order) float64 {
	return min(account.FilterLimit(b.Epsilon(), b.Delta(), float64(order)/10), 1000) / ledger.CostUnit
}

// filterCost returns what one step of an event costs a filter, in units of ledger.CostUnit.
func filterCost(e account.Event, d ledger.Register) float64 {
	order := float64(d.Order) / 10
	return account.Divergence(e.SampleRate, e.NoiseMultiplier, order, AccountantsAdjacency(d.Adjacency)) / ledger.CostUnit
}

// filterCostOf returns what the costliest case of a run reserves of a filter.
func filterCostOf(run Cases, d ledger.Register) (most float64) {
	for _, events := range run {
		var sum float64
		for _, e := range events {
			sum += math.Ceil(filterCost(e, d)) * float64(e.Steps)
		}
		most = max(most, sum)
	}
	return most
}

// filterShare returns x as a part of a filter's limit.
func filterShare(x, limit uint64) float64 {
	if x == math.MaxUint64 || limit == 0 && x > 0 {
		return math.Inf(1)
	}
	if limit == 0 {
		return 0
	}
	return float64(x) / float64(limit)
}

func checkLimit(name string, b ledger.Budget, order ledger.Order, claimed uint64) error {
	if b.EpsilonMicro != ledger.Unlimited && float64(claimed) > filterLimit(b, order)*(1+tolerance)+1 {
		return fmt.Errorf("the filter of data domain %q has a larger limit than its budget gives", name)
	}
	return nil
}

func checkCosts(a ledger.Admit, d ledger.Register) error {
	for i, e := range Granted(a.Phases) {
		if a.Costs[i] != ledger.NoCost && a.Costs[i] < roundUp(filterCost(e, d)*(1-tolerance)) {
			return fmt.Errorf("run %s claims that a charge of phase %q costs less than it does", a.Run, a.Phases[i].Phase)
		}
	}
	return nil
}
