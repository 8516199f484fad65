package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// FoundAnnotations are a folder's masks or boxes. What is wrong with them is kept apart from Found,
// since a run may do without them.
type FoundAnnotations struct {
	annotation.Spec
	// Counts are the images that have each kind, and Empty those that have none.
	Counts []int `json:"counts"`
	Empty  int   `json:"empty"`
	// Unusable are the images whose annotation is missing or wrong.
	Unusable  []Unreadable  `json:"unusable,omitempty"`
	Questions problem.Notes `json:"questions,omitempty"`
	Remarks   problem.Notes `json:"remarks,omitempty"`
	// Unscored says that the held-out images have no annotations.
	Unscored bool `json:"unscored,omitempty"`
	// Undecided are the settings that a few units would decide, each with the flags that declare it.
	Undecided problem.Notes `json:"undecided,omitempty"`
	// PlaceUnits counts the units that take their annotations from each of the Places.
	PlaceUnits []int `json:"-"`

	kinds map[string]uint16 // a bit for each, by the names of the images
}

// surveyedFile is a file of a listing that can be decoded.
type surveyedFile struct {
	name string
	grid codec.Grid
}

// setAside reports that the owner does without annotations, and remarks on it.
func (f *Found) setAside(a *FoundAnnotations, given survey.Annotations) bool {
	if given.None {
		f.Remarks = append(f.Remarks, problem.SetAside.New(a.Line()+" are set aside, as --annotations none says: "+survey.ComeWithout))
	}
	return given.None
}

// surveyAnnotations completes the proposal's annotations.
func (f *Found) surveyAnnotations(p *survey.Proposal, known Known, root string, files []surveyedFile) error {
	a, given := &FoundAnnotations{Spec: *p.Annotations}, known.Annotations
	if f.setAside(a, given) {
		return nil
	}
	if a.Format == annotation.YOLO || a.Format == annotation.Table { // these leave out the images that show nothing
		a.Missing = annotation.Empty
	}
	y := p.Layout
	y.Slices = y.Slices.WithMasks()
	r, err := annotation.Open(a.Spec, y, f.Folder)
	if err != nil {
		return err
	}
	defer r.Close()
	f.Annotations = a
	census, names := &annotation.Census{}, make([]string, len(files))
	for i, file := range files {
		names[i] = file.name
	}
	units := f.unitsOf(names, known.Units, census)
	sight := func() {
		census.Sightings = nil
		for i, s := range prefetched(len(files), decoders(), func(i int) annotation.Sighting {
			m, err := r.Read(path.Join(root, files[i].name))
			return r.Sight(m, err, files[i].grid)
		}) {
			s.Unit = units[i]
			census.Sightings = append(census.Sightings, s)
		}
	}
	sight()
	valueNames, err := a.namesOfValues(r, p, given, f.Folder)
	if !census.Rotated() && !slices.ContainsFunc(given.Columns, func(pair string) bool { return strings.HasPrefix(pair, "rotation=") }) {
		a.Columns.Rotation = ""
	}
	if census.Conventions(&a.Spec, valueNames, given.Declared()) {
		r = r.Anew(a.Spec)
		sight()
	}
	if wrong := census.MostlyWrong(); wrong != nil && !given.Asked() && known.Table.Label != "" && a.Places[0].At == f.Table.File { // the owner is after its labels
		f.Annotations, f.Remarks = nil, append(f.Remarks, problem.SetAside.Errorf("%s are set aside, since most are wrong (one image %v): %s", a.Line(), wrong, survey.ComeWithout))
		return nil
	}
	if a.ask(cmp.Or(err, a.complete(census, names, valueNames, given))); a.Kinds == nil {
		return nil
	}
	a.accountFor(r, p, given, a.countPlaces(r, root, names, units))
	byPath := unitsByPath{}
	byPath.add(Train, root, names, units)
	if test, err := layout.List(p.Layout, f.Folder, layout.Test, nil); err == nil {
		defer test.Close()
		heldOut := layout.Paths(test.Images)
		byPath.add(Test, test.Root, heldOut, f.testUnitsOf(test.Root, heldOut, known.Units))
		a.Unscored = !slices.ContainsFunc(test.Images, func(f datadir.File) bool {
			l, _ := r.Locate(path.Join(test.Root, f.Path))
			return l.Files != nil
		})
	}
	for _, g := range p.Grounds {
		census.Decisive(byPath.count(g.Images), g.Question)
	}
	a.Undecided = census.Undecided
	return nil
}

// namesOfValues returns the names that a file gives to the annotations' values. A fault in them counts unless the owner
// gives all values.
func (a *FoundAnnotations) namesOfValues(r *annotation.Reader, p *survey.Proposal, given survey.Annotations, folder string) (annotation.Names, error) {
	names, err := r.Names(p.NameFiles)
	if names.Values == nil && strings.Contains(folder, "VOC20") {
		names.Values = annotation.VOCNames()
	}
	switch {
	case given.Kinds != nil && !slices.ContainsFunc(given.Kinds, func(kind string) bool { return !strings.Contains(kind, "=") }):
		return names, nil
	case names.Rivals != nil:
		err = problem.RivalNames.Errorf("%s and %s give the categories different names: say --ignore with the wrong one, or --kind NAME=NUMBER for each", names.File, names.Rivals[0])
	case names.Others != nil:
		a.Remarks = append(a.Remarks, problem.Aside.Errorf("the categories are called as in %s, and not as in %s", names.File, layout.Joined(names.Others)))
	}
	return names, err
}

// ask turns what keeps the annotations from being read into a question.
func (a *FoundAnnotations) ask(err error) {
	if err != nil {
		a.Kinds, a.Values = nil, nil
		a.Questions = append(a.Questions, fmt.Errorf("%s cannot be read as they are, since %w; %s", a.Line(), problem.BadAnnotations.Default(err), survey.DoWithout))
	}
}

// complete guesses the categories and what else is open, from the sightings of the images with some names.
func (a *FoundAnnotations) complete(census *annotation.Census, names []string, valueNames annotation.Names, given survey.Annotations) error {
	if err := census.Implausible(a.Spec, given.Declared()); err != nil {
		return err
	}
	var usable []string
	for i, s := range census.Sightings {
		switch {
		case annotation.IsConflict(s.Err):
			return fmt.Errorf("%s %w", names[i], s.Err)
		case s.Err != nil:
			a.Unusable = append(a.Unusable, unreadable(names[i], s.Err, problem.BadAnnotations))
		default:
			usable = append(usable, names[i])
		}
	}
	if len(a.Unusable) > len(usable) {
		return a.Unusable[0].Kind.Errorf("most images are like %s, which %s", a.Unusable[0].File, a.Unusable[0].Reason)
	}
	census.Sightings = slices.DeleteFunc(census.Sightings, func(s annotation.Sighting) bool { return s.Err != nil })
	if err := census.Complete(&a.Spec, valueNames, given.Declared()); err != nil {
		return err
	}
	bits, omitted := census.KindsOf(a.Spec)
	a.Counts, a.kinds, a.Undecided = make([]int, len(a.Kinds)), map[string]uint16{}, census.Undecided
	for i, has := range bits {
		if a.kinds[usable[i]] = has; has == 0 {
			a.Empty++
		}
		countBits(a.Counts, has)
	}
	a.Remarks = slices.Concat(a.Remarks, census.Doubts(), survey.AlikeKinds(a.Kinds))
	if slices.ContainsFunc(a.Kinds, func(kind string) bool { return strings.HasPrefix(kind, annotation.Unnamed+"_") }) && given.Kinds == nil {
		a.Remarks = append(a.Remarks, problem.Aside.New("no file names the categories of these masks or boxes, so they are called after their values: --kind NAME=VALUES names or joins them"))
	}
	if omitted != nil {
		a.Remarks = append(a.Remarks, problem.OtherCategories.Errorf("no category has the values %s, which count as background", layout.Joined(layout.Quoted(omitted))))
	}
	return nil
}

// countPlaces sets PlaceUnits, and returns how many images have no annotation.
func (a *FoundAnnotations) countPlaces(r *annotation.Reader, root string, names []string, units []int) (missing int) {
	a.PlaceUnits = make([]int, len(a.Places))
	counted := map[[2]int]bool{}
	for i, name := range names {
		l, err := r.Locate(path.Join(root, name))
		if errors.Is(err, annotation.ErrMissing) {
			missing++
		}
		for _, place := range l.Places {
			if key := [2]int{place, units[i]}; !counted[key] {
				counted[key] = true
				a.PlaceUnits[place]++
			}
		}
	}
	return missing
}

// accountFor names the files, records and objects that no image takes. It asks where images that seem to
// show no region may be theirs.
func (a *FoundAnnotations) accountFor(r *annotation.Reader, p *survey.Proposal, given survey.Annotations, missing int) {
	tell := func(text string, bare int) {
		if bare > 0 && given.Missing == "" {
			a.Questions = append(a.Questions, problem.Orphans.Errorf("%s, and %s would show no region: correct that or, if it is right, say --unannotated empty", text, terminal.Count(bare, "image")))
		} else {
			a.Remarks = append(a.Remarks, problem.Orphans.New("not used: "+text))
		}
	}
	records, orphans := r.Untaken(p.Images)
	if len(records) > 0 {
		tell(fmt.Sprintf("no image takes %s, such as %s", terminal.Count(len(records), "record"), records[0]), missing)
	}
	if len(p.Unread) > 0 {
		tell(fmt.Sprintf("no image takes files such as %s", p.Unread[0]), missing)
	}
	for _, file := range slices.Sorted(maps.Keys(orphans)) {
		tell(fmt.Sprintf("%s has %s whose image_id it does not list", file, terminal.Count(orphans[file], "object")), a.Empty)
	}
	if missing > 0 && a.Missing == annotation.Empty {
		a.Remarks = append(a.Remarks, problem.Aside.Errorf("images without an annotation are taken to show no region (%s)", terminal.Count(missing, "image")))
	}
}

func countBits(counts []int, bits uint16) {
	for i := range counts {
		counts[i] += int(bits >> i & 1)
	}
}

// UnitsOfKinds counts the units, which are those of ByUnit, that have each kind of region.
func (a *FoundAnnotations) UnitsOfKinds(units [][]Traits) []int {
	counts := make([]int, len(a.Kinds))
	for _, images := range units {
		var has uint16
		for _, t := range images {
			has |= a.kinds[t.Name]
		}
		countBits(counts, has)
	}
	return counts
}

// Tally says in words how many files have each kind.
func (a *FoundAnnotations) Tally() string {
	var parts []string
	for kind, n := range a.Counts {
		values := ""
		if a.Values != nil {
			values = " (" + a.Values[kind] + ")"
		}
		parts = append(parts, fmt.Sprintf("%s%s in %s", a.Kinds[kind], values, terminal.Count(n, "file")))
	}
	return strings.Join(append(parts, "none in "+terminal.Grouped(a.Empty)), ", ")
}

// problems are among those of Found.
func (a *FoundAnnotations) problems() problem.Notes {
	if a == nil {
		return nil
	}
	all := slices.Concat(a.Questions, a.Remarks)
	if a.Unscored {
		all = append(all, problem.Aside.New("the held-out images have no annotations, so nothing is scored on them"))
	}
	const listed = 5
	for _, u := range a.Unusable[:min(len(a.Unusable), listed)] {
		all = append(all, u.Err())
	}
	if n := len(a.Unusable); n > 0 {
		all = append(all, problem.Aside.Errorf("a run refuses %s whose annotation is missing or wrong: correct that, or leave such images out with data.unusable: leave_out", terminal.Count(n, "image")))
	}
	return all
}
