package domain

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
)

// The units of a data domain may be divided into cohorts, each with the domain's whole budget. The
// ledger keeps cohort N ≥ 2 of NAME as the domain NAME@N; NAME itself is cohort 1. A coordinator admits
// no unit to two of them: docs/mechanism.md, "Cohorts".

// CohortName returns the name under which the ledger keeps a cohort.
func CohortName(domain string, cohort int) string {
	if cohort == 1 {
		return domain
	}
	return fmt.Sprintf("%s@%d", domain, cohort)
}

// SplitCohort returns the domain and the cohort's number in a name that CohortName has made.
func SplitCohort(name string) (domain string, cohort int) {
	domain, number, _ := strings.Cut(name, "@")
	if cohort, err := strconv.Atoi(number); err == nil && cohort > 1 && CohortName(domain, cohort) == name {
		return domain, cohort
	}
	return name, 1
}

// Cohorts returns all cohorts of the domain to which a name belongs, in the order of their registration.
func Cohorts(view ledger.View, name string) []ledger.DomainView {
	own, _ := SplitCohort(name)
	return slices.DeleteFunc(slices.Clone(view.Domains), func(d ledger.DomainView) bool {
		other, _ := SplitCohort(d.Register.Domain)
		return other != own
	})
}

// OpenCohort returns the entry that registers a new cohort with its domain's present budget; the
// caller sets Prev. It reports false unless the name is that of a new cohort of a private domain.
func OpenCohort(view ledger.View, name string) (ledger.Register, bool) {
	domain, _ := SplitCohort(name)
	first, registered := view.Domain(domain)
	if _, known := view.Domain(name); known || !registered || first.Register.Public {
		return ledger.Register{}, false
	}
	return Register(name, first.Budget, first.Register.Unit, first.Register.Adjacency), true
}

// Spends reports whether a run on a version of data was charged, or still may be.
func Spends(view ledger.View, v ledger.VersionID) bool {
	return slices.ContainsFunc(view.Runs, func(r ledger.RunView) bool {
		return r.Admit.Version == v && (!r.Closed || len(Spent(r)) > 0)
	})
}

// Inherited returns the raises of the first cohort that a later one began with.
func Inherited(view ledger.View, d ledger.DomainView) []ledger.Revise {
	name, cohort := SplitCohort(d.Register.Domain)
	first, _ := view.Domain(name)
	return slices.DeleteFunc(slices.Clone(first.Revisions), func(r ledger.Revise) bool {
		return cohort == 1 || r.Budget.EpsilonMicro > d.Register.Budget.EpsilonMicro // a budget only grows
	})
}
