package dataset

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/annotation"
	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/datadir"
	"github.com/dploda/dploda/dataset/internal/layout"
	"github.com/dploda/dploda/dataset/internal/survey"
	"github.com/dploda/dploda/internal/display/terminal"
)

// KnownAnnotations are what the owner says of masks or boxes before they are surveyed.
type KnownAnnotations struct {
	// Places are folders, files, names with * for anything, or IMAGES=AT as in Annotations.Places.
	// Kinds are NAME or NAME=VALUES, and Columns ROLE=COLUMN.
	Places, Kinds, Columns []string
	Missing                string
	// Boxes and Unturned are as in Annotations. With None, no annotation is read.
	Boxes, Unturned, None bool
}

// Asked reports that the owner counts on annotations.
func (k KnownAnnotations) Asked() bool { return survey.Annotations(k).Asked() }

// UnnamedKind is what a survey calls the only kind of region, where no file names it.
const UnnamedKind = annotation.Unnamed

// FoundAnnotations are a folder's masks or boxes. What is wrong with them is kept apart from Found,
// since a run may do without them.
type FoundAnnotations struct {
	Annotations
	// Counts are the images that have each kind, and Empty those that have none.
	Counts []int `json:"counts"`
	Empty  int   `json:"empty"`
	// Unusable are the images whose annotation is missing or wrong.
	Unusable  []Unreadable `json:"unusable,omitempty"`
	Questions []string     `json:"questions,omitempty"`
	Remarks   []string     `json:"remarks,omitempty"`
	// Unscored says that the held-out images have no annotations.
	Unscored bool `json:"unscored,omitempty"`

	kinds map[string]uint16 // a bit for each, by the names of the images
}

// surveyedFile is a file of a listing that can be decoded.
type surveyedFile struct {
	name string
	grid codec.Grid
}

// surveyAnnotations completes the proposal's annotations, or remarks on why none are read.
func (f *Found) surveyAnnotations(p *survey.Proposal, known KnownAnnotations, root string, files []surveyedFile) error {
	a := &FoundAnnotations{Annotations: *p.Annotations, kinds: map[string]uint16{}}
	setAside := func(why string) error {
		f.Remarks = append(f.Remarks, fmt.Sprintf("%s are set aside, %s: the synthetic images will come without masks or boxes", a.Line(), why))
		return nil
	}
	if known.None {
		return setAside("as --annotations none says")
	}
	if a.Format == annotation.YOLO || a.Format == annotation.Table { // these leave out the images that show nothing
		a.Missing = annotation.Empty
	}
	r, err := annotation.Open(a.Annotations, p.Layout, f.Folder)
	if err != nil {
		return err
	}
	defer r.Close()
	missing := 0
	for _, file := range files {
		if _, err := r.Locate(path.Join(root, file.name)); errors.Is(err, annotation.ErrMissing) {
			missing++
		}
	}
	if 2*missing > len(files) && !known.Asked() {
		return setAside("since most training images have none (say --unannotated empty if those show no region)")
	}
	type sighted struct {
		annotation.Sighting
		err error
	}
	var census annotation.Census
	var names []string
	for i, s := range prefetched(len(files), decoders(), func(i int) (s sighted) {
		s.Sighting, s.err = r.Sight(path.Join(root, files[i].name), files[i].grid)
		return s
	}) {
		if s.err != nil {
			a.Unusable = append(a.Unusable, Unreadable{files[i].name, s.err.Error()})
		} else {
			census, names = append(census, s.Sighting), append(names, files[i].name)
		}
	}
	valueNames := r.Names(p.NameFiles)
	if valueNames == nil && strings.Contains(f.Folder, "VOC20") {
		valueNames = annotation.VOCNames()
	}
	if err = census.Complete(&a.Annotations, valueNames, known.Kinds); len(a.Unusable) > len(census) {
		err = fmt.Errorf("most images are like %s, which %s", a.Unusable[0].File, a.Unusable[0].Reason)
	}
	// Such sets are for classifiers.
	labelled := errors.Is(err, annotation.ErrManyKinds) && len(f.Classes) > 1 || a.Format == annotation.Table && f.Table.File != ""
	if err != nil && !known.Asked() && (labelled || errors.Is(err, annotation.ErrNoRegion)) {
		return setAside("since " + err.Error())
	}
	if f.Annotations = a; err != nil {
		a.Kinds, a.Values = nil, nil
		a.Questions = append(a.Questions, fmt.Sprintf("%s cannot be read as they are, since %v; --annotations none does without them", a.Line(), err))
		return nil
	}
	bits, omitted := census.KindsOf(a.Annotations)
	a.Counts, a.Remarks = make([]int, len(a.Kinds)), append(census.Doubts(known.Kinds != nil), survey.AlikeKinds(a.Kinds)...)
	for i, has := range bits {
		if a.kinds[names[i]] = has; has == 0 {
			a.Empty++
		}
		countBits(a.Counts, has)
	}
	if slices.ContainsFunc(a.Kinds, func(kind string) bool { return strings.HasPrefix(kind, UnnamedKind+"_") }) && known.Kinds == nil {
		a.Remarks = append(a.Remarks, "no file names the kinds of these masks or boxes, so they are called after their values: --kind NAME=VALUES names or joins them")
	}
	if omitted != nil {
		a.Remarks = append(a.Remarks, fmt.Sprintf("no kind of region has the values %s, which count as background", layout.Joined(layout.Quoted(omitted))))
	}
	if missing > 0 && a.Missing == annotation.Empty {
		a.Remarks = append(a.Remarks, fmt.Sprintf("images without an annotation are taken to show no region (%s)", terminal.Count(missing, "image")))
	}
	if test, err := layout.List(p.Layout, f.Folder, layout.Test, nil); err == nil {
		defer test.Close()
		a.Unscored = !slices.ContainsFunc(test.Images, func(f datadir.File) bool {
			l, _ := r.Locate(path.Join(test.Root, f.Path))
			return l.Files != nil
		})
	}
	return nil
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
func (a *FoundAnnotations) problems() []string {
	if a == nil {
		return nil
	}
	all := slices.Concat(a.Questions, a.Remarks)
	if a.Unscored {
		all = append(all, "the held-out images have no annotations, so nothing is scored on them")
	}
	const listed = 5
	for _, u := range a.Unusable[:min(len(a.Unusable), listed)] {
		all = append(all, u.File+" "+u.Reason)
	}
	if n := len(a.Unusable); n > 0 {
		all = append(all, fmt.Sprintf("a run refuses %s whose annotation is missing or wrong: correct that, or leave such images out with data.unusable: leave_out", terminal.Count(n, "image")))
	}
	return all
}
