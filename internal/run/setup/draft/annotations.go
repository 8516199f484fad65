package draft

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// annotations is data.annotations; nil if there are none, or if a question on them is open.
func (d *draft) annotations() *config.Annotations {
	found := d.found.Annotations
	if found == nil || found.Kinds == nil {
		return nil
	}
	a := &config.Annotations{Format: found.Format, Kinds: found.Kinds, Values: found.Values, Boxes: found.Boxes,
		Missing: found.Missing, ByName: found.ByName, Unturned: found.Unturned, Columns: config.BoxColumns(found.Columns), Relative: found.Relative, Keypoints: found.Keypoints, Indexed: found.Indexed}
	for _, p := range found.Places {
		a.Places = append(a.Places, config.AnnotationPlace(p))
	}
	return a
}

// leaveOutAnnotations is for a method that draws none.
func (d *draft) leaveOutAnnotations() error {
	why := "this base draws latents, or there are too many classes"
	if d.Method == methodLoDA || d.Method == methodDirect {
		why = "--method " + d.Method + " draws none"
	}
	if d.Known.Annotations.Asked() {
		return terminal.Usage(problem.NotDrawn.New("the flags for masks and boxes cannot apply, since " + why + ": leave out one or the other"))
	}
	d.notes = append(d.notes, problem.SetAside.Errorf("%s are set aside, since %s: the synthetic images will come without masks or boxes", d.found.Annotations.Line(), why))
	d.found = new(*d.found)
	d.found.Annotations = nil
	return nil
}

// askOfPlaces returns a question where a place serves only a few units, or they are more than a train, a test and a validation part need; else nil.
func (d *draft) askOfPlaces() error {
	a, given := d.found.Annotations, d.Known.Annotations.Places
	if a == nil || slices.ContainsFunc(given, func(place string) bool { return strings.Contains(place, "=") }) {
		return nil
	}
	var places []string
	rare := false
	for i, p := range a.Places {
		if p.At != "" && !slices.Contains(given, p.At) {
			rare = rare || i < len(a.PlaceUnits) && a.PlaceUnits[i] > 0 && a.PlaceUnits[i] <= d.few()
			places = append(places, "--annotations "+terminal.Quote(p.Images+"="+p.At))
		}
	}
	if len(places) <= 3 && !rare {
		return nil
	}
	return problem.RarePlaces.New("the places of the annotations are published, and these are many or serve few units, so they may be called after people. Put the annotations into one folder or file or, if anybody may know the names, say " + strings.Join(places, " "))
}

// askOfKinds returns a question about names of kinds that may identify people, or nil.
func (d *draft) askOfKinds() error {
	a := d.found.Annotations
	if a == nil || d.Known.Annotations.Kinds != nil {
		return nil
	}
	var odd []string
	few := maxFew
	if slices.Equal(a.Kinds, []string{annotation.Unnamed}) { // which tells only that there are regions
		few = d.few()
	}
	for kind, n := range a.UnitsOfKinds(d.units) {
		if n <= few || len(a.Kinds[kind]) > longClass {
			odd = append(odd, fmt.Sprintf("%q (%s)", a.Kinds[kind], terminal.Count(n, d.unitName())))
		}
	}
	if odd == nil {
		return nil
	}
	return problem.RareCategory.Errorf("the categories are published, and these are rare or long, so they may tell of one person: %s. Name each category that anybody may know with --kind NAME, or join some with --kind NAME=A,B; the others count as background. All are: %s",
		strings.Join(odd, ", "), strings.Join(a.Kinds, ", "))
}
