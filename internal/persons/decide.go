package persons

import (
	"slices"

	"github.com/dploda/dploda/internal/data/tags"
)

// Verdict says whether a run may take place, and who the units of its folder are.
type Verdict struct {
	// Refusal is nil if the run may read those of its units that have not withdrawn.
	Refusal *Refusal
	Units   []Standing // one for each unit of the folder
	// Missing has, for each cohort of the run's data domain, what the folder lacks of those who have not withdrawn.
	Missing map[int]Missing
	// Changed says, of a run that the register has already, that its other units are not whole, or not alone.
	Changed bool
}

// Standing is what the register knows of a unit.
type Standing struct {
	Withdrawn bool // so the run must leave it out
	Cohort    int  // that has read the person; 0 for somebody new
	Renamed   bool // the person had another id
}

// Missing counts what a folder lacks.
type Missing struct {
	Persons int // who had an id
	Images  int
}

// Decide says who pays for a run, whose record has every unit of its folder. If the verdict refuses nothing, the second
// result is the register with that run, which then reads nobody who has withdrawn. Otherwise it is the same register.
//
// A run that the register has already was decided on when it was admitted. It only loses those who have withdrawn since.
func Decide(r Register, run Run) (Verdict, Register) {
	t := newTable(r)
	n := slices.IndexFunc(r.Runs, func(other Run) bool { return other.ID == run.ID })
	if n >= 0 && r.Runs[n].Record.Units != nil && !r.Runs[n].Void {
		return t.resume(n, run.Record.Units), r
	}
	j := judge{table: t, folder: t.identify(run.Domain, run.Record.Units), run: run}
	v := Verdict{Units: make([]Standing, len(run.Record.Units))}
	for _, c := range j.claims {
		j.place(c, v.Units)
	}
	if n >= 0 { // its record does not tell which units it began with
		v.Changed = true
		v.Refusal = j.refusal()
		return v, r
	}
	j.checkGrouping()
	for _, c := range j.claims {
		if j.reads(c) && !v.Units[c.units[0]].Withdrawn {
			j.checkBudget(c)
		}
	}
	v.Missing = j.missing()
	v.Refusal = j.refusal()
	if v.Refusal != nil {
		return v, r
	}
	run.Record = tags.NewRecord(t.toKeep(run.Record.Units, v.Units), run.Record.Settings)
	r.Runs = append(slices.Clip(r.Runs), run)
	return v, r
}

// toKeep returns units as a record has them: without the withdrawn among those that are read, and with no likeness but
// the one by which an image was recognised.
func (t *table) toKeep(units []tags.Unit, standings []Standing) []tags.Unit {
	kept := slices.Clone(units)
	for n := range kept {
		kept[n].Unread = kept[n].Unread || standings[n].Withdrawn
		kept[n].Images = slices.Clone(kept[n].Images)
		for at, i := range kept[n].Images {
			kept[n].Images[at].Likenesses = nil
			if known := t.knownAs(i); known != i.Stored {
				kept[n].Images[at].Likenesses = []tags.Tag{known}
			}
		}
	}
	return kept
}

// judge holds the folder of a run against the invariant.
type judge struct {
	table *table
	*folder
	run Run
	objections
}

// place sets the standings of a claim's units, and objects if it cannot tell whether they have withdrawn.
func (j *judge) place(c *claim, standings []Standing) {
	var s Standing
	s.Withdrawn = slices.ContainsFunc(c.persons, isWithdrawn)
	if s.Withdrawn && slices.ContainsFunc(c.persons, func(p *person) bool { return !p.withdrawn && !p.fragment }) {
		s.Withdrawn = false
		j.raise(Refusal{Reason: WithdrawnImage}, j.table.withdrawnAmong(c.images, c.images)...)
	}
	if theirs := j.table.withdrawnAmong(c.images, nil); theirs != nil && !s.Withdrawn && j.reads(c) {
		j.raise(Refusal{Reason: WithdrawnImage}, theirs...)
	}
	for _, tag := range c.images {
		holders := j.holders[tag]
		isNew := j.table.images[tag].had == nil
		if s.Withdrawn && isNew && len(holders) < cardHolders && slices.ContainsFunc(holders, j.stays) {
			j.raise(Refusal{Reason: WithdrawnImage}, tag)
		}
	}
	for _, p := range c.persons {
		if p.domain == j.run.Domain {
			s.Cohort = max(s.Cohort, p.cohort)
		}
	}
	for _, unit := range c.units {
		standings[unit] = s
		standings[unit].Renamed = j.renamed(c, j.units[unit].Name)
	}
}

// stays reports whether the run reads a claim of somebody who has not withdrawn.
func (j *judge) stays(c *claim) bool {
	return j.reads(c) && !slices.ContainsFunc(c.persons, isWithdrawn)
}

// withdrawnAmong returns those of some images that are a withdrawn person's or, if there are none, the fallback.
func (t *table) withdrawnAmong(images, fallback []tags.Tag) []tags.Tag {
	var theirs []tags.Tag
	for _, tag := range images {
		if t.images[tag].withdrawn() {
			theirs = append(theirs, tag)
		}
	}
	if theirs == nil {
		return fallback
	}
	return theirs
}

// renamed reports whether a claim's persons had ids, and this is not the last of theirs.
func (j *judge) renamed(c *claim, name tags.Tag) bool {
	if name == (tags.Tag{}) || slices.Contains(c.persons, j.table.ids[key{j.run.Domain, name}].latest()) {
		return false
	}
	return slices.ContainsFunc(c.persons, func(p *person) bool {
		return len(p.ids) > 0 || p.fragment && len(p.reads) > 0 && len(j.table.runs[p.reads[0].run].Record.Names()) > 0
	})
}

// checkGrouping objects unless each claim is surely one person, and each person one claim. That includes the units which
// the run leaves out, since the rest of a person who was split would pass for somebody new.
func (j *judge) checkGrouping() {
	for _, c := range j.claims {
		if c.doubt != 0 {
			j.raise(Refusal{Reason: c.doubt}, j.storedOf(c)...)
		}
		if j.merges(c) || slices.ContainsFunc(c.persons, j.isSplit) {
			j.raise(Refusal{Reason: Regrouped}, c.images...)
		}
		for _, tag := range c.images {
			// Several units have the image, and none of them is its owner, who may be divided among them.
			owner := j.table.images[tag].owner()
			if owner != nil && j.counts(owner) && !owner.fragment && len(j.present[owner]) == 0 {
				j.raise(Refusal{Reason: Regrouped}, tag)
			}
		}
	}
	for _, earlier := range j.table.runs {
		if !earlier.vague() || earlier.Void || earlier.Domain != j.run.Domain {
			continue
		}
		if moved := j.regroupedSinceVague(earlier.Record); moved != nil {
			j.raise(Refusal{Reason: Regrouped}, moved...)
		}
	}
}

func (j *judge) storedOf(c *claim) []tags.Tag {
	var all []tags.Tag
	for _, unit := range c.units {
		for _, i := range j.units[unit].Images {
			all = append(all, i.Stored)
		}
	}
	return all
}

// counts reports whether a person has spent from the run's data domain, and may spend more.
func (j *judge) counts(p *person) bool {
	return p.cohort != 0 && p.domain == j.run.Domain && !p.withdrawn
}

func (j *judge) isSplit(p *person) bool {
	return j.counts(p) && (p.divided || len(j.present[p]) > 1)
}

// merges reports whether a claim joins persons whom one run has read apart.
func (j *judge) merges(c *claim) bool {
	read := map[int]bool{}
	for _, p := range c.persons {
		if p.fragment || !j.counts(p) {
			continue
		}
		for _, r := range p.reads {
			if read[r.run] {
				return true
			}
			read[r.run] = true
		}
	}
	return false
}

// checkBudget objects if the run would charge a claim to a second budget, or in a second direction.
func (j *judge) checkBudget(c *claim) {
	for _, p := range c.persons {
		switch {
		case p.cohort == 0:
		case p.domain != j.run.Domain:
			j.raise(Refusal{Reason: OtherDomain, Domain: p.domain}, c.images...)
		case p.cohort != j.run.Cohort:
			j.raise(Refusal{Reason: OtherCohort, Domain: p.domain, Cohort: p.cohort}, j.storedOf(c)...)
		case j.redirects(c, p):
			j.raise(Refusal{Reason: Redirected}, j.storedOf(c)...)
		}
	}
	for _, tag := range c.images {
		switch first := j.table.images[tag].readBy; {
		case first == nil:
		case first.Domain != j.run.Domain:
			j.raise(Refusal{Reason: OtherDomain, Domain: first.Domain}, tag)
		case first.Cohort != j.run.Cohort && !first.Void:
			j.raise(Refusal{Reason: SharedImage, Domain: first.Domain, Cohort: first.Cohort}, tag)
		}
	}
	if len(c.images) > 0 {
		return
	}
	for _, tag := range j.storedOf(c) { // a flat unit has nothing else by which it could be told
		cohorts := j.table.flats[key{j.run.Domain, tag}]
		if first := j.table.images[tag].readBy; first != nil && first.Domain == j.run.Domain && !first.Void {
			cohorts = []int{first.Cohort} // a stored record may not tell which images are flat
		}
		for _, cohort := range cohorts {
			if cohort != j.run.Cohort {
				j.raise(Refusal{Reason: OtherCohort, Domain: j.run.Domain, Cohort: cohort}, tag)
			}
		}
	}
}

// redirects reports whether a person could add to one run's training set, and take from another's:
// docs/mechanism.md, "Adding to one run, removing from another".
func (j *judge) redirects(c *claim, p *person) bool {
	if j.run.Unmarked {
		return false
	}
	conflicting := slices.ContainsFunc(c.units, func(unit int) bool { return j.units[unit].Conflicting })
	return slices.ContainsFunc(p.reads, func(r reading) bool {
		earlier := j.table.runs[r.run]
		return earlier.Record.Units != nil && (earlier.Directed || j.run.Directed) && r.conflicting != conflicting
	})
}

// missing returns Verdict.Missing.
func (j *judge) missing() map[int]Missing {
	flat := map[tags.Tag]bool{} // a stored record may not tell which images are
	for _, u := range j.units {
		for _, i := range u.Images {
			if i.Flat {
				flat[i.Stored] = true
			}
		}
	}
	all := map[int]Missing{}
	for _, p := range j.table.persons {
		if p.into != nil || !j.counts(p) {
			continue
		}
		m := all[p.cohort]
		if len(p.ids) > 0 && len(j.present[p]) == 0 {
			m.Persons++
		}
		for _, tag := range p.images {
			if len(j.holders[tag]) == 0 && !flat[tag] && j.table.images[tag].owner() == p {
				m.Images++
			}
		}
		all[p.cohort] = m
	}
	return all
}

// resume returns the verdict on the units that an admitted run is about to read. Its own record says who they are, so
// that nothing which later runs have seen can stop it.
func (t *table) resume(n int, units []tags.Unit) Verdict {
	type sign struct{ content, name tags.Tag }
	signOf := func(u tags.Unit) sign {
		s := sign{content: contentOf(u, storedTag)}
		if u.Flat() {
			s.name = u.Name
		}
		return s
	}
	owed := map[sign]int{}
	gone := map[sign]bool{}
	theirs := map[tags.Tag]bool{}
	for unit, u := range t.runs[n].Record.Units {
		if p := t.units[n][unit]; p != nil && p.current().withdrawn {
			gone[signOf(u)] = true
			for _, i := range u.Images {
				theirs[i.Stored] = true
			}
		} else if !u.Unread {
			owed[signOf(u)]++
		}
	}
	v := Verdict{Units: make([]Standing, len(units))}
	var found objections
	for unit, u := range units {
		if u.Unread {
			continue
		}
		s := signOf(u)
		isRest := !slices.ContainsFunc(u.Images, func(i tags.Image) bool { return !i.PassedOver && !theirs[i.Stored] })
		if gone[s] || owed[s] == 0 && isRest { // a withdrawn person's files may be erased in part
			v.Units[unit].Withdrawn = true
			continue
		}
		owed[s]--
		for _, i := range u.Images {
			if !i.PassedOver && t.images[i.Stored].withdrawn() {
				found.raise(Refusal{Reason: WithdrawnImage}, i.Stored)
			}
		}
	}
	for _, count := range owed {
		v.Changed = v.Changed || count != 0
	}
	v.Refusal = found.refusal()
	return v
}
