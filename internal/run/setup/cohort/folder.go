package cohort

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/run/statedir"
)

// image is one of a folder's images.
type image struct {
	in    *dataset.Opened
	split dataset.Split
	index int
}

func (i image) path() string { return i.in.Path(i.index) }

// folder is a folder's units, with what the register says of them.
type folder struct {
	register persons.Register
	domain   string
	sets     []*dataset.Opened
	units    []tags.Unit
	verdict  persons.Verdict // on a run that reads none of them
}

// openFolder reads the folder's training images and, if it has any, its test images.
func openFolder(r Request, known *statedir.Known) (*folder, error) {
	// The run's own transform is not settled yet. This one fits every image, and the tags do not depend on it.
	data := r.Data
	data.Transform = config.Transform{
		Window: config.WindowMinMax, Background: dataset.White, Channels: dataset.Grey, Resize: []int{thumbnailSide, thumbnailSide},
	}
	data.Annotations = nil
	train, err := r.Reader.Train(data, r.Folder)
	if err != nil {
		return nil, err
	}
	f := &folder{register: known.Register, domain: r.Domain, sets: []*dataset.Opened{train.(*dataset.Opened)}}
	key := known.Store.Key()
	// A run that needs test images is told what is wrong with them.
	if test, err := r.Reader.Test(data, r.Folder); err == nil {
		if units, err := r.Reader.TagUnits(data, r.Folder, key, true, train, test); err == nil {
			f.sets = append(f.sets, test.(*dataset.Opened))
			f.units = units
		}
	}
	if f.units == nil {
		f.units, err = r.Reader.TagUnits(data, r.Folder, key, true, train)
		if err != nil {
			return nil, err
		}
	}
	f.verdict = f.decide(0, func(int) bool { return false })
	return f, f.explain(f.verdict.Refusal)
}

// decide returns the verdict that a coordinator will get for a run of a cohort on some of the units.
func (f *folder) decide(cohort int, reads func(unit int) bool) persons.Verdict {
	units := slices.Clone(f.units)
	for n := range units {
		units[n].Unread = !reads(n)
	}
	verdict, _ := persons.Decide(f.register, persons.Run{Domain: f.domain, Cohort: cohort, Unmarked: true, Record: tags.Record{Units: units}})
	return verdict
}

// mostNamesakes is the number of units that one refusal names.
const mostNamesakes = 20

// explain returns a refusal, which may be nil, as a problem with an example.
func (f *folder) explain(r *persons.Refusal) error {
	if r == nil {
		return nil
	}
	var paths []string
	concerned := r.Images()
	for _, u := range f.units {
		at := slices.IndexFunc(u.Images, func(i tags.Image) bool {
			return !i.PassedOver && slices.ContainsFunc(append(slices.Clip(i.Likenesses), i.Stored), func(tag tags.Tag) bool { return tags.Has(concerned, tag) })
		})
		if at >= 0 {
			paths = append(paths, f.image(u.Images[at]).path())
		}
	}
	example := ""
	switch {
	case len(paths) > 1 && r.Reason == persons.Namesake: // each needs a decision of its own
		shown := paths[:min(len(paths), mostNamesakes)]
		example = fmt.Sprintf(". There are %d such units, with images such as %s", len(paths), strings.Join(shown, ", "))
	case len(paths) > 0:
		example = ". One of those concerned is " + paths[0]
	}
	switch r.Reason {
	case persons.OtherDomain:
		return problem.OtherDomain.Errorf("%w: charge the run to it with --name %s, or take them out%s", r, r.Domain, example)
	case persons.Regrouped:
		return problem.Regrouped.Errorf("%w%s", r, example)
	case persons.OtherCohort, persons.SharedImage:
		return problem.SharedImage.Errorf("%w%s", r, example)
	}
	return problem.UnclearPerson.Errorf("%w%s", r, example)
}

func (f *folder) image(i tags.Image) image {
	return image{in: f.sets[i.Set], split: []dataset.Split{dataset.Train, dataset.Test}[i.Set], index: i.Index}
}

// imagesOf returns the images that a run would read of a unit.
func (f *folder) imagesOf(unit int) []image {
	var all []image
	for _, i := range f.units[unit].Images {
		if !i.PassedOver {
			all = append(all, f.image(i))
		}
	}
	return all
}

// counts reports whether a unit can be in one of several cohorts. A withdrawn one is in none. Nor is one whose images
// are all flat, since nothing tells whether another cohort has read it.
func (f *folder) counts(unit int) bool {
	return !f.verdict.Units[unit].Withdrawn && !f.units[unit].Flat()
}

// mayJoin reports whether a unit counts, and belongs to no other cohort.
func (f *folder) mayJoin(unit, cohort int) bool {
	own := f.verdict.Units[unit].Cohort
	return f.counts(unit) && (own == 0 || own == cohort)
}

func (f *folder) trains(unit int) bool { return f.units[unit].Images[0].Set == 0 }

// countIf counts some of the units that have training images.
func (f *folder) countIf(is func(unit int) bool) int {
	n := 0
	for unit := range f.units {
		if f.trains(unit) && is(unit) {
			n++
		}
	}
	return n
}

// count returns how many units with training images a cohort may read. For 0 these are the new ones.
func (f *folder) count(cohort int) int {
	return f.countIf(func(unit int) bool { return f.mayJoin(unit, cohort) })
}

// present returns the cohorts to which some unit belongs.
func (f *folder) present() []int {
	var numbers []int
	for unit, s := range f.verdict.Units {
		if f.counts(unit) && s.Cohort != 0 && !slices.Contains(numbers, s.Cohort) {
			numbers = append(numbers, s.Cohort)
		}
	}
	return numbers
}

// list returns the images that a cohort may read.
func (f *folder) list(cohort int) dataset.Cohort {
	all := dataset.Cohort{}
	for unit := range f.units {
		if !f.mayJoin(unit, cohort) {
			continue
		}
		for _, i := range f.imagesOf(unit) {
			all[i.split] = append(all[i.split], i.path())
		}
	}
	return all
}

// doubts returns the signs that the new units may be earlier ones.
func (f *folder) doubts(noun string) []string {
	var all []string
	var missing persons.Missing
	for _, m := range f.verdict.Missing {
		missing.Images += m.Images
		missing.Persons += m.Persons
	}
	if missing.Images > 0 {
		all = append(all, "gone or changed since earlier runs: "+terminal.Count(missing.Images, "image"))
	}
	if missing.Persons > 0 {
		all = append(all, "gone or renamed since earlier runs: "+terminal.Count(missing.Persons, noun))
	}
	var earlier, fresh, renamed []image
	for unit, s := range f.verdict.Units {
		switch {
		case !f.counts(unit):
		case s.Cohort == 0:
			fresh = append(fresh, f.imagesOf(unit)...)
		default:
			earlier = append(earlier, f.imagesOf(unit)...)
			if s.Renamed {
				renamed = append(renamed, f.imagesOf(unit)[0])
			}
		}
	}
	if renamed != nil {
		all = append(all, fmt.Sprintf("taken for earlier ones under a new name, by an image such as %s: %s", renamed[0].path(), terminal.Count(len(renamed), noun)))
	}
	if alike := aboutLookAlikes(fresh, earlier); alike != "" {
		all = append(all, alike)
	}
	return all
}
