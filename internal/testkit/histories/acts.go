package histories

import "slices"

// acts are what the owner does on the site.
var acts = []func(*history){
	func(h *history) { h.run(false) }, func(h *history) { h.run(false) }, (*history).crash, (*history).withdraw, (*history).withdraw,
	(*history).regroup, (*history).copyUnit, (*history).slip, (*history).otherDomain, (*history).restore,
}

// due returns the units that a run of a cohort must read.
func (h *history) due(cohort int) []*entry {
	return slices.DeleteFunc(slices.Clone(h.folder), func(e *entry) bool {
		return e.who.withdrawn || e.who.cohort != 0 && e.who.cohort != cohort
	})
}

// chooseCohort returns one that has at least two units to read, and adds persons if need be.
func (h *history) chooseCohort() int {
	cohort := 1 + h.rand.IntN(h.cohorts+1)
	for len(h.due(cohort)) < 2 {
		h.add()
	}
	return cohort
}

// run has a run read the folder, and returns the units that it reads.
func (h *history) run(crash bool) []*entry {
	cohort := h.chooseCohort()
	h.abide()
	h.note("run", cohort, h.units())
	id, read, err := h.site.Run(Run{"a", cohort, h.units(), h.slices, crash})
	if h.refused(err) {
		if !h.hazardous() {
			h.failf("an ordinary folder is refused: %w", err)
		}
		h.tidy()
		id, read, err = h.site.Run(Run{"a", cohort, h.units(), h.slices, crash})
		if err != nil {
			h.failf("the remedy leaves no way on: %w", err)
		}
	}
	h.admitted(id, cohort, read)
	if !crash {
		h.lookUp()
	}
	return h.due(cohort)
}

// admitted checks whom a run reads, and records it.
func (h *history) admitted(run string, cohort int, read []string) {
	due := h.due(cohort)
	for _, e := range h.folder {
		switch reads := slices.Contains(read, e.id); {
		case reads && slices.ContainsFunc(e.unit().Scans, func(scan int) bool { return h.ownerOf[scan].withdrawn }):
			h.failf("a withdrawn person is read again, in %s", e.id)
		case reads && !slices.Contains(due, e):
			h.failf("%s pays twice, in cohorts %d and %d", e.who.name, e.who.cohort, cohort)
		case !reads && slices.Contains(due, e):
			h.failf("%s is left out for no reason", e.who.name)
		}
	}
	for _, e := range due {
		e.who.cohort = cohort
		e.who.runs = append(e.who.runs, run)
	}
	for _, e := range h.folder {
		e.who.seen = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.who.seen, e.scans))))
		h.lastID[e.who] = holding{e.id, run}
		if h.lastHolder(e.id) != e.who {
			h.holders[e.id] = append(h.holders[e.id], e.who)
		}
	}
	if cohort > max(1, h.cohorts) {
		h.note("new cohort")
	}
	h.cohorts = max(h.cohorts, cohort)
}

// queryFor returns one of the ways to name a person whom a run has read.
func (h *history) queryFor(p *person) Query {
	if h.rand.IntN(2) == 0 {
		return Query{Scans: []int{pick(h, p.own())}}
	}
	last := h.lastID[p]
	q := Query{IDs: []string{last.id}}
	if len(h.holders[last.id]) > 1 && h.rand.IntN(2) == 0 {
		q.AsIn = last.run
	}
	return q
}

// unclear reports whether a query is only an id that several persons have had.
func (h *history) unclear(q Query) bool {
	return q.IDs != nil && q.AsIn == "" && len(h.holders[q.IDs[0]]) > 1
}

func wasRead(p *person) bool { return p.runs != nil }

func (h *history) lookUp() {
	for range 2 {
		p := h.somebody(wasRead)
		q := h.queryFor(p)
		h.note("lookup", p.name, q)
		runs, err := h.site.Lookup(q)
		switch refused := h.refused(err); {
		case refused && !h.unclear(q):
			h.failf("a lookup is refused: %w", err)
		case !refused && !slices.Equal(runs, p.runs):
			h.failf("a lookup names other runs than have read the person: %v for %v", runs, p.runs)
		}
	}
}

func (h *history) withdraw() {
	h.withdrawPerson(h.somebody(func(p *person) bool { return wasRead(p) && !p.withdrawn }))
}

// withdrawPerson withdraws somebody, or nobody for nil, and may then erase the files.
func (h *history) withdrawPerson(p *person) {
	if p == nil {
		return
	}
	q := h.queryFor(p)
	h.note("withdraw", p.name, q)
	err := h.site.Withdraw(q)
	if h.refused(err) && h.unclear(q) {
		q.AsIn = h.lastID[p].run
		err = h.site.Withdraw(q)
	}
	if err != nil {
		h.failf("a person cannot withdraw: %w", err)
	}
	p.withdrawn = true
	if len(h.folder) > 4 && h.rand.IntN(2) == 0 {
		h.remove(p)
	}
}

// slip gives an id that matches nobody, or the images of all.
func (h *history) slip() {
	q := Query{IDs: []string{"left/" + h.lastID[h.somebody(wasRead)].id}}
	if h.rand.IntN(2) == 0 {
		q = Query{}
		for _, p := range h.persons {
			q.Scans = append(q.Scans, p.seen...)
		}
	}
	h.note("slip", q)
	if !h.refused(h.site.Withdraw(q)) {
		h.failf("a withdrawal of nobody or of everybody succeeds")
	}
}

// crash has somebody withdraw from an unfinished run.
func (h *history) crash() {
	begun := h.run(true)
	h.note("crash")
	h.withdrawPerson(pick(h, begun[1:]).who)
	holdsWithdrawn := func(e *entry) bool {
		return !e.who.withdrawn && slices.ContainsFunc(e.misfiled, func(scan int) bool { return h.ownerOf[scan].withdrawn })
	}
	inDoubt := func(e *entry) bool { return holdsWithdrawn(e) || !e.who.withdrawn && e.disputed() }
	for slices.ContainsFunc(begun, inDoubt) {
		if slices.ContainsFunc(begun, holdsWithdrawn) {
			leftOut, err := h.site.Resume(h.units())
			if !h.refused(err) && leftOut >= 0 {
				h.failf("a withdrawn person is read again, in another unit of an unfinished run")
			}
		}
		h.withdrawPerson(begun[slices.IndexFunc(begun, inDoubt)].who)
	}
	if !slices.ContainsFunc(begun, func(e *entry) bool { return !e.who.withdrawn }) {
		return
	}
	want := 0
	for _, e := range begun {
		if e.who.withdrawn && h.entryOf(e.who) != nil {
			want += h.slices * len(e.unit().Scans)
		}
	}
	leftOut, err := h.site.Resume(h.units())
	if err != nil {
		h.failf("an unfinished run has no way on: %w", err)
	}
	if leftOut >= 0 && leftOut != want {
		h.failf("an unfinished run leaves out %d images, and %d are withdrawn", leftOut, want)
	}
}

// regroup merges two units that one run has read, or splits one. The run reads other slices than the last one.
func (h *history) regroup() {
	h.abide()
	isWhole := func(p *person) bool {
		return wasRead(p) && !p.withdrawn && p.lent == 0 && len(p.seen) > 1 && h.entryOf(p) != nil
	}
	first := h.somebody(isWhole)
	if first == nil {
		return
	}
	second := h.somebody(func(p *person) bool {
		return isWhole(p) && p != first && slices.ContainsFunc(p.runs, func(run string) bool { return slices.Contains(first.runs, run) })
	})
	id := h.entryOf(first).id
	units := slices.DeleteFunc(h.units(), func(u Unit) bool { return u.ID == id })
	if second == nil || h.rand.IntN(2) == 0 {
		units = append(units, Unit{id, first.seen[:1]}, Unit{h.freshID(), first.seen[1:]})
		h.note("split", units)
	} else {
		units = slices.DeleteFunc(units, func(u Unit) bool { return u.ID == h.entryOf(second).id })
		units = append(units, Unit{id, slices.Concat(first.seen, second.seen)})
		h.note("merge", units)
	}
	_, _, err := h.site.Run(Run{"a", first.cohort, units, 3 - h.slices, false})
	if !h.refused(err) {
		h.failf("a unit of one run is several of another, and so exceeds the budget")
	}
}

// copyUnit offers a copy of an earlier unit to a new cohort, under another id.
func (h *history) copyUnit() {
	p := h.somebody(func(p *person) bool {
		return wasRead(p) && p.lent == 0 && h.entryOf(p) != nil && h.entryOf(p).misfiled == nil
	})
	if p == nil {
		return
	}
	cohort := h.cohorts + 1
	for len(h.due(cohort)) < 2 {
		h.add()
	}
	h.tidy()
	twin := Unit{h.freshID(), h.entryOf(p).scans}
	h.note("copy", twin)
	id, read, err := h.site.Run(Run{"a", cohort, append(h.units(), twin), h.slices, false})
	if err != nil {
		h.failf("a folder with a copy is refused: %w", err)
	}
	if slices.Contains(read, twin.ID) {
		h.failf("%s pays twice, as a copy", p.name)
	}
	h.admitted(id, cohort, read)
	h.holders[twin.ID] = []*person{p}
}

// otherDomain offers new persons to data domain b, and one of a: with earlier images or, if withdrawn, with the id alone.
func (h *history) otherDomain() {
	guest := h.somebody(func(p *person) bool { return p.withdrawn && h.lastHolder(h.lastID[p].id) == p })
	var own Unit
	if guest != nil && h.rand.IntN(3) > 0 {
		own = Unit{h.lastID[guest].id, []int{h.newScan(guest)}}
	} else {
		guest = h.somebody(wasRead)
		own = Unit{h.freshID(), guest.own()}
	}
	others := []Unit{h.newEntry().unit(), h.newEntry().unit()}
	h.note("new domain", guest.name, own)
	_, read, err := h.site.Run(Run{"b", 1, append(others, own), h.slices, false})
	if h.refused(err) {
		_, read, err = h.site.Run(Run{"b", 1, others, h.slices, false})
	}
	switch {
	case err != nil:
		h.failf("new persons are refused in another data domain: %w", err)
	case slices.Contains(read, own.ID) && guest.withdrawn:
		h.failf("a withdrawn person is read again, in another data domain")
	case slices.Contains(read, own.ID):
		h.failf("%s pays twice, in two data domains", guest.name)
	case len(read) != len(others):
		h.failf("somebody is left out of another data domain for no reason")
	}
}

// restore has somebody withdraw between a backup and its restore.
func (h *history) restore() {
	h.note("restore")
	if err := h.site.Restore(h.withdraw); err != nil {
		h.failf("%w", err)
	}
}
