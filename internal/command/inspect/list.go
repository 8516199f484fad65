package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
)

// fileList is what a run reads. The privacy guarantee's neighbours are defined on it.
type fileList struct {
	Notice   string       `json:"notice"`
	Files    []listedFile `json:"files"`
	Problems []string     `json:"problems"`

	digests bool // the images are transformed as a run's
}

type listedFile struct {
	File   string `json:"file"`
	Class  string `json:"class"` // with several labels, all that are known in one line
	Unit   string `json:"unit"`
	Split  string `json:"split"`
	Images int    `json:"images"` // more than one for a volume
	// Digest is dataset.Opened.Digest. Only a config says what a run reads.
	Digest string `json:"digest,omitempty"`
	// Labels holds the known labels, if there are several.
	Labels map[string]string `json:"labels,omitzero"`
}

// ListConfig lists each file that a run of a config would read, with its class, unit, split and digest,
// for the owner alone. A folder, if given, takes the place of the config's.
func ListConfig(d config.Data, folder string) (value any, text string, err error) {
	if d.Drawn() {
		return nil, "", fmt.Errorf("images of kind %s are drawn, so there are no files to list", d.Kind)
	}
	g, err := inputs.Grouping(d, folder)
	if err == nil {
		folder, err = inputs.Folder(d, folder)
	}
	if err != nil {
		return nil, "", err
	}
	return list(inputs.Source(d, folder), g, true)
}

// ListFolder is ListConfig for the layout that init would propose.
func ListFolder(dir string, known Known, g dataset.Grouping) (value any, text string, err error) {
	known.Units = g
	found, err := dataset.SurveyAs(dir, known)
	if err != nil {
		return nil, "", err
	}
	s := sourceOf(found)
	if a := found.Annotations; a != nil && a.Kinds != nil {
		s.Annotations, s.LeaveOut = &a.Spec, s.LeaveOut || a.Unusable != nil
	}
	s.Transform = dataset.Transform{ // which fits every image
		Window: dataset.Window{Own: dataset.WindowMinMax}, Background: dataset.White, Channels: dataset.Grey, Resize: [2]int{1, 1},
	}
	return list(s, g, false, found.Questions.Texts()...)
}

func sourceOf(found *dataset.Found) dataset.Source {
	return dataset.Source{Kind: found.Kind, Folder: found.Folder, Layout: found.Layout, Classes: found.Classes, LeaveOut: len(found.Unreadable) > 0}
}

const wouldBeRefused = "a private run would be refused: "

func list(s dataset.Source, g dataset.Grouping, digests bool, problems ...string) (value any, text string, err error) {
	l := &fileList{Notice: ownersNotice, Problems: append([]string{}, problems...), digests: digests}
	train, err := s.Open(dataset.Train)
	if err != nil {
		return nil, "", err
	}
	if err := l.add(s, train, g, "train"); err != nil {
		l.Problems = append(l.Problems, wouldBeRefused+err.Error())
	}
	test, err := s.Open(dataset.Test)
	if err == nil {
		err = l.add(s, test, g, "test")
	}
	if err != nil && !errors.Is(err, dataset.ErrNoHeldOut) {
		l.Problems = append(l.Problems, "a private run cannot score on the held-out images: "+err.Error())
	}
	return l, terminal.Harmless(l.text()), nil
}

// add lists a split even if a run would refuse it, and returns that refusal.
func (l *fileList) add(s dataset.Source, o *dataset.Opened, g dataset.Grouping, split string) error {
	names, err := g.Names(o)
	if err != nil {
		names = make([]string, o.Len())
	}
	schema := s.Layout.Attributes.Schema()
	for i, unit := range names {
		if i == 0 || o.Path(i) != o.Path(i-1) {
			f := listedFile{File: o.Path(i), Class: o.Classes()[o.Label(i)], Unit: unit, Split: split}
			if schema != nil {
				f.label(s.Layout.Table.Label, schema, o.Attributes[i])
			}
			if l.digests {
				f.Digest = fmt.Sprintf("%x", o.Digest(i))
			}
			l.Files = append(l.Files, f)
		}
		l.Files[len(l.Files)-1].Images++
	}
	for _, f := range o.LeftOut {
		l.Problems = append(l.Problems, fmt.Sprintf("left out of %s: %s %s", split, f.File, f.Reason))
	}
	units, err := g.Of(o)
	if err != nil {
		return err
	}
	return g.CheckNeighbours(o, units)
}

func (f *listedFile) label(classColumn string, schema attributes.Schema, row attributes.Row) {
	var pairs []string
	f.Labels = map[string]string{}
	add := func(name, value string) { f.Labels[name], pairs = value, append(pairs, name+"="+value) }
	if classColumn != "" {
		add(classColumn, f.Class)
	}
	for j, a := range schema {
		if row[j] != attributes.Unknown {
			add(a.Name, a.Values[row[j]])
		}
	}
	f.Class = strings.Join(pairs, ", ")
}

func (l *fileList) text() string {
	var b strings.Builder
	cell := func(text string) string {
		if strings.ContainsAny(text, "\t\n\v\f") || !utf8.ValidString(text) {
			return strconv.Quote(text)
		}
		return cmp.Or(text, "?")
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s\nfile\tclass\tunit\tsplit\timages%s\n", l.Notice, map[bool]string{true: "\tdigest"}[l.digests])
	for _, f := range l.Files {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", cell(f.File), cell(f.Class), cell(f.Unit), f.Split, strings.TrimSpace(fmt.Sprintf("%d\t%.32s", f.Images, f.Digest)))
	}
	w.Flush()
	for _, p := range l.Problems {
		fmt.Fprintf(&b, "! %s\n", p)
	}
	return b.String()
}
