package statedir

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Query names one person of a data domain.
type Query struct {
	Domain string
	IDs    []string // as the data name the person's units
	Images []string // files, and folders of them
}

// Person is what a data domain's runs have read of one person. It is for the owner alone.
type Person struct {
	Domain string      `json:"domain"`
	Runs   []PersonRun `json:"runs"`
	// EpsilonSpent is that of the charges of all those runs together, for all the person's units.
	EpsilonSpent float64 `json:"epsilon_spent"`
	Delta        float64 `json:"delta"`
	// Budget is the ε that is promised for the person; nil if no run read the person, or no budget covers all of it.
	Budget    *float64 `json:"epsilon_budget"`
	Withdrawn bool     `json:"withdrawn"`
	Notes     []string `json:"notes,omitempty"`

	tags    []tags.Tag // those that are not withdrawn yet, ascending
	several bool       // the images are of several named units that the query does not name
}

// PersonRun is a run that has read a person, or was admitted to.
type PersonRun struct {
	Run          string  `json:"run"`
	Cohort       string  `json:"cohort"`
	Unfinished   bool    `json:"unfinished"`
	Units        int     `json:"units"` // that are the person's
	EpsilonSpent float64 `json:"epsilon_spent"`
}

// LookUp answers a query from a ledger's entries and the tags in its state folder.
func LookUp(events [][]byte, state string, q Query) (*Person, error) {
	view, err := ledger.Verify(events)
	if err != nil {
		return nil, err
	}
	name, _ := domain.SplitCohort(q.Domain)
	d, known := view.Domain(name)
	switch {
	case !known || d.Register.Public:
		return nil, noDomain(name, "the ledger")
	case len(q.IDs) > 0 && d.Register.Unit != ledger.UnitGroup:
		return nil, terminal.Usage(fmt.Errorf("data domain %q protects single images, and knows no ids: give all of the person's images", name))
	}
	var versions, own []ledger.VersionID
	for _, other := range view.Domains {
		versions = append(versions, other.Versions...)
	}
	for _, cohort := range domain.Cohorts(view, name) {
		own = append(own, cohort.Versions...)
	}
	stored, err := ReadTags(state, versions)
	if err != nil {
		return nil, err
	}
	p := &Person{Domain: name, Runs: []PersonRun{}, Delta: d.Budget.Delta()}
	images, err := p.readImages(stored.Key, q.Images)
	if err != nil {
		return nil, err
	}
	var names []tags.Tag
	for _, id := range q.IDs {
		names = append(names, dataset.NameTag(stored.Key, id))
	}
	var records []tags.Record
	for _, v := range own {
		records = append(records, stored.Of[v])
	}
	person := tags.Identify(records, names, images)
	p.keep(person, records, names, images)
	withdrawn, _, err := tags.Withdrawn(stored.Folder, name)
	if err != nil {
		return nil, err
	}
	p.Withdrawn = slices.ContainsFunc(p.tags, func(tag tags.Tag) bool { return withdrawn[tag] })
	p.tags = slices.DeleteFunc(p.tags, func(tag tags.Tag) bool { return withdrawn[tag] })
	return p, p.findRuns(view, d, stored, person, q)
}

// readImages returns the tags of the images in some files and folders.
func (p *Person) readImages(key []byte, places []string) (images []tags.Image, _ error) {
	for _, place := range places {
		before := len(images)
		root := place
		if info, err := os.Stat(place); err == nil && info.IsDir() {
			root += string(filepath.Separator) // so that a link to a folder is followed
		}
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || path != place && !datadir.MayBeImage(filepath.ToSlash(path)) {
				return err
			}
			some, err := dataset.TagsOfFile(key, path)
			switch {
			case err != nil && path == place:
				return fmt.Errorf("%s is no image that can be read: %w", path, err)
			case err != nil:
				p.note("%s is passed over, since it is no image that can be read", path)
			case some[0].Flat:
				p.note("%s is passed over: it has one flat colour, so that nothing tells whose it is", path)
			default:
				images = append(images, some...)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		if len(images) == before && (root != place || len(places) == 1) {
			return nil, fmt.Errorf("%s has no image by which a person can be known, as one of a flat colour is not", place)
		}
	}
	if len(places) > 0 && images == nil {
		return nil, errors.New("all of these images have one flat colour, so that nothing tells whose they are")
	}
	return images, nil
}

func (p *Person) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Notes, text) {
		p.Notes = append(p.Notes, text)
	}
}

// keep sets the tags for a withdrawal. It needs no likeness that no run has met, since a run compares its own.
func (p *Person) keep(person tags.People, records []tags.Record, names []tags.Tag, images []tags.Image) {
	given := tags.Merge(names, tags.NewRecord([]tags.Unit{{Images: images}}, nil).Tags)
	p.tags = slices.DeleteFunc(person.Sorted(), func(tag tags.Tag) bool {
		return !tags.Has(given, tag) && !slices.ContainsFunc(records, func(r tags.Record) bool { return tags.Has(r.Tags, tag) })
	})
	for _, r := range records {
		unnamed := 0
		for _, u := range r.Units {
			if u.Name != (tags.Tag{}) && !tags.Has(given, u.Name) && person.Has(u) {
				unnamed++
			}
		}
		p.several = p.several || unnamed > max(1, len(names))
	}
}

// findRuns lists the runs that have read the person, and adds up their charges.
func (p *Person) findRuns(view ledger.View, d ledger.DomainView, stored *Records, person tags.People, q Query) (err error) {
	var runs []ledger.RunView
	var units []int
	epsilon := func(runs []ledger.RunView, units []int) (float64, error) {
		g, err := domain.SpentOn(runs, units).Epsilon(p.Delta, domain.AccountantsAdjacency(d.Register.Adjacency))
		return g.Epsilon, err
	}
	for _, r := range view.Runs {
		record, private := stored.Of[r.Admit.Version]
		if !private || r.Closed && !Charged(r) {
			continue
		}
		if family, _ := domain.SplitCohort(r.Admit.Domain); family != p.Domain {
			if tags.Share(record.Tags, tags.Images(person.Sorted())) {
				p.note("some of the images belong to data domain %s: give the command for that one too", family)
			}
			continue
		}
		k := p.unitsIn(r, record, person, q)
		if k == 0 {
			continue
		}
		runs, units = append(runs, r), append(units, k)
		own := PersonRun{Run: r.Admit.Run.String(), Cohort: r.Admit.Domain, Unfinished: !r.Ended(), Units: k}
		if own.EpsilonSpent, err = epsilon([]ledger.RunView{r}, []int{k}); err != nil {
			return err
		}
		p.Runs = append(p.Runs, own)
	}
	if runs == nil {
		return nil
	}
	cohort, _ := view.Domain(runs[0].Admit.Domain)
	spending, err := domain.Spend(view, cohort)
	if err != nil {
		return err
	}
	if !spending.Overdrawn && !slices.ContainsFunc(p.Runs, func(r PersonRun) bool { return r.Units > 1 || r.Cohort != p.Runs[0].Cohort }) {
		p.Budget = new(cohort.Budget.Epsilon())
	}
	p.EpsilonSpent, err = epsilon(runs, units)
	return err
}

// unitsIn returns how many of a run's units are the person's.
func (p *Person) unitsIn(r ledger.RunView, record tags.Record, person tags.People, q Query) int {
	units, images := person.In(record)
	switch {
	case record.Units != nil:
		return units
	case r.Admit.Unit != ledger.UnitGroup:
		return images
	case len(q.IDs) == 0 && images > 0, len(q.Images) == 0 && units == 0 && len(tags.Images(record.Tags)) == len(record.Tags):
		p.note("run %s is of an earlier release, which kept too little to tell ids from images: give both", r.Admit.Run)
	}
	if units+images > 0 && !r.Ended() {
		p.note("run %s is of an earlier release: keep the person's files until it has finished", r.Admit.Run)
	}
	return max(units, min(1, images))
}

// Text is the answer for people.
func (p *Person) Text() string {
	var t terminal.Table
	if len(p.Runs) == 0 {
		t.Row("read by", "no run of data domain %s; check the spelling of an id, and that images are the very files, not converted ones", p.Domain)
	}
	for _, r := range p.Runs {
		text := fmt.Sprintf("run %s of %s: ε %s", r.Run, r.Cohort, privacy.Up(r.EpsilonSpent))
		if r.Units > 1 {
			text += fmt.Sprintf(", for %d units together", r.Units)
		}
		if r.Unfinished {
			text += " so far; it is unfinished"
		}
		t.Row("read by", "%s", text)
	}
	switch {
	case p.Budget != nil:
		t.Row("in all", "ε %s at δ %g is spent; the budget promises at most ε %g", privacy.Up(p.EpsilonSpent), p.Delta, *p.Budget)
	case len(p.Runs) > 0:
		t.Row("in all", "ε %s at δ %g is spent; the budget is for one unit, and promises this person nothing", privacy.Up(p.EpsilonSpent), p.Delta)
	}
	if p.Withdrawn {
		t.Row("withdrawn", "no further step of any run reads this person; what runs have released stays as it is")
	}
	for _, note := range p.Notes {
		t.Row("note", "%s", note)
	}
	return terminal.Harmless(t.String())
}

// Withdraw calls record with a fresh id and the person's ascending tags, unless all are withdrawn already.
func (p *Person) Withdraw(record func(id [16]byte, person []tags.Tag) error) error {
	if p.several {
		return terminal.Usage(errors.New("these images are of several units, and nothing was withdrawn: " +
			"withdraw one unit at a time or, if all are one person, name each with --id"))
	}
	if len(p.tags) == 0 {
		return nil
	}
	var id [16]byte
	rand.Read(id[:])
	err := record(id, p.tags)
	p.Withdrawn = err == nil
	return err
}

// Withdraw records a withdrawal in the ledger's state folder of one machine.
func Withdraw(ctx context.Context, dir string, id [16]byte, name string, person []tags.Tag) error {
	_, err := changeDomain(dir, name, func(store *coordinator.Store) error { return store.Withdraw(ctx, id, name, person) })
	return err
}
