package persons

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

// Query names one person of a data domain.
type Query struct {
	Domain  string
	Grouped bool // the domain's units have ids
	IDs     []tags.Tag
	// Images are those at hand. Those with one Set lie in one folder.
	Images []tags.Image
	// Erased has, for each image that is not at hand, the paths that it may have had, the likeliest first.
	Erased [][]tags.Tag
	// AsIn is the run whose ids and paths are meant. It may be zero unless one of them has been passed on.
	AsIn ledger.RunID
	// AsElsewhere says the same of other data domains, with at most one run of each. Only SamePerson consults it.
	AsElsewhere []ledger.RunID
}

// Found is what a register knows of a person.
type Found struct {
	Reads []Reading // in the order of the runs' admission
	// Units counts those that the query matches. Only the owner knows whether several are one person.
	Units int
	// Namesakes are the other data domains that know somebody by one of the query's ids.
	Namesakes []string
	// AlsoIn are the other data domains in which a withdrawal takes such a person out.
	AlsoIn []string
	// Undecided are the other data domains in which a withdrawal leaves somebody who has a later id of the person.
	Undecided []string
	// Withdrawn says that all that the query names has withdrawn.
	Withdrawn bool
	// UnknownIDs and UnknownErased are the indices of those in the query that match nobody.
	UnknownIDs, UnknownErased []int
	// UnknownImages counts those in the query that no run has seen.
	UnknownImages int
	// Misfiled and Cards count the person's images that one other person has too, and that several have.
	Misfiled, Cards int
	// Vague says that a stored record does not tell which images belong to the person's id, or the reverse.
	Vague bool
}

// Reading says that a run has read a person, or was admitted to.
type Reading struct {
	Run   ledger.RunID
	Units int
}

// PassedOn is the error of an id or path that has been that of several persons.
type PassedOn struct {
	Domain string
	Runs   []ledger.RunID // that have given it to somebody
}

func (e *PassedOn) Error() string {
	return fmt.Sprintf("in data domain %q, that id or path has belonged to different persons in different runs", e.Domain)
}

// Find says which runs have read a person. Its error is a *PassedOn.
func Find(r Register, q Query) (Found, error) {
	s, err := newTable(r).search(q)
	if err != nil {
		return Found{}, err
	}
	return s.Found, nil
}

// search is a query, held against a table.
type search struct {
	Found
	table   *table
	query   Query
	persons []*person
	has     map[*person]bool
	named   map[*person]bool // by the query's ids
	// unseen are the query's images that no row has, and places counts their folders.
	unseen []tags.Tag
	places int
}

func (s *search) take(some ...*person) {
	for _, p := range some {
		if p != nil && !s.has[p] {
			s.has[p] = true
			s.persons = append(s.persons, p)
		}
	}
}

func (t *table) search(q Query) (*search, error) {
	s := &search{table: t, query: q, has: map[*person]bool{}, named: map[*person]bool{}}
	s.takeImages()
	for n, name := range q.IDs {
		p, err := s.holder(q.Domain, t.ids[key{q.Domain, name}])
		if err != nil {
			return nil, err
		}
		if p == nil {
			s.UnknownIDs = append(s.UnknownIDs, n)
		}
		s.take(p)
		s.named[p] = true
		for _, other := range t.namesakes(key{q.Domain, name}, func(p *person) bool { return len(p.reads) > 0 }) {
			s.Namesakes = withName(s.Namesakes, other.domain)
		}
	}
	if err := s.takeErased(); err != nil {
		return nil, err
	}
	s.sumUp()
	return s, nil
}

// takeImages takes the owners of the query's images. An image that two persons have counts only if nothing else is given.
func (s *search) takeImages() {
	var shared rows
	folders := map[int]bool{}
	for _, i := range s.query.Images {
		known := s.table.images[s.table.knownAs(i)]
		switch holders := known.holders(); len(holders) {
		case 0:
			s.unseen = append(s.unseen, i.Stored)
			folders[i.Set] = true
		case 1:
			s.take(holders[0])
		case cardHolders:
		default:
			shared = shared.with(holders...)
		}
	}
	s.UnknownImages = len(s.unseen)
	s.places = len(folders)
	if len(s.persons) > 0 || len(s.query.IDs) > 0 {
		return
	}
	if p := s.table.wholes[contentOf(tags.Unit{Images: s.query.Images}, s.table.knownAs)]; p != nil {
		s.take(p.current())
	} else if len(s.unseen) == 0 {
		s.take(shared...)
	}
}

func withName(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// meant returns the run whose ids and paths the query means in a data domain, or zero.
func (s *search) meant(domain string) ledger.RunID {
	if domain == s.query.Domain {
		return s.query.AsIn
	}
	for _, run := range s.table.runs {
		if run.Domain == domain && slices.Contains(s.query.AsElsewhere, run.ID) {
			return run.ID
		}
	}
	return ledger.RunID{}
}

// holder returns the person whom an id or a path of a data domain means, or nil.
func (s *search) holder(domain string, held lineage) (*person, error) {
	runs := s.table.runs
	if meant := s.meant(domain); meant != (ledger.RunID{}) {
		held = slices.DeleteFunc(slices.Clone(held), func(h holding) bool { return h.run >= len(runs) || runs[h.run].ID != meant })
	}
	holders := held.holders()
	if len(holders) <= 1 {
		return held.latest(), nil
	}
	if at := slices.IndexFunc(holders, func(p *person) bool { return s.has[p] }); at >= 0 {
		return holders[at], nil
	}
	return nil, s.passedOn(domain, held)
}

func (s *search) passedOn(domain string, held lineage) *PassedOn {
	runs := s.table.runs
	err := &PassedOn{Domain: domain}
	for _, h := range held {
		if h.run < len(runs) && runs[h.run].Domain == domain && !slices.Contains(err.Runs, runs[h.run].ID) {
			err.Runs = append(err.Runs, runs[h.run].ID)
		}
	}
	return err
}

// takeErased takes the persons whose images had the query's paths.
func (s *search) takeErased() error {
	if len(s.query.Erased) == 0 {
		return nil
	}
	paths := map[tags.Tag]lineage{}
	for _, tag := range slices.Concat(s.query.Erased...) {
		paths[tag] = nil
	}
	for n, run := range s.table.runs {
		if run.Domain != s.query.Domain || run.Void {
			continue
		}
		for unit, u := range run.Record.Units {
			for _, i := range u.Images {
				if held, sought := paths[i.Path]; sought && s.table.units[n][unit] != nil {
					paths[i.Path] = append(held, holding{s.table.units[n][unit], n})
				}
			}
		}
	}
	for n, candidates := range s.query.Erased {
		var held lineage
		if at := slices.IndexFunc(candidates, func(tag tags.Tag) bool { return paths[tag] != nil }); at >= 0 {
			held = paths[candidates[at]]
		}
		p, err := s.holder(s.query.Domain, held)
		if err != nil {
			return err
		}
		if p == nil {
			s.UnknownErased = append(s.UnknownErased, n)
		}
		s.take(p)
	}
	return nil
}

// sumUp fills in what follows from the persons.
func (s *search) sumUp() {
	units, fragments := map[int]int{}, map[int]int{} // by run; of fragments only the ids count
	for _, p := range s.persons {
		if !p.fragment || len(p.ids) > 0 || !s.query.Grouped {
			s.Units++
		}
		for _, r := range p.reads {
			switch {
			case p.fragment:
				fragments[r.run] += min(1, len(p.ids))
			case r.once && len(s.persons) == 1:
				units[r.run]++
			default:
				units[r.run] += r.units
			}
		}
		for _, tag := range p.images {
			holders := s.table.images[tag].holders()
			if len(holders) == cardHolders {
				s.Cards++
			} else if slices.ContainsFunc(holders, func(other *person) bool { return !s.has[other] && !other.withdrawn }) {
				s.Misfiled++
			}
		}
	}
	for run, ids := range fragments {
		units[run] = max(1, units[run]+ids)
	}
	s.Vague = len(fragments) > 0
	for _, run := range slices.Sorted(maps.Keys(units)) {
		s.Reads = append(s.Reads, Reading{s.table.runs[run].ID, units[run]})
	}
	s.Withdrawn = len(s.persons) > 0 && !slices.ContainsFunc(s.persons, func(p *person) bool { return !p.withdrawn })
}

// Consent is what the owner has confirmed of a withdrawal.
type Consent struct {
	Units     int  // that it concerns
	Unread    bool // no run has read the person, at least under some of the ids
	Namesakes Namesakes
}

// Namesakes says who the persons are whom other data domains know by the same id.
type Namesakes int

// The zero value is that the owner has not said.
const (
	SamePerson Namesakes = iota + 1
	OtherPersons
)

// Doubt is why a withdrawal could miss its person, or hit others.
type Doubt int

// The doubts.
const (
	Nobody      Doubt = iota + 1 // an id or a path, or every image, is unknown
	NoID                         // the person is new and has no id, and so could return with other images
	Many                         // it concerns more units than one person usually is
	HasNamesake                  // another data domain knows somebody by that id
)

// Doubtful is the error of a withdrawal that needs more Consent, or another Query.
type Doubtful struct {
	Doubt  Doubt
	Units  int    // for Many
	Domain string // for HasNamesake
}

func (e *Doubtful) Error() string {
	switch e.Doubt {
	case Nobody:
		return "no run has read anybody by that id, path or image"
	case NoID:
		return "no run has read these images, so nothing tells under which id the person could return"
	case Many:
		return fmt.Sprintf("that would withdraw several units, %d in all", e.Units)
	}
	return fmt.Sprintf("data domain %q has somebody with the same id and other images", e.Domain)
}

// fewUnits is the most that are withdrawn without a confirmation.
const fewUnits = 10

// Withdraw returns what must be added to the register so that no further step reads a person, and what Find says of the
// person until then. Its error is a *PassedOn or a *Doubtful.
func Withdraw(r Register, q Query, consent Consent) ([]tags.Withdrawal, Found, error) {
	s, err := newTable(r).search(q)
	if err != nil {
		return nil, Found{}, err
	}
	if err := s.checkTarget(consent); err != nil {
		return nil, s.Found, err
	}
	ids, err := s.idsToWithdraw(consent.Namesakes)
	if err != nil {
		return nil, s.Found, err
	}
	byDomain := map[string][]tags.Tag{q.Domain: slices.Clone(s.unseen)}
	for _, id := range ids {
		byDomain[id.domain] = append(byDomain[id.domain], id.tag)
	}
	for _, p := range s.persons {
		own := slices.DeleteFunc(slices.Clone(p.images), func(tag tags.Tag) bool { return s.table.images[tag].owner() != p })
		byDomain[q.Domain] = append(byDomain[q.Domain], slices.Concat(own, p.wholes)...)
	}
	var all []tags.Withdrawal
	for _, name := range slices.Sorted(maps.Keys(byDomain)) {
		all = append(all, tags.Withdrawal{Domain: name, Tags: slices.Compact(tags.Merge(byDomain[name])), After: len(r.Runs)})
	}
	return all, s.Found, nil
}

// checkTarget doubts a query that matches nobody, or many.
func (s *search) checkTarget(consent Consent) error {
	q := s.query
	unknownID := slices.ContainsFunc(s.UnknownIDs, func(n int) bool {
		return s.table.namesakes(key{q.Domain, q.IDs[n]}, isWithdrawn) == nil
	})
	unknownImages := len(s.persons) == 0 && len(q.IDs) == 0
	switch {
	case s.UnknownErased != nil, unknownImages && s.unseen == nil:
		return &Doubtful{Doubt: Nobody}
	case unknownImages && q.Grouped:
		return &Doubtful{Doubt: NoID}
	case (unknownID || unknownImages) && !consent.Unread:
		return &Doubtful{Doubt: Nobody}
	}
	units, unnamed := len(s.UnknownIDs), 0
	for _, p := range s.persons {
		if p.fragment && len(p.ids) == 0 && q.Grouped {
			continue
		}
		units++
		isNamesake := p.domain != q.Domain && slices.ContainsFunc(p.ids, func(id key) bool { return slices.Contains(q.IDs, id.tag) })
		if !s.named[p] && len(p.ids) > 0 && !isNamesake {
			unnamed++
		}
	}
	if q.Grouped {
		units += max(0, s.places-1) // the new images of one folder are the person's own
	} else {
		units += len(s.unseen)
	}
	strangers := unnamed > 1 || unnamed == 1 && len(q.IDs) > len(s.UnknownIDs)
	if (units > fewUnits || strangers) && consent.Units != units {
		return &Doubtful{Doubt: Many, Units: units}
	}
	return nil
}

// idsToWithdraw returns the ids that are still the person's, in any data domain.
func (s *search) idsToWithdraw(namesakes Namesakes) ([]key, error) {
	t := s.table
	var ids []key
	for _, n := range s.UnknownIDs {
		id := key{s.query.Domain, s.query.IDs[n]}
		if t.ids[id] != nil { // the run that the query names lacks it, and it is somebody else's
			return nil, &Doubtful{Doubt: Nobody}
		}
		ids = append(ids, id)
	}
	for _, p := range s.persons {
		ids = append(ids, t.currentIDs(p)...)
	}
	var same []key
	for _, id := range s.idsInQuestion(ids) {
		for _, other := range t.namesakes(id, s.isLeft) {
			if namesakes == 0 {
				return nil, &Doubtful{Doubt: HasNamesake, Domain: other.domain}
			}
			if namesakes == OtherPersons {
				continue
			}
			theirs, err := s.takeNamesake(other)
			if err != nil {
				return nil, err
			}
			same = append(same, theirs...)
		}
	}
	return append(ids, same...), nil
}

// isLeft reports whether somebody has not withdrawn, and is not about to.
func (s *search) isLeft(p *person) bool { return !p.withdrawn && !s.has[p] }

// idsInQuestion returns the ids that the owner's word on namesakes is about. These are the person's current ones, unless
// the query has an id that was passed on. The owner then speaks of that id, and may not even know the later one, which
// in another data domain may well be a stranger's.
func (s *search) idsInQuestion(current []key) []key {
	var asked []key
	for _, name := range s.query.IDs {
		asked = append(asked, key{s.query.Domain, name})
	}
	if !slices.ContainsFunc(asked, func(id key) bool { return !slices.Contains(current, id) }) {
		return current
	}
	for _, id := range current {
		if slices.Contains(asked, id) {
			continue
		}
		for _, other := range s.table.namesakes(id, s.isLeft) {
			s.Undecided = withName(s.Undecided, other.domain)
		}
	}
	return asked
}

// takeNamesake adds whom an id of another data domain means, and returns the ids to withdraw for that.
func (s *search) takeNamesake(id key) ([]key, error) {
	held := s.table.ids[id]
	p := held.latest()
	ids := []key{id}
	if len(held.holders()) > 1 {
		var err error
		p, err = s.holder(id.domain, held)
		if err != nil {
			return nil, err
		}
		if p == nil { // the run that the query names lacks the id
			return nil, s.passedOn(id.domain, held)
		}
		s.take(p) // by the images, since the id may be a stranger's by now
		ids = s.table.currentIDs(p)
	}
	if !p.withdrawn {
		s.AlsoIn = withName(s.AlsoIn, id.domain)
	}
	return ids, nil
}

// currentIDs returns those of a person's ids that have not been passed on.
func (t *table) currentIDs(p *person) []key {
	return slices.DeleteFunc(slices.Clone(p.ids), func(id key) bool { return t.ids[id].latest() != p })
}

// CountWithdrawn returns the number of units that have withdrawn from each data domain.
func CountWithdrawn(r Register) map[string]int {
	t := newTable(r)
	counts := map[string]int{}
	for _, p := range t.persons {
		switch {
		case p.into != nil || !p.withdrawn:
		case !p.fragment:
			counts[p.domain]++
		case len(p.ids) > 0:
			counts[p.domain] += len(p.ids)
		case !slices.Contains(t.domains, p.domain): // else they are images of somebody who is counted by the id
			counts[p.domain] += len(p.images)
		}
	}
	return counts
}
