package statedir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/pipeline/privacy"
)

// DomainSpec is a data domain to be registered.
type DomainSpec struct {
	Name           string
	Epsilon, Delta float64
	Unit           string // image or group
	Adjacency      string // add-remove or replace-one
}

// entry is the ledger's entry, without its predecessor. Its error is a mistake
// in the specification.
func (s DomainSpec) entry() (ledger.Register, error) {
	var none ledger.Register
	if !config.ValidName(s.Name) || strings.HasPrefix(s.Name, ledger.PublicPrefix) {
		return none, fmt.Errorf("the name of a data domain must be 1 to 64 letters, digits, dots, dashes and underscores and not begin with %s, unlike %q", ledger.PublicPrefix, s.Name)
	}
	if !(s.Delta >= account.LeastDelta && s.Delta < 1) {
		return none, fmt.Errorf("--delta must be less than 1 and at least %v, below which rounding may exceed it, not %v", account.LeastDelta, s.Delta)
	}
	b, err := domainBudget(s.Epsilon, s.Delta)
	if err != nil {
		return none, err
	}
	unit, adjacency := ledger.UnitImage, ledger.AddRemove
	switch s.Unit {
	case ledger.UnitImage.String():
	case ledger.UnitGroup.String():
		unit = ledger.UnitGroup
	default:
		return none, fmt.Errorf("--unit must be image or group, not %q", s.Unit)
	}
	switch s.Adjacency {
	case ledger.AddRemove.String():
	case ledger.ReplaceOne.String():
		adjacency = ledger.ReplaceOne
	default:
		return none, fmt.Errorf("--adjacency must be add-remove or replace-one, not %q", s.Adjacency)
	}
	return domain.Register(s.Name, b, unit, adjacency), nil
}

func domainBudget(epsilon, delta float64) (ledger.Budget, error) {
	if !(epsilon > 0 && epsilon <= 1000) {
		return ledger.Budget{}, fmt.Errorf("--epsilon must be more than 0 and at most 1000, not %v", epsilon)
	}
	return privacy.Budget(epsilon, delta, false)
}

// RegisterDomain registers a data domain in the site's state folder, "" for the
// default one, and returns what domain show says of it.
func RegisterDomain(state string, s DomainSpec) (*privacy.Domain, error) {
	if _, err := s.entry(); err != nil {
		return nil, terminal.Usage(err) // before a state folder is made
	}
	dir, err := Dir(state)
	if err != nil {
		return nil, err
	}
	if err := (Others{State: dir}).RefuseDomain(s.Name); err != nil {
		return nil, err
	}
	return changeDomain(state, s.Name, func(store *coordinator.Store) error {
		if err := s.Register(store); err != nil {
			return err
		}
		_ = store.KeyTags(context.Background()) // else the first run does, or says what is wrong
		return nil
	})
}

// Register registers the domain in a ledger, or corrects one that no run has used. A larger ε alone is
// no correction: it takes a Revision, with its reason.
func (s DomainSpec) Register(store *coordinator.Store) error {
	e, err := s.entry()
	if err != nil {
		return terminal.Usage(err)
	}
	view := store.View()
	was, _ := view.Domain(s.Name)
	raised := e.Unit == was.Register.Unit && e.Adjacency == was.Register.Adjacency &&
		e.Budget.Delta() == was.Budget.Delta() && e.Budget.Epsilon() >= was.Budget.Epsilon()
	corrects := view.Unused(s.Name) && !raised
	if corrects {
		if err := store.RequireLogVersion(); err != nil {
			return err
		}
	}
	return store.Propose(func(prev ledger.Hash) ledger.Entry {
		if e.Prev = prev; corrects {
			return ledger.Correct{Register: e}
		}
		return e
	})
}

// IsRegistered reports whether the ledger has this very domain.
func (s DomainSpec) IsRegistered(view ledger.View) bool {
	e, err := s.entry()
	d, ok := view.Domain(s.Name)
	if err != nil || !ok {
		return false
	}
	e.Prev = d.Register.Prev
	return d.Register == e
}

// Revision is a raise of a domain's ε, for ever visible with its reason.
type Revision struct {
	Domain  string
	Epsilon float64
	Reason  string
}

func (r Revision) check() error {
	if len(r.Reason) < 1 || len(r.Reason) > 200 {
		return terminal.Usage(errors.New("--reason must say in 1 to 200 bytes why the budget is raised: it stays in the ledger"))
	}
	return nil
}

// ReviseDomain raises a domain's ε.
func ReviseDomain(state string, r Revision) (*privacy.Domain, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	return changeDomain(state, r.Domain, func(store *coordinator.Store) error {
		if _, ok := store.View().Domain(r.Domain); !ok {
			return noDomain(r.Domain, state)
		}
		return r.Propose(store)
	})
}

// Propose brings the raise into a ledger.
func (r Revision) Propose(store *coordinator.Store) error {
	d, ok := store.View().Domain(r.Domain)
	if !ok {
		return terminal.Usage(noDomain(r.Domain, "the ledger"))
	}
	if err := r.check(); err != nil {
		return err
	}
	b, err := domainBudget(r.Epsilon, d.Budget.Delta())
	if err != nil {
		return terminal.Usage(err)
	}
	return store.Propose(func(prev ledger.Hash) ledger.Entry {
		e := domain.Revise(d, b, r.Reason)
		e.Prev = prev
		return e
	})
}

// IsLast reports whether this raise is the domain's last one.
func (r Revision) IsLast(view ledger.View) bool {
	d, ok := view.Domain(r.Domain)
	if !ok || len(d.Revisions) == 0 {
		return false
	}
	last := d.Revisions[len(d.Revisions)-1]
	return last.Budget.Epsilon() == r.Epsilon && last.Reason == r.Reason
}

func changeDomain(state, name string, change func(*coordinator.Store) error) (*privacy.Domain, error) {
	dir, err := Dir(state)
	if err != nil {
		return nil, err
	}
	store, err := openSite(dir)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	if err := change(store); err != nil {
		return nil, err
	}
	view := store.View()
	d, _ := view.Domain(name)
	return privacy.ShowDomain(view, d)
}

// noDomain is the error of a domain that is not in the ledger of a state folder, "" for
// the default one.
func noDomain(name, state string) error {
	where := "the site's state folder"
	if state != "" {
		where = state
	}
	return fmt.Errorf("data domain %q is not registered in %s", name, where)
}

// ShowDomains describes the domain of that name, or all of them.
func ShowDomains(state, name string) (value any, text string, err error) {
	events, err := ReadLedger(state)
	if err != nil {
		return nil, "", err
	}
	return DescribeDomains(events, name, state)
}

// DescribeDomains is ShowDomains of a ledger's entries, which are verified, from
// where.
func DescribeDomains(events [][]byte, name, where string) (value any, text string, err error) {
	view, err := ledger.Verify(events)
	if err != nil {
		return nil, "", err
	}
	found, public := []*DomainWithCohorts{}, 0
	var t terminal.Table
	for _, d := range view.Domains {
		if first, _ := domain.SplitCohort(d.Register.Domain); d.Register.Domain != cmp.Or(name, first) {
			continue
		}
		f, err := showWithCohorts(view, d)
		if err != nil {
			return nil, "", err
		}
		found = append(found, f)
		if f.Public && name == "" {
			public++
			continue
		}
		f.rows(&t)
	}
	switch {
	case name != "" && len(found) == 0:
		return nil, "", noDomain(name, where)
	case name != "":
		return found[0], terminal.Harmless(t.String()), nil
	case public > 0 && public == len(found):
		t.Row("no data domain", "only %s on images declared public", terminal.Count(public, "run"))
	case public > 0:
		t.Row("and", "%s on images declared public", terminal.Count(public, "run"))
	case len(found) == 0:
		t.Row("no data domain", "register one with 'dploda domain register NAME --epsilon E --delta D'")
	}
	return found, terminal.Harmless(t.String()), nil
}
