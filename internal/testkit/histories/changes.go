package histories

import (
	"fmt"
	"slices"
)

// changes are what happens to a folder between runs.
var changes = []func(*history){
	(*history).add, (*history).add, (*history).grow, (*history).erase, (*history).leave, (*history).comeBack,
	(*history).rename, (*history).renumber, (*history).misfile, (*history).otherSlices,
}

func (h *history) freshID() string {
	h.numbers++
	return fmt.Sprint("p", h.numbers)
}

func (h *history) newScan(p *person) int {
	h.numbers++
	h.ownerOf[h.numbers] = p
	return h.numbers
}

func (h *history) newEntry() *entry {
	p := &person{name: fmt.Sprint("person", h.numbers)}
	return &entry{who: p, id: h.freshID(), scans: []int{h.newScan(p), h.newScan(p)}}
}

func (h *history) add() {
	e := h.newEntry()
	h.persons = append(h.persons, e.who)
	h.folder = append(h.folder, e)
	h.note("add", e.who.name, e.unit())
}

func (h *history) grow() {
	e := pick(h, h.folder)
	e.scans = append(e.scans, h.newScan(e.who))
	h.note("grow", e.unit())
}

func (h *history) erase() {
	e := pick(h, h.folder)
	if len(e.scans) > 1 {
		e.scans = e.scans[1:]
		h.note("erase", e.unit())
	}
}

func (h *history) leave() {
	if len(h.folder) > 4 {
		e := pick(h, h.folder)
		h.remove(e.who)
		h.note("leave", e.who.name)
	}
}

func (h *history) remove(p *person) {
	h.folder = slices.DeleteFunc(h.folder, func(e *entry) bool { return e.who == p })
}

// comeBack brings a person back under the last id, with only new images or with the earlier ones too.
func (h *history) comeBack() {
	p := h.somebody(func(p *person) bool { return p.seen != nil && h.entryOf(p) == nil })
	if p == nil {
		return
	}
	e := &entry{who: p, id: h.lastID[p].id, scans: []int{h.newScan(p)}}
	if h.rand.IntN(2) == 0 {
		e.scans = append(e.scans, p.seen...)
	}
	if slices.ContainsFunc(h.folder, func(other *entry) bool { return other.id == e.id }) {
		e.id = h.freshID()
	}
	h.folder = append(h.folder, e)
	h.note("return", p.name, e.unit())
}

func (h *history) rename() {
	e := pick(h, h.folder)
	e.id = h.freshID()
	h.note("rename", e.who.name, e.id)
}

// renumber deals out the lowest ids that there have been, as an export does that numbers its persons from 1.
func (h *history) renumber() {
	var ids []string
	for id := range h.holders {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	if h.rand.IntN(2) == 0 {
		h.rand.Shuffle(len(h.folder), func(i, j int) { h.folder[i], h.folder[j] = h.folder[j], h.folder[i] })
	}
	for n, e := range h.folder {
		if n < len(ids) {
			e.id = ids[n]
		} else {
			e.id = h.freshID()
		}
	}
	h.note("renumber", h.units())
}

// misfile copies one person's scan into another's unit, once for each person. A scan of three would count as nobody's.
func (h *history) misfile() {
	from, to := pick(h, h.folder), pick(h, h.folder)
	if from == to || len(from.who.seen) < 2 || to.who.seen == nil || from.who.lent != 0 {
		return
	}
	from.who.lent = from.who.seen[0]
	from.who.lentTo = to.who
	to.misfiled = append(to.misfiled, from.who.lent)
	h.note("misfile", to.unit())
}

func (h *history) otherSlices() {
	h.slices = 3 - h.slices
	h.note("other slices", h.slices)
}

// own returns the scans by which a person can be told: those that were seen, and have lain in no other unit.
func (p *person) own() []int {
	return slices.DeleteFunc(slices.Clone(p.seen), func(scan int) bool { return scan == p.lent })
}

// told reports whether a unit has a scan by which its person can be told.
func (e *entry) told() bool {
	return slices.ContainsFunc(e.who.own(), func(scan int) bool { return slices.Contains(e.scans, scan) })
}

// disputed reports whether a unit has a scan that has also lain in the unit of somebody who has withdrawn.
func (e *entry) disputed() bool {
	return slices.Contains(e.scans, e.who.lent) && e.who.lentTo.withdrawn
}

// complete gives a unit all scans that were seen of its person.
func (e *entry) complete() {
	e.scans = slices.Compact(slices.Sorted(slices.Values(slices.Concat(e.scans, e.who.seen))))
}

func (h *history) lastHolder(id string) *person {
	held := h.holders[id]
	if held == nil {
		return nil
	}
	return held[len(held)-1]
}

// abide brings the folder within the manual's rules. An earlier person keeps an image or the id. An id goes to somebody
// else only where some earlier person's images show that ids were passed on. A misfiled scan lies beside earlier ones.
func (h *history) abide() {
	for _, e := range h.folder {
		keepsID := h.lastHolder(e.id) == e.who && e.misfiled == nil && e.who.lent == 0
		if e.who.seen != nil && !e.told() && !keepsID {
			e.complete()
		}
	}
	visible := slices.ContainsFunc(h.folder, func(e *entry) bool {
		return e.told() && h.lastHolder(e.id) != nil && h.lastHolder(e.id) != e.who
	})
	for _, e := range h.folder {
		if e.who.seen == nil && h.holders[e.id] != nil && !visible {
			e.id = h.freshID()
		}
	}
}

// hazardous reports whether a folder within the rules has something that a site may refuse: a misfiled scan, or an id that
// has been passed on, unless the unit's earlier images or the presence of the id's holders leave no doubt.
func (h *history) hazardous() bool {
	passed := false
	for _, held := range h.holders {
		passed = passed || len(held) > 1
	}
	for _, e := range h.folder {
		passed = passed || h.holders[e.id] != nil && h.lastHolder(e.id) != e.who
	}
	return slices.ContainsFunc(h.folder, func(e *entry) bool {
		whole := !slices.ContainsFunc(e.who.seen, func(scan int) bool { return !slices.Contains(e.scans, scan) })
		absent := slices.ContainsFunc(h.holders[e.id], func(p *person) bool { return h.entryOf(p) == nil || !h.entryOf(p).told() })
		return e.misfiled != nil || e.disputed() || passed && (!whole || e.who.seen == nil && absent)
	})
}

// tidy applies the remedies that refusals name.
func (h *history) tidy() {
	for _, e := range h.folder {
		e.misfiled = nil
		e.complete()
		if e.disputed() {
			e.scans = slices.DeleteFunc(e.scans, func(scan int) bool { return scan == e.who.lent })
			e.id = h.freshID()
		}
		if e.who.seen == nil {
			e.id = h.freshID()
		}
	}
	h.note("tidy")
}
