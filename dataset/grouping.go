package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path"
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Grouping says what tells which images belong together. The zero value makes each image or volume a
// unit of its own.
type Grouping struct {
	// File is a table with a row for each image, in any order. One of its columns says which
	// image it is, and one names its unit, such as a patient.
	File string
	// Column is the one that names the units; "" stands for unit or, without a column of that
	// name, for the only one that is called after persons, such as patient_id.
	Column string
	// Folder makes one unit of all images in folders of one name, without a file: 1 stands for
	// the folders that the images lie in, 2 for the ones above these, and so on.
	Folder int
	// Tag makes one unit of the DICOM files that share it: PatientID, StudyInstanceUID, SeriesInstanceUID or SOPInstanceUID.
	Tag string
	// Pattern says where a file's name holds its unit, such as UNIT_slice*.
	Pattern string
	// Array names the numpy array that holds the unit of each training image.
	Array string
	// EmptyIsOwn makes each image with an empty cell in File a unit of its own.
	EmptyIsOwn bool
	// Lenient makes each file a unit of its own for which the rest names none.
	Lenient bool
}

// Of are the units of a data set's images. Its errors hold no text of a file, which may name
// people, and not the number of images.
func (g Grouping) Of(d Dataset) (*Units, error) {
	o, ok := d.(*Opened)
	if !ok || o.whole == nil {
		return g.of(rosterOf(d))
	}
	u, err := g.Of(o.whole)
	if err != nil {
		return nil, err
	}
	return u.restrictedTo(o.kept), nil
}

// Names are the names of the units, one for each image, for the owner alone. A file that is a unit
// of its own is named by its path.
func (g Grouping) Names(o *Opened) ([]string, error) {
	if o.whole != nil {
		names, err := g.Names(o.whole)
		return pick(names, o.kept), err
	}
	u, err := g.ofFiles(rosterOf(o))
	if err != nil {
		return nil, err
	}
	names := make([]string, o.Len())
	for image, file := range imagesInFiles(o.Len(), o.Names) {
		if names[image] = o.Path(image); u.nameOf != nil {
			names[image] = u.nameOf(file)
		}
	}
	return names, nil
}

// Foresee is Of for images that are not decoded yet. Which of them will be left out is not
// known then, so that some may lack a unit. A volume counts as one image.
func (g Grouping) Foresee(s Source) (*Units, error) {
	if s.Kind != KindFolder {
		l, err := s.readArrays(Train) // as the files have them, of any size
		if err != nil {
			return nil, err
		}
		return g.of(roster{n: len(l.labels), names: l.volumeNames(Train), arrays: &s})
	}
	l, err := s.list(Train)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	files, skipped := skipKinds(l, dicomFiles(l), s.Layout)
	skipped = append(skipped, pickSequences(l, s.Layout)...)
	r := roster{names: make([]string, 0, len(l.Images)), unsure: s.LeaveOut, source: &s, series: seriesOf(files), leftOut: skipped}
	for _, f := range l.Images {
		if s.LeaveOut && (f.Unusable != "" || !datadir.MayBeImage(f.Path)) {
			r.leftOut = append(r.leftOut, f.Path)
		} else {
			r.names = append(r.names, f.Path)
		}
	}
	r.n = len(r.names)
	return g.of(r)
}

// of groups the images of a roster, and discards the names of the units.
func (g Grouping) of(r roster) (*Units, error) {
	u, err := g.ofFiles(r)
	if err != nil {
		return nil, err
	}
	if u.nameOf = nil; len(u.images) < r.n && !r.unsure { // each slice joins the unit of its file
		ofFile, labels := u.ofImages(), make([]uint32, r.n)
		for image, file := range imagesInFiles(r.n, r.names) {
			labels[image] = uint32(ofFile[file])
		}
		sliced := Grouped(labels)
		u.images, u.starts = sliced.images, sliced.starts
	}
	return u, nil
}

// named groups a roster of files.
func (g Grouping) named(r roster) (*Units, error) {
	if !g.Lenient || r.unsure {
		return g.declared(r)
	}
	r.unsure = true
	u, err := g.declared(r)
	if err != nil || len(u.images) == r.n {
		return u, err
	}
	c := newCollector(r.n)
	for i := range r.n {
		c.add(i, i, cmp.Or(u.nameOf(i), r.ownUnit(i)))
	}
	return c.units(), nil
}

func (g Grouping) declared(r roster) (*Units, error) {
	switch {
	case g.File != "" && r.split == Test:
		return g.readHeldOut(r)
	case g.File != "":
		return g.read(r)
	case g.Folder > 0:
		return byFolder(r, g.Folder)
	case g.Tag != "":
		return byTag(r, g.Tag)
	case g.Pattern != "":
		return byPattern(r, g.Pattern)
	case g.Array != "":
		return byArray(r, g.Array)
	}
	return EachImage(r.n), nil
}

// roster is what there is to know of a data set's images without their pixels.
type roster struct {
	n         int
	names     []string // their paths, CLASS/FILE; nil for images that have numbers only
	leftOut   []string // the paths of files that were left out
	unsure    bool     // some may still be left out
	source    *Source  // of an image folder
	arrays    *Source  // of the other kinds
	series    []series // of DICOM files, also those that are not read
	split     Split
	root      string   // the folder at which names begin
	trained   []string // the paths of the training images, where a unit file serves held-out ones
	testTable bool     // the unit file has held-out images alone
}

// files is the roster with each volume once.
func (r roster) files() roster {
	if r.names != nil {
		r.names = slices.Compact(slices.Clone(r.names))
		r.n = len(r.names)
	}
	if r.arrays != nil { // tables know their volumes by numbers
		r.names = nil
	}
	return r
}

// imagesInFiles yields the indices of n images, each with the index of its file.
func imagesInFiles(n int, names []string) iter.Seq2[int, int] {
	return func(yield func(image, file int) bool) {
		file := -1
		for i := range n {
			if i == 0 || names == nil || names[i] != names[i-1] {
				file++
			}
			if !yield(i, file) {
				return
			}
		}
	}
}

func rosterOf(d Dataset) roster {
	r := roster{n: d.Len()}
	if o, ok := d.(*Opened); ok {
		r.names, r.source, r.arrays = o.Names, o.source, o.arrays
		r.split, r.root, r.series, r.leftOut = o.split, o.root, o.series, slices.Clone(o.skipped)
		for _, f := range o.LeftOut {
			r.leftOut = append(r.leftOut, f.File)
		}
	}
	return r
}

// firstOfACount matches names such as 001 and patient1.
var firstOfACount = regexp.MustCompile(`^\D*0*1$`)

// byFolder makes units of folders. Its errors name none.
func byFolder(r roster, level int) (*Units, error) {
	if r.names == nil {
		return nil, errors.New("data.unit_folder is for images in folders: these have numbers only, so that a unit file must say whose they are (data.units)")
	}
	c, folders, firsts := newCollector(r.n), map[string]bool{}, 0
	for i, folder := range r.names {
		if folder = layout.Above(folder, level); folder == "." {
			return nil, fmt.Errorf("there are images that lie less than %s deep in the data folder, so that data.unit_folder: %d names no unit for them", terminal.Count(level, "folder"), level)
		}
		name := table.Clean(path.Base(folder))
		if bad := badUnitName(name); bad != "" {
			return nil, errors.New("a folder that data.unit_folder makes a unit has a name that cannot be one: " + bad)
		}
		c.add(i, i, name)
		if !folders[folder] && firstOfACount.MatchString(name) {
			firsts++
		}
		folders[folder] = true
	}
	u := c.units()
	c.findAlike(u, r.pairOfFiles)
	const many = 10 // folders
	switch n := len(folders) - u.Len(); {
	case n >= many && 2*n > u.Len() && firsts > 1:
		u.merged = &problem.Problem{
			Cause:    "most folders that data.unit_folder makes units are called as one that lies elsewhere, so strangers may count as one",
			Evidence: fmt.Sprintf("%s make %s", terminal.Count(len(folders), "folder"), terminal.Count(u.Len(), "unit")),
			Remedy: "if the numbers begin anew in each class, give each person another name, or list each file's person in a table " +
				"and name it in data.units; if equal names are one person, overrule this check",
			Settings: problem.Keys("data.units"),
		}
	case n > 0:
		u.remarks = append(u.remarks, problem.Strangers.Errorf("data.unit_folder finds %s called as one that lies elsewhere, and makes them one unit: if they are of several people, because numbers begin anew in each class, give each person another name",
			terminal.Count(n, "folder")))
	}
	return u, nil
}

// byPattern makes units of a part of the files' names. Its errors name none.
func byPattern(r roster, pattern string) (*Units, error) {
	if r.names == nil {
		return nil, errors.New("data.unit_pattern is for image files; arrays take data.unit_array or data.units")
	}
	p, err := layout.ParseUnitPattern(pattern)
	if err != nil {
		return nil, err
	}
	c := newCollector(r.n)
	for i, file := range r.names {
		switch name := table.Clean(p.Match(file)); {
		case badUnitName(name) == "":
			c.add(i, i, name)
		case !r.unsure:
			return nil, problem.UnitPattern.Errorf("some images have names that do not match data.unit_pattern %q, and so no unit: rename them, name them in data.ignore, or change the pattern, which must cover the extension too", pattern)
		}
	}
	u := c.units()
	c.findAlike(u, r.pairOfFiles)
	sizes := c.sizes()
	if name := survey.MergedUnit(sizes); name != "" {
		u.merged = &problem.Problem{
			Cause:    "data.unit_pattern seems to make one unit of strangers, whose files have another form of name",
			Evidence: fmt.Sprintf("%s, such as %s", terminal.Count(sizes[name], "file"), r.names[c.names[c.known[name]].places[0]]),
			Remedy:   "rename those files, or list each file's person in a table and name it in data.units",
			Settings: problem.Keys("data.units"),
		}
	}
	return u, nil
}
