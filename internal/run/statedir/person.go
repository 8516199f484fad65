package statedir

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Person is what a data domain's runs have read of one person. It is for the owner alone.
type Person struct {
	Domain string `json:"domain"`
	// Units counts those that the query matches. All figures are for one person who has them all.
	Units int         `json:"units"`
	Runs  []PersonRun `json:"runs"`
	// EpsilonSpent is the least ε that is proved for all those runs together, for all the person's units; nil if none is.
	EpsilonSpent *float64 `json:"epsilon_spent"`
	Delta        float64  `json:"delta"`
	// Budget is the ε that is promised for the person; nil if no run read the person, or no budget covers all of it.
	Budget    *float64 `json:"epsilon_budget"`
	Withdrawn bool     `json:"withdrawn"`
	// Already says that a withdrawal has changed nothing.
	Already bool     `json:"already_withdrawn,omitempty"`
	Notes   []string `json:"notes,omitempty"`

	register persons.Register
	query    *taggedQuery
	ids      []string
	named    []string // what the query has matched by
}

// PersonRun is a run that has read a person, or was admitted to.
type PersonRun struct {
	Run        string `json:"run"`
	Cohort     string `json:"cohort"`
	Unfinished bool   `json:"unfinished"`
	Units      int    `json:"units"` // that are the person's
	// EpsilonSpent counts all charges that the run was admitted for, as its statement's guarantee does.
	EpsilonSpent float64 `json:"epsilon_spent"`
}

// LookUp answers a query from a ledger's entries and the tags in its state folder.
func LookUp(events [][]byte, state string, q Query) (*Person, error) {
	view, err := ledger.Verify(events)
	if err != nil {
		return nil, err
	}
	name, _ := domain.SplitCohort(q.Domain)
	d, registered := view.Domain(name)
	if !registered || d.Register.Public {
		return nil, noDomain(name, "the ledger")
	}
	known, err := ReadRegister(view, state)
	if err != nil {
		return nil, err
	}
	query, err := q.tag(known, d)
	if err != nil {
		return nil, err
	}
	found, err := persons.Find(known.Register, query.Query)
	if err != nil {
		return nil, err
	}
	if found.UnknownErased != nil {
		return nil, &UnknownPath{Path: query.erased[found.UnknownErased[0]], Domain: name, Grouped: query.Grouped}
	}
	p := &Person{
		Domain: name, Units: found.Units, Runs: []PersonRun{}, Delta: d.Budget.Delta(), Withdrawn: found.Withdrawn, Notes: query.notes,
		register: known.Register, query: query, ids: q.IDs,
	}
	p.named = namesOf(q, found)
	p.explain(found)
	if err := p.addUp(view, d, found.Reads); err != nil {
		return nil, err
	}
	return p, nil
}

// namesOf returns the ids of a query that are known, and its files and folders.
func namesOf(q Query, found persons.Found) []string {
	var names []string
	for n, id := range q.IDs {
		if !slices.Contains(found.UnknownIDs, n) {
			names = append(names, "the id "+id)
		}
	}
	if len(q.Images) > 3 {
		return append(names, terminal.Count(len(q.Images), "path"))
	}
	return append(names, q.Images...)
}

func (p *Person) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Notes, text) {
		p.Notes = append(p.Notes, text)
	}
}

// explain notes what the answer leaves open.
func (p *Person) explain(found persons.Found) {
	for _, n := range found.UnknownIDs {
		p.note("no run of data domain %s has read anybody with the id %s", p.Domain, p.ids[n])
	}
	for _, other := range found.Namesakes {
		p.note("runs of data domain %s have read somebody with the same id, and are not counted here: look the id up there too", other)
	}
	if found.UnknownImages > 0 {
		p.note("no run has read %s of those given. A converted copy is not recognised", terminal.Count(found.UnknownImages, "image"))
	}
	if found.Misfiled > 0 {
		p.note("another unit has had %s of this person too. After a withdrawal no run reads such a unit: "+
			"take the image out of it before a new run, or withdraw that unit too for an unfinished one", terminal.Count(found.Misfiled, "image"))
	}
	if found.Cards > 0 {
		p.note("several other units have %s of this person too. Such an image counts as nobody's, like a test card, "+
			"and runs go on reading it there", terminal.Count(found.Cards, "image"))
	}
	if found.Vague {
		p.note("a run of an earlier release kept too little to tell whose each image is: give both the id and the images, " +
			"and keep the person's files until that run has finished")
	}
}

// addUp lists the runs that have read the person, and gives the ε that is proved for them.
func (p *Person) addUp(view ledger.View, d ledger.DomainView, reads []persons.Reading) error {
	var all []domain.Reading
	for _, read := range reads {
		r, _ := view.Run(read.Run)
		if other, _ := domain.SplitCohort(r.Admit.Domain); other != p.Domain {
			p.note("some of the images belong to data domain %s: look the person up there too", other)
			continue
		}
		own := domain.Reading{Run: r, Units: read.Units}
		epsilon, err := domain.GroupEpsilon([]domain.Reading{own}, p.Delta, d.Register.Adjacency)
		if err != nil {
			return err
		}
		all = append(all, own)
		p.Runs = append(p.Runs, PersonRun{Run: r.Admit.Run.String(), Cohort: r.Admit.Domain, Unfinished: !r.Ended(), Units: read.Units, EpsilonSpent: epsilon})
	}
	if all == nil {
		p.EpsilonSpent = new(0.0)
		return nil
	}
	cohort, _ := view.Domain(p.Runs[0].Cohort)
	spending, err := domain.Spend(view, cohort)
	if err != nil {
		return err
	}
	if !spending.Overdrawn && !slices.ContainsFunc(p.Runs, func(r PersonRun) bool { return r.Units > 1 || r.Cohort != p.Runs[0].Cohort }) {
		p.Budget = new(cohort.Budget.Epsilon())
	}
	if len(all) == 1 {
		p.EpsilonSpent = new(p.Runs[0].EpsilonSpent)
		return nil
	}
	epsilon, err := domain.GroupEpsilon(all, p.Delta, d.Register.Adjacency)
	if errors.Is(err, domain.ErrAdaptive) {
		p.EpsilonSpent = p.Budget
		return nil
	}
	p.EpsilonSpent = &epsilon
	return err
}

// Text is the answer for people.
func (p *Person) Text() string {
	var t terminal.Table
	if p.Units > 0 {
		t.Row("found", "%s, by %s", terminal.Count(p.Units, "unit"), strings.Join(p.named, " and "))
	}
	whom := "this person"
	condition := ""
	if p.Units > 1 {
		whom = fmt.Sprintf("these %d units", p.Units)
		condition = fmt.Sprintf("if %s are one person (otherwise look up each): ", whom)
	}
	if len(p.Runs) == 0 {
		t.Row("read by", "no run of data domain %s", p.Domain)
	}
	for _, r := range p.Runs {
		text := fmt.Sprintf("run %s of %s: ε %s", r.Run, r.Cohort, privacy.Up(r.EpsilonSpent))
		if r.Units > 1 {
			text += fmt.Sprintf(", for %d units together", r.Units)
		}
		if r.Unfinished {
			text += "; it is unfinished"
		}
		t.Row("read by", "%s", text)
	}
	switch {
	case len(p.Runs) == 0:
	case p.EpsilonSpent == nil:
		t.Row("in all", "%sno ε is proved: each run's holds by itself, but a run may have been chosen after another's results, "+
			"and no budget covers such a person", condition)
	case p.Budget == nil:
		t.Row("in all", "%sat most ε %s at δ %g; the budget, which is for one unit, does not cover such a person",
			condition, privacy.Up(*p.EpsilonSpent), p.Delta)
	case *p.EpsilonSpent == *p.Budget:
		t.Row("in all", "at most the budget of ε %g at δ %g, also with all later runs", *p.Budget, p.Delta)
	default:
		t.Row("in all", "at most ε %s at δ %g; with all later runs, at most the budget of ε %g", privacy.Up(*p.EpsilonSpent), p.Delta, *p.Budget)
	}
	if p.Already {
		t.Row("withdrawn", "already, so nothing has changed: no further step of any run reads %s", whom)
	} else if p.Withdrawn {
		t.Row("withdrawn", "no further step of any run reads %s; what runs have released stays as it is", whom)
	}
	for _, note := range p.Notes {
		t.Row("note", "%s", note)
	}
	return terminal.Harmless(t.String())
}

// unknown names what the query has that matches nobody.
func (p *Person) unknown(found persons.Found) string {
	var ids []string
	for _, n := range found.UnknownIDs {
		ids = append(ids, fmt.Sprintf("%q", p.ids[n]))
	}
	if ids == nil {
		return "these images"
	}
	return "the id " + strings.Join(ids, ", ")
}

// ErrForeignRun says that a withdrawal names a run that has no bearing on it.
var ErrForeignRun = errors.New("a run of another data domain says nothing about who has an id in this one")

// Withdraw passes the person's withdrawals to record. Its error may wrap a *persons.Doubtful.
func (p *Person) Withdraw(consent persons.Consent, record func(tags.Withdrawal) error) error {
	if p.query.AsElsewhere != nil && consent.Namesakes != persons.SamePerson {
		return ErrForeignRun
	}
	all, found, err := persons.Withdraw(p.register, p.query.Query, consent)
	if doubt, ok := errors.AsType[*persons.Doubtful](err); ok && doubt.Doubt == persons.Nobody {
		return fmt.Errorf("%s: %w", p.unknown(found), err)
	}
	if err != nil {
		return err
	}
	for _, w := range all { // also a second time, since a cluster may have lost its leader before it had the first
		if err := record(w); err != nil {
			return err
		}
	}
	p.Already = found.Withdrawn && len(found.UnknownIDs)+found.UnknownImages+len(found.AlsoIn) == 0
	p.Withdrawn = true
	for _, other := range found.Undecided {
		p.note("this person got another id later, and data domain %s goes on reading somebody with that one. "+
			"If it uses the later ids, withdraw the person there too", other)
	}
	for _, other := range found.AlsoIn {
		p.note("the person is now withdrawn from data domain %s too", other)
	}
	return nil
}

// Withdraw records a withdrawal in the ledger's state folder of one machine, and in the folders that this one has superseded.
func Withdraw(ctx context.Context, dir string, w tags.Withdrawal) error {
	_, err := changeDomain(dir, w.Domain, func(store *coordinator.Store) error {
		if err := store.Withdraw(ctx, w); err != nil {
			return err
		}
		return handBack(dir)
	})
	return err
}
