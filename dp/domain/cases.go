package domain

import (
	"slices"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// Cases are alternative compositions, of which each unit takes part in at most one. So the worst of them is the
// guarantee: docs/mechanism.md has the proof. A run with a Parallel phase has two cases, one for the units that it
// trains on and one for those that it holds out. The functions Granted, GrantedTo and Spent instead compose all
// phases in sequence, which gives an upper bound.
type Cases [][]account.Event

// casesOf divides the mechanisms' events into those of training and those of the parallel phases.
func casesOf(mechanisms []plan.Mechanism, events []account.Event) Cases {
	var training, parallel []account.Event
	for i, m := range mechanisms {
		if m.Parallel {
			parallel = append(parallel, events[i])
		} else {
			training = append(training, events[i])
		}
	}
	if parallel == nil {
		return Cases{training}
	}
	return Cases{training, parallel}
}

// GrantedCases is like Granted, but returns the events as Cases.
func GrantedCases(mechanisms []plan.Mechanism) Cases { return casesOf(mechanisms, Granted(mechanisms)) }

// CasesGrantedTo is like GrantedTo, but returns the events as Cases.
func CasesGrantedTo(r ledger.RunView) Cases { return casesOf(r.Admit.Phases, GrantedTo(r)) }

// SpentCases is like Spent, but returns the events as Cases.
func SpentCases(r ledger.RunView) Cases {
	var charged []plan.Mechanism
	for _, p := range r.Phases {
		if p.Charges > 0 {
			charged = append(charged, p.Mechanism)
		}
	}
	return casesOf(charged, Spent(r))
}

// maxCases bounds the accountant's work. It must never be lowered: fewer cases can give a larger ε, and stored
// ledgers would then fail their verification.
const maxCases = 16

// and composes c with another run. Each run divides the units in its own way, so every combination can occur: two
// runs of two cases each give four. Beyond maxCases, the new run's cases are composed in sequence instead, which
// can only overstate ε.
func (c Cases) and(run Cases) (all Cases) {
	if len(c)*len(run) > maxCases {
		run = Cases{slices.Concat(run...)}
	}
	for _, before := range c {
		for _, own := range run {
			all = append(all, slices.Concat(before, own))
		}
	}
	return all
}

// Epsilon is account.Epsilon of the worst case, by each of its two methods.
func (c Cases) Epsilon(delta float64, a account.Adjacency) (account.Guarantee, error) {
	worst := account.Guarantee{Delta: delta, Adjacency: a}
	for _, events := range c {
		g, err := account.Epsilon(events, delta, a)
		if err != nil {
			return g, err
		}
		if worst.Epsilon = max(worst.Epsilon, g.Epsilon); g.RDPEpsilon >= worst.RDPEpsilon {
			worst.RDPEpsilon, worst.RDPOrder = g.RDPEpsilon, g.RDPOrder
		}
	}
	return worst, nil
}
