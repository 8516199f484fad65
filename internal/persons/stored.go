package persons

import (
	"slices"

	"github.com/dploda/dploda/internal/data/tags"
)

// This file takes in what stored records and withdrawals tell less than today's.

// dateOf returns the number of runs that came before a withdrawal. The runs with a partial record have passed on no id
// of a withdrawn person, since they left out every unit with such an id. So an undated withdrawal can follow them all.
func dateOf(w tags.Withdrawal, runs []Run) int {
	if w.After != tags.Undated {
		return w.After
	}
	for n, run := range runs {
		if !run.Record.Partial {
			return n
		}
	}
	return len(runs)
}

// vague reports whether the run's record does not tell whose each image is.
func (r Run) vague() bool { return r.Record.Units == nil && r.Grouped }

// unitsOf returns the units of a record or, if it has none, one for each image.
func unitsOf(r tags.Record) []tags.Unit {
	if r.Units != nil {
		return r.Units
	}
	return tags.Singles(tags.Images(r.Tags))
}

// enterVague enters each id and each image of a vague run as a fragment. The next folder that has them in one unit joins
// them.
func (t *table) enterVague(n int) {
	run := &t.runs[n]
	read := func(p *person) *person {
		if p == nil {
			p = t.add(&person{domain: run.Domain, cohort: run.Cohort, fragment: true})
		}
		p.read(reading{run: n, units: 1}, true)
		return p
	}
	for _, tag := range tags.Images(run.Record.Tags) {
		t.give(read(t.images[tag].owner()), tag)
		t.charge(run, tag)
	}
	for _, name := range run.Record.Names() {
		id := key{run.Domain, name}
		t.name(read(t.ids[id].latest()), id, n)
	}
}

// regroupedSinceVague returns the images by which a folder seems to merge or split the units of a vague run. It passes
// if the units that have the run's images keep its ids, less one at most for each image that is gone. It also passes if
// all the images are there, in as many units as before.
func (f *folder) regroupedSinceVague(r tags.Record) []tags.Tag {
	lost := map[tags.Tag]bool{}
	for _, name := range r.Names() {
		lost[name] = true
	}
	if len(lost) == 0 {
		return nil
	}
	there := map[tags.Tag]bool{}
	for _, u := range f.units {
		delete(lost, u.Name)
		for _, i := range u.Images {
			there[i.Stored] = true
		}
	}
	images := tags.Images(r.Tags)
	gone := 0
	strangers := map[*claim]bool{} // with ids that the run lacks
	var suspects []tags.Tag
	for _, tag := range images {
		holders := f.holders[tag]
		if len(holders) == 0 && !there[tag] {
			gone++
		}
		if len(holders) != 1 || len(holders[0].ids) == 0 {
			continue
		}
		if !slices.ContainsFunc(holders[0].ids, func(id key) bool { return tags.Has(r.Tags, id.tag) }) {
			strangers[holders[0]] = true
			suspects = append(suspects, tag)
		}
	}
	switch {
	case suspects == nil && len(lost) > gone:
		return images
	case gone == 0 && len(strangers) == len(lost):
		return nil
	}
	return suspects
}
