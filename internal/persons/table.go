package persons

import (
	"slices"

	"github.com/dploda/dploda/internal/data/tags"
)

// person is one row of a table.
type person struct {
	domain string
	cohort int       // 0 if no run has read the person
	reads  []reading // at most one for each run
	images []tags.Tag
	wholes []tags.Tag // see claim.whole
	ids    []key
	// size is the number of images in the person's latest unit.
	size      int
	withdrawn bool
	// fragment says that the row is only a part of somebody, such as an id without its images.
	fragment bool
	// divided says that a run has read the person as several units, which a stored ledger may have allowed.
	divided bool
	into    *person // the row that this one has become part of
}

// reading says that a run has read a person.
type reading struct {
	run   int // an index of Register.Runs
	units int
	// once says that the units are exact copies, of which the run has read at most one.
	once        bool
	conflicting bool
}

// current returns the row that stands for the person now.
func (p *person) current() *person {
	for p.into != nil {
		p = p.into
	}
	return p
}

// read adds a reading. A run that has read the person already has then read several units, unless the rows are
// fragments of one.
func (p *person) read(r reading, fragment bool) {
	at := slices.IndexFunc(p.reads, func(own reading) bool { return own.run == r.run })
	switch {
	case at < 0:
		p.reads = append(p.reads, r)
	case !fragment:
		p.reads[at].units += r.units
		p.reads[at].once = false
		p.divided = true
	}
}

// absorb makes another row part of this one.
func (p *person) absorb(other *person) {
	for _, r := range other.reads {
		p.read(r, p.fragment || other.fragment)
	}
	if p.cohort == 0 {
		p.domain = other.domain
		p.cohort = other.cohort
	}
	p.images = append(p.images, other.images...)
	p.wholes = append(p.wholes, other.wholes...)
	p.ids = append(p.ids, other.ids...)
	p.withdrawn = p.withdrawn || other.withdrawn
	p.divided = p.divided || other.divided
	p.fragment = p.fragment && other.fragment
	other.into = p
}

// rows is a short list of different persons.
type rows []*person

// with returns the list with some more persons.
func (r rows) with(more ...*person) rows {
	for _, p := range more {
		if p != nil && !slices.Contains(r, p.current()) {
			r = append(r, p.current())
		}
	}
	return r
}

// key is a tag that means something only within one data domain, such as that of an id.
type key struct {
	domain string
	tag    tags.Tag
}

// A holding says that a run has given an id, or a path, to a person.
type holding struct {
	person *person
	run    int
}

// A lineage lists the holdings of one id or path, oldest first.
type lineage []holding

// holders returns everybody who has held it.
func (l lineage) holders() rows {
	var all rows
	for _, h := range l {
		all = all.with(h.person)
	}
	return all
}

// latest returns the last holder, or nil.
func (l lineage) latest() *person {
	if len(l) == 0 {
		return nil
	}
	return l[len(l)-1].person.current()
}

// cardHolders is the number of persons from which an image that they all have counts as nobody's, like a scanner's test
// card. An image of two persons is more likely one of theirs that was misfiled.
const cardHolders = 3

// image is what a table knows of an image that is not flat.
type image struct {
	had rows // at most cardHolders of those who have had it
	// readBy is the first run that has read a unit with it, or else a void one that would have; nil without either.
	readBy *Run
}

func (i image) holders() rows { return rows(nil).with(i.had...) }

// owner returns the one person who has had the image, or nil.
func (i image) owner() *person {
	if holders := i.holders(); len(holders) == 1 {
		return holders[0]
	}
	return nil
}

// withdrawn reports whether the image is, or may well be, that of somebody who has withdrawn.
func (i image) withdrawn() bool {
	holders := i.holders()
	return len(holders) < cardHolders && slices.ContainsFunc(holders, isWithdrawn)
}

func isWithdrawn(p *person) bool { return p.withdrawn }

// table is a Register as rows of persons, with their indices.
type table struct {
	runs    []Run
	persons []*person
	images  map[tags.Tag]image
	wholes  map[tags.Tag]*person // by claim.whole
	ids     map[key]lineage
	domains []string // that have ids
	// flats has the cohorts that have read each flat image.
	flats map[key][]int
	// renumbered has, for each data domain, the last run whose folder passed ids from one person to another.
	renumbered map[string]int
	// units has, for each run, the person of each unit in its record; nil for a unit that tells of nobody.
	units [][]*person
}

// newTable replays a register.
func newTable(r Register) *table {
	t := &table{
		runs:       r.Runs,
		images:     map[tags.Tag]image{},
		wholes:     map[tags.Tag]*person{},
		ids:        map[key]lineage{},
		flats:      map[key][]int{},
		renumbered: map[string]int{},
		units:      make([][]*person, len(r.Runs)),
	}
	due := map[int][]tags.Withdrawal{}
	for _, w := range r.Withdrawals {
		after := min(dateOf(w, r.Runs), len(r.Runs))
		due[after] = append(due[after], w)
	}
	for n := range len(r.Runs) + 1 {
		for _, w := range due[n] {
			t.withdraw(w, n)
		}
		if n < len(r.Runs) {
			t.enter(n)
		}
	}
	for n := range r.Unadmitted {
		t.reserve(&r.Unadmitted[n])
	}
	return t
}

func (t *table) add(p *person) *person {
	t.persons = append(t.persons, p)
	return p
}

// give notes that a person has an image. Somebody who has withdrawn gains none that is another's.
func (t *table) give(p *person, tag tags.Tag) {
	known := t.images[tag]
	holders := known.holders()
	if slices.Contains(holders, p) || p.withdrawn && holders != nil {
		return
	}
	if len(holders) < cardHolders {
		known.had = append(holders, p)
		t.images[tag] = known
	} else if slices.Contains(p.images, tag) {
		return
	}
	p.images = append(p.images, tag)
}

// name notes that a person has an id, as of a run.
func (t *table) name(p *person, id key, run int) {
	if !slices.Contains(p.ids, id) {
		p.ids = append(p.ids, id)
	}
	t.ids[id] = append(t.ids[id], holding{p, run})
	if !slices.Contains(t.domains, id.domain) {
		t.domains = append(t.domains, id.domain)
	}
}

// charge notes that a run reads an image.
func (t *table) charge(run *Run, tag tags.Tag) {
	known := t.images[tag]
	if known.readBy == nil || known.readBy.Void && !run.Void {
		known.readBy = run
		t.images[tag] = known
	}
}

// reserve enters a run that has read nobody. Its images are private all the same, and stay with its data domain.
func (t *table) reserve(run *Run) {
	for _, u := range unitsOf(run.Record) {
		for _, i := range u.Images {
			if !u.Unread && !i.Flat {
				t.charge(run, i.Stored)
			}
		}
	}
}

// enter adds a run. It refuses nothing, since the run has taken place.
func (t *table) enter(n int) {
	run := &t.runs[n]
	switch {
	case run.Void:
		t.reserve(run)
		return
	case run.vague():
		t.enterVague(n)
		return
	}
	f := t.identify(run.Domain, unitsOf(run.Record))
	if f.renumbered {
		t.renumbered[run.Domain] = n
	}
	t.units[n] = make([]*person, len(f.units))
	isForeign := func(p *person) bool { return p.domain != run.Domain && !p.withdrawn }
	var last []*claim // of those who have withdrawn; see give
	for _, c := range f.claims {
		if slices.ContainsFunc(c.persons, isForeign) && !f.reads(c) {
			continue
		}
		p := t.personOf(c, f)
		for _, unit := range c.units {
			t.units[n][unit] = p
			t.chargeUnit(run, f.units[unit])
		}
		switch {
		case p == nil:
		case p.withdrawn:
			last = append(last, c)
		default:
			t.enterClaim(p, c, f, n)
		}
	}
	for _, c := range last {
		t.enterClaim(t.units[n][c.units[0]].current(), c, f, n)
	}
}

// personOf returns the one row of a claim, which it adds if need be. It returns nil for units that tell of nobody, and
// for new ones that the run leaves out, since these may yet be grouped in any way.
func (t *table) personOf(c *claim, f *folder) *person {
	found := rows(nil).with(c.persons...)
	if len(found) == 0 {
		if len(c.images)+len(c.ids) == 0 || !f.reads(c) {
			return nil
		}
		return t.add(&person{})
	}
	weight := func(p *person) int {
		if p.fragment { // of which a unit may have thousands
			return 0
		}
		return 1 + t.kept(c, p)
	}
	p := slices.MaxFunc(found, func(a, b *person) int { return weight(a) - weight(b) })
	for _, other := range found {
		// Decide does not check how those who have withdrawn are grouped, so their unit proves nothing.
		if other != p && (f.reads(c) || other.fragment || p.fragment || !p.withdrawn) {
			p.absorb(other)
		}
	}
	return p
}

func (t *table) chargeUnit(run *Run, u tags.Unit) {
	if u.Unread {
		return
	}
	for _, i := range u.Images {
		flat := key{run.Domain, i.Stored}
		switch {
		case !i.Flat:
			t.charge(run, i.Stored)
		case !slices.Contains(t.flats[flat], run.Cohort):
			t.flats[flat] = append(t.flats[flat], run.Cohort)
		}
	}
}

// enterClaim gives a person the images and ids of a claim, and the reading by a run.
func (t *table) enterClaim(p *person, c *claim, f *folder, n int) {
	run := t.runs[n]
	p.fragment = false
	p.size = len(c.images)
	for _, tag := range c.images {
		t.give(p, tag)
	}
	for _, id := range c.ids {
		t.name(p, id, n)
	}
	if c.whole != (tags.Tag{}) && t.wholes[c.whole] == nil {
		t.wholes[c.whole] = p
		p.wholes = append(p.wholes, c.whole)
	}
	r := reading{run: n, once: true}
	for _, unit := range c.units {
		u := f.units[unit]
		for _, i := range u.Images {
			if !i.Flat {
				t.give(p, i.Stored) // which differs from the claim's tag if the image was saved anew
			}
		}
		if !u.Unread {
			r.units++
			r.once = r.once && u.CountsOnce && contentOf(u, storedTag) == contentOf(f.units[c.units[0]], storedTag)
			r.conflicting = r.conflicting || u.Conflicting
		}
	}
	if r.units == 0 {
		return
	}
	p.read(r, false)
	if p.cohort == 0 {
		p.domain = run.Domain
		p.cohort = run.Cohort
	}
}

// withdraw marks the persons of a withdrawal that was made before a run. What no row has becomes a fragment.
func (t *table) withdraw(w tags.Withdrawal, run int) {
	images := tags.Images(w.Tags)
	names := w.Tags[len(images):]
	var found []*person
	var unknown []tags.Tag
	for _, tag := range images {
		switch {
		case t.wholes[tag] != nil:
			found = append(found, t.wholes[tag].current())
		case t.images[tag].owner() != nil:
			found = append(found, t.images[tag].owner())
		case t.images[tag].had == nil:
			unknown = append(unknown, tag)
		}
	}
	for _, p := range found {
		p.withdrawn = true
	}
	var free []key
	for _, name := range names {
		id := key{w.Domain, name}
		switch holder := t.ids[id].latest(); {
		case holder == nil:
			free = append(free, id)
		case holder.withdrawn || holder.fragment || len(holder.images) == 0 || len(images) == 0:
			holder.withdrawn = true
		default: // the images are somebody else's, who had the id in a run that is void by now
			free = append(free, id)
		}
	}
	if len(unknown)+len(free) == 0 {
		return
	}
	rest := t.add(&person{domain: w.Domain, withdrawn: true, fragment: true})
	for _, tag := range unknown {
		t.give(rest, tag)
	}
	for _, id := range free {
		t.name(rest, id, run)
	}
}
