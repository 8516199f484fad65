package statedir

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/pipeline/privacy"
)

// ErrTagsElsewhere says that this machine does not know which units a ledger's runs have read.
var ErrTagsElsewhere = errors.New("this machine does not have the tags of the data domain's images: " +
	"give the command on a coordinator's machine, or name the ledger's folder with --state")

// Records are what a state folder knows of some versions of data.
type Records struct {
	Folder string
	Key    []byte
	Of     map[ledger.VersionID]tags.Record
}

// ReadTags reads the records of some versions of data, from the state folder or, if that
// is "", from whichever ledger on this machine has them. It writes nothing.
func ReadTags(state string, versions []ledger.VersionID) (*Records, error) {
	folders := []string{state}
	if state == "" {
		folders = Others{}.folders()
	}
	for _, dir := range folders {
		here := tags.Versions(dir)
		if slices.ContainsFunc(versions, func(v ledger.VersionID) bool { return !slices.Contains(here, [16]byte(v)) }) {
			continue
		}
		store, err := tags.Open(dir, max(1, len(versions)))
		if err != nil {
			return nil, err
		}
		all := &Records{dir, store.Key(), map[ledger.VersionID]tags.Record{}}
		for _, v := range versions {
			if all.Of[v], err = store.Peek(v); err != nil {
				return nil, err
			}
		}
		return all, nil
	}
	return nil, ErrTagsElsewhere
}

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
	for _, r := range runs {
		if stored, err := ReadTags(state, []ledger.VersionID{r.Admit.Version}); err != nil || stored.Of[r.Admit.Version].Units == nil {
			ids = append(ids, r.Admit.Run.String())
		}
	}
	return ids
}
