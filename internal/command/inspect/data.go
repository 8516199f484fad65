package inspect

import (
	"fmt"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// ownersNotice begins what is said of private images.
const ownersNotice = terminal.OwnersEyes + "this tells of images that may be private; pass none of it on"

// dataFacts is what a data folder holds.
type dataFacts struct {
	Notice string `json:"notice"`
	*dataset.Found
	Units    int      `json:"units,omitempty"` // 0: each image is one
	Problems []string `json:"problems"`
}

// Known is what an owner says of a folder of images.
type Known = dataset.Known

// GroupedData says what is in a folder of images to train on, given what is known of them (dataset.SurveyAs), and
// checks which units they belong to. value encodes as JSON, and text has the same facts for people. It decodes every
// image and writes no file. What it returns is for the owner of the images alone, and says so.
func GroupedData(dir string, known dataset.Known, g dataset.Grouping) (value any, text string, err error) {
	known.FindPeople = g == dataset.Grouping{}
	known.Units = g
	found, err := dataset.SurveyAs(dir, known)
	if err != nil {
		return nil, "", err
	}
	f := &dataFacts{Notice: ownersNotice, Found: found, Problems: found.Problems().Texts()}
	for _, p := range found.People {
		f.Problems = append(f.Problems, p.Detail())
	}
	if !known.FindPeople || known.Slices.Count > 0 {
		units, err := g.Foresee(sourceOf(found))
		if err != nil {
			return nil, "", err
		}
		f.Units, f.Problems = units.Len(), append(f.Problems, units.Remarks()...)
	}
	if err := sourceOf(found).CheckConflicts(dataset.Train); err != nil {
		f.Problems = append(f.Problems, wouldBeRefused+err.Error())
	}
	if f.Problems == nil {
		f.Problems = []string{}
	}
	return f, terminal.Harmless(f.text()), nil
}

// Advised returns the problems that come with settings, whose flags the command line names.
func (f *dataFacts) Advised() problem.List { return f.People }

// mostPairs of equal images are printed: a folder that holds another one's copy has thousands.
const mostPairs = 20

func (f *dataFacts) text() string {
	var t terminal.Table
	fmt.Fprintf(&t, "%s\n%s: %s of kind %s %s\n", f.Notice, f.Folder, terminal.Count(f.Images, "image"), f.Kind, f.Labelling())
	for _, line := range f.Lines() {
		t.Row("read as", "%s", line)
	}
	for _, s := range f.Sizes {
		t.Row(fmt.Sprintf("%d wide, %d high", s.Width, s.Height), "%s", terminal.Count(s.Images, "image"))
	}
	for _, c := range []int{1, 3} {
		if n := f.Channels[c]; n > 0 {
			t.Row(map[int]string{1: "grey", 3: "RGB"}[c], "%s", terminal.Count(n, "image"))
		}
	}
	if f.Units > 0 {
		t.Row("units", "%d", f.Units)
	}
	if f.Colourless > 0 {
		t.Row("RGB without colours", "%s", terminal.Count(f.Colourless, "image"))
	}
	t.Row("held out", "%s", terminal.Count(f.TestImages, "image"))
	for i, class := range f.Classes {
		if f.HasClasses() {
			t.Row("class "+norm.NFC.String(class), "%s", terminal.Count(f.Counts[i], "image"))
		}
	}
	schema := f.Attributes.Schema()
	for j, counts := range f.AttributeCounts {
		text, unknown := "", f.Images
		for level, n := range counts {
			text, unknown = text+fmt.Sprintf("%s: %s; ", schema[j].Values[level], terminal.Grouped(n)), unknown-n
		}
		t.Row("label "+schema[j].Name, "%sunknown: %s", text, terminal.Grouped(unknown))
	}
	if f.Annotations != nil {
		t.Row("regions", "%s", f.Annotations.Tally())
	}
	for _, c := range f.Conflicts[:min(len(f.Conflicts), mostPairs)] {
		t.Row("equal", "%s and %s, under different labels", c.First, c.Second)
	}
	if more := len(f.Conflicts) - mostPairs; more > 0 {
		t.Row("", "and %s more, which --json lists", terminal.Count(more, "pair"))
	}
	for _, u := range f.Unreadable {
		t.Row("cannot be used", "%s %s", u.File, u.Reason)
	}
	for _, p := range f.Problems {
		fmt.Fprintf(&t, "! %s\n", p)
	}
	return t.String()
}
