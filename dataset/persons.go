package dataset

import (
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
)

// againstUnits returns the signs, in the names and DICOM tags of some files, that one person lies in several of the
// units that the owner has chosen.
func againstUnits(l *layout.Listing, files []datadir.File, g survey.Grouping) problem.List {
	unitOf := make(map[string]int, len(files))
	for i, f := range files {
		unitOf[f.Path] = g.Units[i]
	}
	tagged := readTags(l, slices.DeleteFunc(layout.Paths(files), photoEnding.MatchString))
	units := survey.Grouping{Units: make([]int, len(tagged))}
	for i, f := range tagged {
		units.Units[i] = unitOf[f.file]
		if survey.Nobody(f.Patient) {
			tagged[i].Patient = ""
		}
	}
	contradicting := slices.DeleteFunc(slices.Clone(unitTags[:3]), func(tag unitTag) bool {
		values := make([]string, len(tagged))
		for i, f := range tagged {
			values[i] = tag.of(f)
		}
		return !units.Contradicted(values, true)
	})
	found := sharedTags(tagged, contradicting, func(f taggedFile) string { return strconv.Itoa(unitOf[f.file]) })
	for i := range found {
		found[i].Minor = !g.Persons
	}
	if g.Persons {
		found = append(found, survey.PersonsInNames(files, g.Units)...)
	}
	return found
}

// contradictsPersons reports whether an array has a value for each image, and these contradict that the units are persons.
func contradictsPersons(in arrayFolder, name string, persons *Units) bool {
	g := survey.Grouping{Units: persons.ofImages()}
	people := make([]string, len(g.Units))
	_ = in.array(name, func(a *npy, _ int64) error { // One that cannot be read names nobody.
		if len(a.Shape) == 0 || a.Shape[0] != len(people) || a.Count() != len(people) {
			return nil
		}
		c := newCollector(len(people))
		err := a.collectUnits(c)
		for i, label := range c.labels {
			if label != noUnit {
				people[i] = c.names[label].name
			}
		}
		return err
	})
	return g.Contradicted(people, survey.NamesPersons(name))
}
