package domain

import (
	"errors"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
)

// ErrAdaptive says that no ε is proved for some runs together but their budget, which is for one unit: a run may have
// been chosen after another's outputs (docs/mechanism.md, "The budget rule").
var ErrAdaptive = errors.New("a run may have been chosen after another's outputs, so that their costs do not add up")

// Reading is a run that reads a person.
type Reading struct {
	Run   ledger.RunView
	Units int // how many of the run's units, trained on or held out, are the person's
}

// GroupEpsilon returns the ε that is proved for a person in some runs together. It counts all charges for which the
// runs were admitted, since a run may have been stopped after its outputs were seen.
//
// For several runs it returns ErrAdaptive unless all were declared before the first charge of one cohort.
func GroupEpsilon(readings []Reading, delta float64, a ledger.Adjacency) (float64, error) {
	var groups []account.Group
	single := Cases{nil}
	several := false
	for _, r := range readings {
		declared := r.Run.Admit.Declared != 0 && r.Run.Admit.Domain == readings[0].Run.Admit.Domain
		if len(readings) > 1 && !declared {
			return 0, ErrAdaptive
		}
		cases := CasesGrantedTo(r.Run)
		groups = append(groups, cases.Group(r.Units))
		single = single.and(cases)
		several = several || r.Units != 1
	}
	if several {
		return account.GroupEpsilon(groups, delta, AccountantsAdjacency(a))
	}
	return epsilon(single, delta, a)
}

// Group returns what the cases of one run spend on several units together.
func (c Cases) Group(units int) account.Group {
	group := account.Group{Units: units, Events: c[0]}
	if len(c) > 1 {
		group.Parallel = c[1]
	}
	return group
}
