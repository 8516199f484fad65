package statedir

import (
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/pipeline/privacy"
)

// DomainWithCohorts is what 'dploda domain show' says of a domain. Its own figures are its first cohort's.
type DomainWithCohorts struct {
	*privacy.Domain
	Later []*privacy.Domain `json:"later_cohorts,omitempty"`
	// Each bounds what any one unit has, whichever cohort it is in; nil without later cohorts.
	Each *EachUnit `json:"each_unit,omitempty"`
}

// EachUnit holds the largest figures of a domain's cohorts.
type EachUnit struct {
	Epsilon      float64 `json:"epsilon"`
	EpsilonSpent float64 `json:"epsilon_spent"`
	Overdrawn    bool    `json:"overdrawn,omitempty"` // so that neither figure holds
}

// showWithCohorts describes a domain and, unless it is a later cohort itself, its later cohorts.
func showWithCohorts(view ledger.View, d ledger.DomainView) (_ *DomainWithCohorts, err error) {
	all := new(DomainWithCohorts)
	if all.Domain, err = privacy.ShowDomain(view, d); err != nil {
		return nil, err
	}
	cohorts := domain.Cohorts(view, d.Register.Domain)
	if _, number := domain.SplitCohort(d.Register.Domain); number > 1 || len(cohorts) == 1 {
		return all, nil
	}
	for _, later := range cohorts[1:] {
		f, err := privacy.ShowDomain(view, later)
		if err != nil {
			return nil, err
		}
		all.Later = append(all.Later, f)
	}
	all.Each = new(EachUnit)
	for _, f := range append([]*privacy.Domain{all.Domain}, all.Later...) {
		all.Each.Epsilon = max(all.Each.Epsilon, f.Limit())
		all.Each.Overdrawn = all.Each.Overdrawn || f.Overdrawn
		if f.EpsilonSpent != nil {
			all.Each.EpsilonSpent = max(all.Each.EpsilonSpent, float64(*f.EpsilonSpent))
		}
	}
	return all, nil
}

func (d *DomainWithCohorts) rows(t *terminal.Table) {
	d.Rows(t)
	for _, later := range d.Later {
		later.Rows(t)
	}
	switch each := d.Each; {
	case each == nil:
	case each.Overdrawn:
		t.Row("each "+d.Unit, "of %s has no guarantee, since a cohort is overdrawn", d.Domain.Domain)
	default:
		t.Row("each "+d.Unit, "of %s is in one of its %d cohorts: ε %g at δ %g, of which at most ε %s is spent",
			d.Domain.Domain, 1+len(d.Later), each.Epsilon, d.Delta, privacy.UpTo(6, each.EpsilonSpent))
	}
}

// Unrecorded returns the runs that spend from a cohort, and of which a state folder does not tell whose each image is. It
// returns none if only one run spends.
func Unrecorded(state string, view ledger.View, cohort string) (ids []string) {
	runs := slices.DeleteFunc(slices.Clone(view.Runs), func(r ledger.RunView) bool {
		return r.Admit.Domain != cohort || !domain.Spends(view, r.Admit.Version)
	})
	if len(runs) < 2 {
		return nil
	}
	store, failed := tags.Open(state, 1)
	for _, r := range runs {
		var record tags.Record
		if failed == nil {
			record, _ = store.Peek(r.Admit.Version) // one that cannot be read tells nothing
		}
		if record.Units == nil {
			ids = append(ids, r.Admit.Run.String())
		}
	}
	return ids
}
