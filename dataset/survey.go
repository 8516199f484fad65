package dataset

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// The kinds of data that are read from a folder, as config's data.kind names
// them.
const (
	KindFolder = "folder" // a sub-folder of image files for each class
	KindIdx    = "idx"    // MNIST's file names
	KindNPZ    = "npz"    // numpy arrays of images and labels
	KindCIFAR  = "cifar"  // CIFAR-10's or CIFAR-100's binary batches
	KindStrip  = "strip"  // PNG files of many images one below another, with labels as idx
)

// Found is what Survey finds in a folder. It is for the owner of the data
// alone: all of it but Kind and Classes follows from private images.
type Found struct {
	Kind   string `json:"kind"`
	Folder string `json:"folder"`
	// Classes are the names in the order of the labels; where the data have
	// none, the numbers from 0 to the largest label.
	Classes []string `json:"classes"`
	// Words says that the classes are called as the labels are, in an array, a table or the names of
	// files: who publishes the names publishes these.
	Words  bool   `json:"-"`
	Counts []int  `json:"counts"` // of each class's images, those that cannot be read left out
	Images int    `json:"images"` // the sum of Counts
	Sizes  []Size `json:"sizes"`  // of the images, the commonest first
	// Channels counts the images that are grey (1) and RGB (3).
	Channels map[int]int `json:"channels"`
	// Unreadable are the files that cannot be used, each with the reason.
	Unreadable []Unreadable `json:"unreadable,omitempty"`
	// Conflicts are images that are equal, pixel for pixel, under different
	// labels; Repeated counts those that are equal to an earlier one of their
	// own label, and of another unit.
	Conflicts []Conflict `json:"conflicts,omitempty"`
	Repeated  int        `json:"repeated,omitempty"`
	// Copy is the first pair that Repeated counts.
	Copy *Conflict `json:"copy,omitempty"`
	// AnswerFor is the Source.AnswerFor that suits the labels.
	AnswerFor string `json:"answer_for,omitempty"`
	// TestImages is the size of the held-out split, 0 if there is none.
	TestImages int `json:"test_images"`
	Shades
	// Layout is how an image folder is read, and Questions what its owner must say before it is.
	layout.Layout
	Questions problem.Notes `json:"questions,omitempty"`
	Remarks   problem.Notes `json:"remarks,omitempty"` // on names and tables
	// AttributeCounts are the images with each value of each of the Attributes.
	AttributeCounts [][]int `json:"attribute_counts,omitempty"`
	// Annotations are the masks or boxes that are read; nil: none.
	Annotations *FoundAnnotations `json:"annotations,omitempty"`
	// People are the signs that one person or photograph lies in several units, with the settings that join them.
	People problem.List `json:"-"`
	// Evidence is what RareLabels counts.
	Evidence survey.Evidence `json:"-"`
}

// Size is a size of images and how many have it.
type Size struct {
	Height int `json:"height"`
	Width  int `json:"width"`
	Images int `json:"images"`
}

// Unreadable is a file that cannot be used.
type Unreadable struct {
	File   string       `json:"file"`   // its path within the folder, with slashes
	Reason string       `json:"reason"` // "is truncated"
	Kind   problem.Kind `json:"-"`
}

func unreadable(file string, err error, usual problem.Kind) Unreadable {
	return Unreadable{file, err.Error(), problem.KindsOf(usual.Default(err))[0]}
}

// Err returns the file's name and the reason as an error.
func (u Unreadable) Err() error { return u.Kind.New(u.File + " " + u.Reason) }

// Conflict is a pair of equal images under different labels.
type Conflict struct {
	First  string `json:"first"` // the image's name: its path, or its index
	Second string `json:"second"`
}

// surveyor gathers what Found tells of images, one after another.
type surveyor struct {
	found *Found
	each  func(Traits)
	units []int // of the images to come; nil: each is its own
	sizes map[[2]int]int
	seen  map[[sha256.Size]byte]sighting
}

type sighting struct {
	name        string
	class, unit int
}

func newSurveyor(kind, dir string) *surveyor {
	return &surveyor{
		found: &Found{Kind: kind, Folder: dir, Channels: map[int]int{}},
		sizes: map[[2]int]int{}, seen: map[[sha256.Size]byte]sighting{},
	}
}

func (s *surveyor) add(name string, class int, p summary) {
	f := s.found
	if p.Unrotated {
		if f.Lying++; f.Lying == 1 {
			f.FirstLying = name
		}
	}
	unit := f.Images
	if s.units != nil {
		unit = s.units[f.Images]
	}
	if s.each != nil {
		s.each(p.traits(name, class))
	}
	f.Counts[class]++
	f.Images++
	f.Channels[p.Colours]++
	f.Shades.add(name, p.Tone)
	s.sizes[[2]int{p.H, p.W}]++
	first, again := s.seen[p.Sum]
	switch {
	case !again:
		s.seen[p.Sum] = sighting{name, class, unit}
	case first.class == class && (first.unit == unit || first.name == name): // they are protected as one
	case first.class == class:
		if f.Repeated++; f.Copy == nil {
			f.Copy = &Conflict{first.name, name}
		}
	default:
		f.Conflicts = append(f.Conflicts, Conflict{first.name, name})
	}
}

func (s *surveyor) done() *Found {
	for size, n := range s.sizes {
		s.found.Sizes = append(s.found.Sizes, Size{size[0], size[1], n})
	}
	slices.SortFunc(s.found.Sizes, func(a, b Size) int {
		return cmp.Or(b.Images-a.Images, a.Height-b.Height, a.Width-b.Width)
	})
	return s.found
}

// Survey knows the kind of a data folder by its content and says what is in
// it. Files that cannot be used are listed, not refused; a folder that no
// setting makes usable is an error. It decodes every image.
func Survey(dir string) (*Found, error) { return SurveyAs(dir, Known{}) }

// Known is what the owner says of an image folder before it is surveyed.
type Known struct {
	layout.Layout
	Classes []string // in the order of their labels; nil: those that are found
	// FindPeople asks for Found.People. It is for images without declared units.
	FindPeople bool
	// Units, if given, keeps their folders from being proposed as classes, and their table from being called unused.
	Units Grouping
	// Read, unless it is nil, is told how many files have been read, and of how many.
	Read func(done, of int)
	// Each, unless it is nil, is given the traits of each training image in order.
	Each func(Traits)
	// Kept is where it is kept what a survey tells of each file, for the next one.
	Kept Kept
	// Labels, if they have columns, take the place of Table.Label.
	Labels survey.Labels
	// ForClassifier says that a linear classifier is all that will be trained. Volumes then get the slices that suit it,
	// as far as Slices leaves them open.
	ForClassifier bool
	// Annotations are what need not be guessed of masks or boxes.
	Annotations survey.Annotations
}

// SurveyError is why a folder cannot be surveyed. Its text asks for what Known can say, by the flags of 'dploda init'.
type SurveyError struct{ error }

func (e SurveyError) Unwrap() error { return e.error }

// SurveyAs surveys a folder of which something is known. Its errors are SurveyErrors.
func SurveyAs(dir string, known Known) (*Found, error) {
	found, err := surveyAnyKind(dir, known)
	if err != nil {
		return nil, SurveyError{err}
	}
	return found, nil
}

func surveyAnyKind(dir string, known Known) (*Found, error) {
	if len(known.Labels.Columns) > attributes.MaxLabels {
		return nil, survey.ErrManyLabels
	}
	if len(known.Labels.Columns) > 0 {
		known.Table.Label = known.Labels.Columns[0]
	} else if known.Labels.Declared != nil || known.Labels.Skipped != nil {
		return nil, problem.NoLabel.New("name the columns of the labels with --label, since something is declared of them")
	}
	if known.Annotations.None && known.Annotations.Asked() {
		return nil, problem.NoEffect("annotations").New("--annotations none reads no masks or boxes, so the other flags for them cannot apply: leave out one or the other")
	}
	if err := known.Annotations.CheckColumns(); err != nil {
		return nil, err
	}
	if dir = known.inSamples(dir); known.Table != (layout.Table{}) || known.Paths != "" || known.Archives != "" || known.Split.Train != "" {
		return surveyFolder(dir, known)
	}
	dir, kind, err := recognise(dir, known.FollowLinks)
	if err != nil {
		return nil, err
	}
	if kind == KindFolder {
		return surveyFolder(dir, known)
	}
	found, err := surveyArrays(kind, dir, known)
	if known.ForClassifier && problem.Volumes.In(err) && known.Slices.Count == 0 {
		known.Slices = inThreePlanes(known.Slices)
		found, err = surveyArrays(kind, dir, known)
	}
	if err != nil {
		return nil, err
	}
	if options := known.forFiles(found); options != nil {
		var flags []string
		for _, option := range options {
			flags = append(flags, cmp.Or(map[string]string{"annotations": "the flags for masks and boxes"}[option], "--"+option))
		}
		slices.Sort(flags)
		found.Questions = append(found.Questions, problem.NoEffect(options...).Errorf("the images lie in arrays (kind %s), so that %s cannot apply: give such flags only for image files", kind, layout.Joined(flags)))
	}
	if known.FindPeople {
		found.People = Source{Kind: kind, Folder: dir}.unusedUnitArrays(Train, nil)
	}
	return found, nil
}

// forFiles returns the options that are given, of those that only image files take.
func (k Known) forFiles(found *Found) []string {
	var options []string
	annotated := found.Annotations != nil
	flat := found.Slices.Count == 0
	for option, given := range map[string]bool{
		"test": k.Split.Test != nil, "test-table": k.Split.TestTables != nil, "ignore": k.Ignore != nil, "skip-dicom": k.SkipDICOM != nil, "series": k.Series != nil, "sequences": k.Slices.Sequences != "",
		"annotations": k.Annotations.Asked() && (!annotated || k.Annotations.Places != nil || k.Annotations.Columns != nil),
		"slices":      flat && k.Slices.Count != 0, "slice-middle": flat && k.Slices.Middle != 0, "slice-plane": flat && k.Slices.Plane != "",
	} {
		if given {
			options = append(options, option)
		}
	}
	slices.Sort(options)
	return options
}

// recognise is the kind of a data folder, by the names of what is in it, and the folder
// within dir that holds all of it, if one does.
func recognise(dir string, followLinks bool) (at, kind string, err error) {
	files, err := archive.Open(dir, archive.Options{FollowLinks: followLinks})
	if err != nil {
		return "", "", err
	}
	t := datadir.Dir{FS: files, Where: dir}
	defer t.Close()
	is := func(pattern string) bool {
		matches, err := fs.Glob(files, pattern)
		return err == nil && len(matches) > 0
	}
	idx := is("*idx3-ubyte*") // of any name: who reads them says which one is looked for
	var found []string
	for _, k := range []struct {
		kind  string
		there bool
	}{
		{KindIdx, idx},
		{KindCIFAR, is("data_batch_*.bin") || is("train.bin")},
		{KindNPZ, arrayFolder{Dir: t}.holdsArrays()},
		{KindStrip, !idx && is("*-labels-idx1-ubyte*")},
	} {
		if k.there {
			found = append(found, k.kind)
		}
	}
	switch len(found) {
	case 0:
		if inner := t.Inner(); inner != "" && !t.Holds(".", func(at string, _ fs.DirEntry) bool { return datadir.IsTable(at) }) {
			at, kind, err := recognise(t.At(inner), followLinks)
			if kind != KindFolder || !t.Holds(".", func(at string, e fs.DirEntry) bool { return e.Type().IsRegular() && survey.HoldsAnnotation(t, at) }) {
				return at, kind, err
			}
		}
		if (is("*.npz") || is("*.npy")) && !t.Holds(".", func(at string, e fs.DirEntry) bool { return t.IsFolder(at, e) || datadir.MayBeImage(at) }) {
			return dir, KindNPZ, nil // who reads them says what is missing
		}
		return dir, KindFolder, nil
	case 1:
		return dir, found[0], nil
	}
	return "", "", fmt.Errorf("%s holds data of several kinds, %s; leave one of them in the folder", dir, strings.Join(found, " and "))
}

func surveyFolder(dir string, known Known) (*Found, error) {
	p, err := survey.Propose(dir, known.Layout, survey.Given{
		UnitFolder: known.Units.Folder, UnitFile: known.Units.File, UnitColumn: known.Units.Column, Labels: known.Labels, Classes: known.Classes != nil,
		Annotations: known.Annotations,
	})
	if err != nil {
		return nil, err
	}
	if p.Within != "" {
		return surveyFolder(dir+string(os.PathSeparator)+p.Within, known)
	}
	if (len(known.Labels.Columns) > 1 || known.Labels.Declared != nil) && p.Layout.Table.File == "" {
		return nil, problem.NoTable.Errorf("the labels need a table in %s that names the images: say with --table which", dir)
	}
	if known.Slices.Count == 0 && known.Slices != (codec.Slices{}) {
		p.Questions = append(p.Questions, problem.Volumes.New("--slice-middle, --slice-plane and --sequences choose among the slices of volumes: say with --slices how many are read"))
	}
	classes := known.Classes
	if classes == nil {
		if classes = p.Classes; p.OfClasses != nil {
			p.Questions = append(p.Questions, p.OfClasses)
		}
	} else if p.Layout.Table.File != "" && p.Layout.Table.Label == "" {
		p.Questions = slices.DeleteFunc(p.Questions, problem.NotOneHot.In)
	}
	l, err := layout.List(p.Layout, dir, layout.Train, classes)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	s := newSurveyor(KindFolder, dir)
	s.each = known.Each
	s.found.Layout, s.found.Questions, s.found.Remarks = p.Layout, p.Questions, append(p.Remarks, survey.AlikeClasses(l.Classes)...)
	s.found.Evidence = p.Evidence
	s.found.Words = p.Layout.Table.File != "" || strings.Contains(path.Base(p.Layout.Paths), "CLASS")
	s.found.Classes, s.found.Counts = l.Classes, make([]int, len(l.Classes))
	series := s.found.selectDICOM(l)
	if suited := s.found.classifierSlices(l, series); known.ForClassifier && suited != known.Slices {
		known.Slices, known.ForClassifier = suited, false
		return surveyFolder(dir, known)
	}
	s.found.AnswerFor = s.found.suitedAnswers(series)
	s.found.askOfSequences(l)
	pickSequences(l, p.Layout)
	if known.FindPeople {
		units := undeclaredUnits(l, series)
		signs := append(survey.People(p.Layout, dir, l, survey.Grouping{Units: units}), peopleInFiles(l, l.Images, units)...)
		s.found.People = trial{Source{Kind: KindFolder, Folder: dir, Layout: p.Layout, Classes: classes}, l}.tried(signs)
		if n, example := survey.Copies(layout.Paths(l.Images), units); n > 0 {
			s.found.People = append(s.found.People, survey.AugmentedCopies(n, example))
		}
	}
	var files []surveyedFile
	annotated := p.Annotations != nil
	for f, p := range known.summaries(l) {
		if p.err != nil {
			s.found.Unreadable = append(s.found.Unreadable, unreadable(f.Path, p.err, problem.Damaged))
			continue
		}
		s.add(f.Path, f.Class, p.summary)
		s.found.countAttributes(f.Attributes)
		if annotated && (files == nil || files[len(files)-1].name != f.Path) {
			files = append(files, surveyedFile{f.Path, p.Grid})
		}
	}
	if files != nil {
		if err := s.found.surveyAnnotations(p, known, l.Root, files); err != nil {
			return nil, err
		}
	}
	test, err := layout.List(p.Layout, dir, layout.Test, classes)
	if errors.Is(err, layout.ErrNoHeldOut) {
		if known.Split.Test != nil || known.Split.TestTables != nil {
			s.found.Remarks = append(s.found.Remarks, problem.NoEffect("test", "test_table").New("--test or --test-table names no image that has a label, so there are no test images"))
		}
		return s.done(), nil
	}
	if err != nil && len(p.Classes) == 1 && known.Split.Train == "" && p.Layout.Table.File == "" { // as for anomaly detection
		err = fmt.Errorf("%w. Only %q has training images: say --train %s to read those alone, or --train . --paths '*/CLASS/*' to train on all folders", err, p.Classes[0], terminal.Quote(p.Layout.Split.Train))
	}
	if err != nil {
		return nil, err
	}
	if s.found.SkipDICOM != nil || s.found.Series != nil {
		skipKinds(test, dicomFiles(test), s.found.Layout)
	}
	pickSequences(test, p.Layout)
	s.found.TestImages = len(test.Images)
	return s.done(), test.Close()
}

// surveyArrays is the survey of the kinds whose files hold many images each.
func surveyArrays(kind, dir string, known Known) (*Found, error) {
	source, classes := Source{Kind: kind, Folder: dir}, known.Classes
	if kind == KindNPZ && known.Slices.Count > 0 {
		source.Layout.Slices = known.Slices
		if known.ForClassifier {
			source.Layout.Slices = inThreePlanes(known.Slices)
		}
	}
	l, err := source.readArrays(Train)
	if err != nil {
		return nil, err
	}
	words := l.names != nil && kind == KindNPZ
	names, most := l.names, 0
	if classes != nil {
		if names, err = l.bind(classes); err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
	}
	for _, label := range l.labels {
		most = max(most, int(label))
	}
	if names == nil {
		names = numbers(most + 1)
	} else if most >= len(names) {
		return nil, problem.OtherClass.Errorf("%s has labels beyond the %d names of its classes", dir, len(names))
	}
	s := newSurveyor(kind, dir)
	s.each = known.Each
	s.found.Classes, s.found.Counts = names, make([]int, len(names))
	if s.found.Words = words; words && classes == nil && survey.ArePeople(names, survey.FewOfAPerson*len(names)) {
		s.found.Questions = append(s.found.Questions, problem.NamedPeople.Errorf("the labels are called like persons, such as %q: the names of classes are published, and those of persons must not be. Label the images by what they show, or name each class that may be known with --class NAME", names[0]))
	}
	s.found.Slices = source.Layout.Slices
	s.found.AnswerFor = s.found.suitedAnswers(nil)
	volumes := l.volumeNames(Train)
	for i, label := range l.labels {
		name := fmt.Sprintf("image %d", i)
		if volumes != nil {
			name = volumes[i]
		}
		s.add(name, int(label), summarize(l.picture(i)))
	}
	test, err := source.readArrays(Test)
	if err != nil {
		return nil, err
	}
	if test != nil {
		s.found.TestImages = len(test.labels) / max(test.perVolume, 1)
	}
	if kind == KindNPZ && volumes == nil {
		err = s.found.surveyArrayAnnotations(l, known)
	}
	return s.done(), err
}

// numbers are the names of labels that have none.
func numbers(n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = strconv.Itoa(i)
	}
	return names
}

// Problems are what a run would refuse, or what is likely a mistake: one
// sentence each, with the remedy.
func (f *Found) Problems() problem.Notes {
	all := slices.Concat(f.Questions, f.Remarks, f.Annotations.problems())
	if n := len(f.Unreadable); n > 0 {
		all = append(all, problem.Aside.Errorf("%s cannot be used: repair or remove, or leave such files out with data.unusable: leave_out", terminal.Count(n, "file")))
	}
	all = append(all, f.aboutEmpty()...)
	if n := len(f.Sizes); n > 1 {
		all = append(all, problem.MixedSizes.Errorf("the images have %d different sizes: bring them to one with data.transform: resize, crop or pad", n))
	}
	if len(f.Channels) > 1 {
		all = append(all, problem.MixedColours.New("some images are grey and some RGB: say what they shall be with data.transform.channels: grey or rgb"))
	}
	if f.Lying > 0 {
		all = append(all, aboutUnrotated(f.Lying, f.FirstLying))
	}
	all = append(append(all, f.aboutDepth()...), f.aboutFlat()...)
	return append(all, f.aboutEqual()...)
}

// aboutEmpty is what there is to say of classes without images.
func (f *Found) aboutEmpty() (all problem.Notes) {
	for class, n := range f.Counts {
		if n == 0 {
			all = append(all, problem.EmptyClass.Errorf("the class %q (label %d) has no image, so its synthetic ones will mean nothing: correct the labels or data.class_names", f.Classes[class], class))
		}
	}
	return all
}

// aboutEqual is what there is to say of equal images.
func (f *Found) aboutEqual() (all problem.Notes) {
	if n := len(f.Conflicts); n > 0 {
		all = append(all, problem.Mislabelled.Errorf("%s of images, equal pixel for pixel, under different labels, such as %s and %s: look whether one is in the wrong class",
			terminal.Count(n, "pair"), f.Conflicts[0].First, f.Conflicts[0].Second))
	}
	if f.Repeated > 0 {
		all = append(all, problem.Copies.Errorf("%s equal, pixel for pixel, to an earlier one of the same class, such as %s and %s: unless they count once (data.copies), the privacy promise is for each copy on its own; remove them, or make them one unit with data.units",
			terminal.Count(f.Repeated, "image"), f.Copy.First, f.Copy.Second))
	}
	return all
}
