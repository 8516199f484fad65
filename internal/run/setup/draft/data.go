package draft

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

//go:embed data.yaml.tmpl
var dataTemplate string

// dataValues are what only the section data of the template names.
type dataValues struct {
	Layout       layout.Layout
	Reading      []string // the layout in words
	Units        dataset.Grouping
	Grouped      bool   // by Units, or as the slices of volumes
	ReadOff      string // the keys that follow from the images
	SkipChecks   []string
	CopiesOnce   bool
	Manifest     string
	UnitFallback string
	Protects     string
	Repeat       bool
	AnswerFor    string
	Attributes   []attributes.Column
}

func (d *draft) dataValues() dataValues {
	var reading []string
	if d.found.Attributes == nil { // which speak for themselves
		reading = d.found.Lines()
	}
	y := d.found.Layout
	if d.settings.Data.Annotations != nil {
		y.Slices = y.Slices.WithMasks()
	}
	return dataValues{Layout: y, Attributes: d.found.Attributes, Reading: reading, Units: d.grouping, Grouped: d.grouped(), ReadOff: d.readOff(), SkipChecks: d.skippedChecks(), Manifest: d.manifest, UnitFallback: d.UnitFallback, Protects: d.Protects, Repeat: d.rehearses(), AnswerFor: d.answerFor(), CopiesOnce: d.countsCopiesOnce()}
}

// countsCopiesOnce is false for an owner who overrules the check copies, and so wants every file read.
func (d *draft) countsCopiesOnce() bool { return !d.Public && !d.skips(config.CheckCopies) }

func (d *draft) grouped() bool { return d.grouping != dataset.Grouping{} || d.found.Slices.Count > 0 }

// readOff lists the keys that the survey may have filled in.
func (d *draft) readOff() string {
	y, keys := d.found.Layout, []string{"kind", "folder"}
	for _, k := range []struct {
		name    string
		written bool
	}{
		{"archives", y.Archives != ""}, {"split", y.Split.Train != ""}, {"table", y.Table.File != ""}, {"join", y.Join != nil}, {"attributes", d.found.Attributes != nil}, {"annotations", d.found.Annotations != nil}, {"paths", y.Paths != ""}, {"ignore", len(y.Ignore) > 0}, {"skip_dicom", len(y.SkipDICOM) > 0},
		{"slices", y.Slices != d.Known.Slices}, {"answer_for", d.AnswerFor == "" && d.found.AnswerFor != ""},
	} {
		if k.written {
			keys = append(keys, k.name)
		}
	}
	return strings.Join(keys, ", ") + ",\n  # class_names, transform and, below, image"
}

// surveyData begins a draft with what a folder holds.
func surveyData(dir string, o Options) (*draft, error) {
	folder, err := disk.Abs(dir)
	if err != nil {
		return nil, err
	}
	if o.Known == nil {
		o.Known = new(dataset.Known)
	}
	margins, ok := config.Margins(o.CropMargins).Percent()
	if !ok {
		return nil, terminal.Usage(terminal.Public(fmt.Errorf("--crop-margins %s, unlike %q", config.MarginsForm, o.CropMargins)))
	}
	crop := func(height, width *int) {
		box := dataset.Transform{CropMargins: margins}.WithinMargins(*height, *width)
		*height, *width = box.Dy(), box.Dx()
	}
	known := *o.Known
	grouping := o.grouping()
	known.Units = grouping
	known.ForClassifier = o.Method == methodDirect && o.mayUseEncoder()
	var images []dataset.Traits
	known.Each = func(t dataset.Traits) {
		crop(&t.Height, &t.Width)
		images = append(images, t)
	}
	found, err := dataset.SurveyAs(folder, known)
	if err != nil {
		return nil, terminal.Usage(err)
	}
	for i := range found.Sizes {
		crop(&found.Sizes[i].Height, &found.Sizes[i].Width)
	}
	if within, err := filepath.Rel(folder, found.Folder); err == nil && within != "." {
		dir = filepath.Join(dir, within)
	}
	d := &draft{Options: o, found: found, dir: dir, grouping: grouping}
	if d.Name == "" {
		d.Name = nameOf(folder)
	}
	if err := d.checkAnswers(); err != nil {
		return nil, terminal.Usage(err)
	}
	if err := d.findUnits(images); err != nil {
		return nil, terminal.Usage(err)
	}
	return d, nil
}

// findUnits groups the surveyed images.
func (d *draft) findUnits(images []dataset.Traits) (err error) {
	g, table := d.grouping, config.Table{File: d.found.Table.File}
	if g.File, err = inputs.UnitFile(config.Data{Units: g.File, UnitColumn: g.Column, Table: table}, d.found.Folder); err != nil {
		return err
	}
	if d.Units != "" && g.File != disk.Join(d.found.Folder, d.Units) {
		if d.grouping.File, err = fromConfig(d.Units, d.Beside); err != nil {
			return err
		}
	}
	d.units, err = d.found.ByUnit(images, g)
	return err
}

// askOfLayout refuses a folder of which it is unclear how it is read.
func (d *draft) askOfLayout() error {
	questions := d.found.Questions
	if a := d.found.Annotations; a != nil {
		questions = slices.Concat(questions, a.Questions)
	}
	if len(questions) > 0 {
		return terminal.Usage(fmt.Errorf("%s: %w", d.found.Folder, errors.Join(questions...)))
	}
	return nil
}

// ask refuses what only the owner can decide. Names of classes become public: those of a
// table may hold what is true of one person, or what somebody typed.
func (d *draft) ask() error {
	if err := d.askOfLayout(); err != nil || d.Public {
		return err
	}
	if names := d.namesToIgnore(); len(names) > 0 {
		return terminal.Usage(problem.NamedFolders.Errorf("%s has folders without images, which the config would name for all to read so that they are left out: %s. Move them away or, where anybody may know the name, say --ignore NAME",
			d.found.Folder, strings.Join(names, ", ")))
	}
	questions := d.found.RareLabels(d.units, maxFew, d.unitName())
	for _, q := range []error{d.askOfClasses(), d.askOfKinds(), d.askOfPlaces()} {
		if q != nil {
			questions = append(questions, q)
		}
	}
	undecided := slices.CompactFunc(d.undecided, func(a, b error) bool { return a.Error() == b.Error() })
	if a := d.found.Annotations; a != nil {
		undecided = slices.Concat(undecided, a.Undecided)
	}
	for _, q := range undecided {
		questions = append(questions, fmt.Errorf("settings are published without noise, and a few %ss decide %w", d.unitName(), q))
	}
	if questions == nil {
		return nil
	}
	return terminal.Usage(fmt.Errorf("%s: %w", d.found.Folder, errors.Join(questions...)))
}

// namesToIgnore are the names of folders that the config would hold though nobody gave them, but for
// those that any collection has.
func (d *draft) namesToIgnore() (names []string) {
	for _, name := range d.found.Ignore {
		rest := strings.TrimSuffix(strings.ToLower(name), "*")
		for _, class := range d.found.Classes {
			rest = strings.ReplaceAll(rest, strings.ToLower(class), "")
		}
		given := slices.Contains(d.Known.Ignore, name) || slices.ContainsFunc(d.Known.Annotations.Places, func(place string) bool {
			return slices.Contains(strings.FieldsFunc(place, func(r rune) bool { return r == '/' || r == '=' }), name)
		})
		if !strings.HasPrefix(name, "*") && !given && !besideImages.MatchString(rest) && !besideImages.MatchString(strings.ToLower(name)) {
			names = append(names, fmt.Sprintf("%q", name))
		}
	}
	return names
}

// besideImages are names that tell of nobody: what usually lies beside images.
var besideImages = regexp.MustCompile(`^[-_ .]*((masks?|ground|truths?|gt|seg|segmentations?|annotations?|ann|dir|manual|overlays?|lab|labels?(t[rs])?|train|training|test|val|validation|binary|class|object|trimaps?|boxes|bbox(es)?|captions?|notes?|docs?|documents?|documentation|readme|licen[cs]es?|info|meta|metadata|data|raw|images?|texts?|txt|csv|xml|json|ya?ml|tables?|lists?|splits?|scripts?|code|src|tools?|models?|results?|reports?|logs?|misc|other|old|backup|te?mp)[-_ .]*)*$`)

// unitName is the word for what the nominal size counts.
func (d *draft) unitName() string {
	if d.grouped() {
		return "unit"
	}
	return "image"
}

// problems are for the owner alone.
func (d *draft) problems() (all problem.Notes) {
	for _, p := range d.found.Problems() {
		// What the draft has settled is no problem any more.
		if problem.MixedSizes.In(p) || problem.MixedColours.In(p) || problem.Copies.In(p) && d.countsCopiesOnce() && !d.grouped() ||
			d.transform.Upright && problem.Lying.In(p) || d.transform.Window != "" && problem.Deep.In(p) || d.transform.Background != "" && problem.Transparent.In(p) {
			continue
		}
		all = append(all, p)
	}
	for _, note := range d.base.Notes {
		all = append(all, problem.Aside.New(note))
	}
	if d.rehearses() {
		all = append(all, problem.Aside.Errorf("this is a rehearsal: the %s are repeated, and get the adapters and the noise of %s", terminal.Count(len(d.units), d.unitName()), terminal.Grouped(d.nominal)))
	} else if n := cmp.Or(d.cohort.Units, len(d.units)); 2*n < d.nominal || n > 2*d.nominal {
		all = append(all, problem.NominalIsOff.Errorf("there are %s, and %d are declared: ε still holds, but the settings and the forecast assume the declared number; give a nearer number with --nominal-size", terminal.Count(n, d.unitName()), d.nominal))
	}
	if d.Public && d.found.TestImages == 0 {
		all = append(all, problem.Aside.New("there is no held-out split: a run on public images scores its classifiers on one, so add test images, or leave out --public"))
	}
	return all
}

// Owner is what only the owner of private images may read: it goes to the terminal.
func (d *Draft) Owner() string {
	var b strings.Builder
	f, whose := d.Found, ""
	if !d.Spec.Data.Public {
		whose = " (the counts below are exact, so keep them private)"
	}
	fmt.Fprintf(&b, "%s%s:\n", f.Folder, whose)
	fmt.Fprintf(&b, "  format %q: %s %s, and %s\n", f.Kind, terminal.Count(f.Images, "image"), f.Labelling(), terminal.Count(f.TestImages, "separate test image"))
	for _, line := range f.Lines() {
		fmt.Fprintf(&b, "  read as: %s\n", line)
	}
	if !d.Spec.Data.Public && f.Attributes != nil {
		b.WriteString("  the config makes the names, values and bins of these labels public\n")
	}
	if !d.Spec.Data.Public && f.HasClasses() {
		fmt.Fprintf(&b, "  these class names will be published with the results: %s\n", strings.Join(f.Classes, ", "))
	}
	if a := f.Annotations; a != nil {
		fmt.Fprintf(&b, "  the categories%s: %s\n", map[bool]string{false: ", whose names the config makes public"}[d.Spec.Data.Public], a.Tally())
	}
	for i, s := range f.Sizes {
		if i == maxListed {
			fmt.Fprintf(&b, "  and %s more\n", terminal.Count(len(f.Sizes)-i, "size"))
			break
		}
		fmt.Fprintf(&b, "  %s of %dx%d (height x width)\n", terminal.Count(s.Images, "image"), s.Height, s.Width)
	}
	for i, u := range f.Unreadable {
		if i == maxListed {
			fmt.Fprintf(&b, "  and %s more\n", terminal.Count(len(f.Unreadable)-i, "file"))
			break
		}
		fmt.Fprintf(&b, "  %s %s\n", u.File, u.Reason)
	}
	for _, p := range d.Problems {
		fmt.Fprintf(&b, "  %s\n", p)
	}
	return terminal.Harmless(b.String())
}

// Kinds returns what anybody may know of the problems that Owner tells of.
func (d *Draft) Kinds() []problem.Kind {
	var all []error
	for _, u := range d.Found.Unreadable {
		all = append(all, u.Err())
	}
	return problem.KindsOf(append(all, d.Problems...)...)
}

// maxListed is how many sizes and files are printed.
const maxListed = 5
