package layout

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// listTable lists the images of a part by the bytes of their paths, with the classes that the
// table gives them. Names must be given where each class has a column.
func listTable(t datadir.Dir, y Layout, part Part, names []string) (*Listing, error) {
	if s := y.Split; part == Test && s.Train != "" && len(s.Test)+len(s.TestTables)+len(s.TestColumn) == 0 {
		return nil, noHeldOut(t.Where)
	}
	images, err := t.Images()
	if err != nil {
		return nil, err
	}
	split, file := SplitOf(t, y, images), slashed(y.Table.File)
	byRow := split.TestColumn != "" || len(split.TestTables) > 0
	var conflict error
	if part == Test && len(split.Test) > 0 && path.Dir(file) == path.Clean(split.Train) {
		own := path.Join(Unescape(split.Test[0]), path.Base(file))
		if _, err := fs.Stat(t, own); err == nil {
			if (Split{Train: split.Train}).Trains(path.Dir(own)) {
				conflict = fmt.Errorf("both %s and %s may label the held-out images: keep their rows in the first, and remove the second", file, own)
			}
			file, byRow, split = own, false, Split{Train: split.Train, Test: split.Test[:1]}
		}
	}
	trains, heldOut := split.filter(".", Train), split.filter(".", Test)
	images = slices.DeleteFunc(images, func(f datadir.File) bool {
		dir := path.Dir(f.Path)
		return !(part == Test && heldOut(dir) || (part == Train || byRow) && trains(dir))
	})
	r := &labelReader{
		Listing: &Listing{Dir: t, Images: images, conflict: conflict}, part: part, spec: y.Table, split: split, names: names, declared: y.Attributes, joins: y.Join,
		matcher: NewMatcher(Paths(images), nil), texts: make([]string, len(images)), heldOut: make([]bool, len(images)),
	}
	if part == Test && len(split.Test) > 0 && len(split.TestTables) > 0 {
		for _, f := range images {
			r.inTestFolder = append(r.inTestFolder, heldOut(path.Dir(f.Path)) && !inTrainFolder(f.Path))
		}
	}
	for i, name := range append([]string{file}, split.TestTables...) {
		if err := r.read(slashed(name), i > 0); err != nil {
			return nil, fmt.Errorf("%s/%s: %w", t.Where, name, err)
		}
	}
	n := 0
	for i, f := range images {
		if f.Unusable == "" && r.texts[i] == "" {
			f.Unusable = NoRow
		}
		held := r.heldOut[i] || heldOut(path.Dir(f.Path))
		// Many collections have held-out images without labels.
		if part == Train && (!held || f.Unusable == Contested || f.Unusable == inBothParts) || part == Test && held && f.Unusable != NoRow && f.Unusable != Contested {
			images[n], r.texts[n] = f, r.texts[i]
			n++
		}
	}
	if r.Images = images[:n]; n == 0 && part == Test {
		return nil, noHeldOut(t.Where)
	}
	r.label(r.texts, names, "has a class in the table that data.class_names does not hold")
	return r.Listing, nil
}

func slashed(file string) string { return path.Clean(strings.ReplaceAll(file, `\`, "/")) }

// What a table may have against an image.
const (
	NoRow          = "has no class in the table; give it a row, name such files in data.ignore, or move them away"
	twoClasses     = "has two classes in the table; keep one of its rows"
	inBothParts    = "is held out by one row of the table and not by another; keep one of them"
	notOneHot      = "has another value than 0 and 1 in the columns of the classes"
	severalClasses = "is of several classes; an image can be of one"
	// Contested cannot be left out: whether it is trained on would depend on another image.
	Contested = "is called like another image in a row of the table; put the folder in front of the names there, or name such files in data.ignore"
)

// labelReader gathers what tables say of the images of a listing.
type labelReader struct {
	*Listing
	part     Part
	spec     Table
	split    Split
	names    []string
	declared attributes.Columns
	joins    []Join
	matcher  *Matcher
	texts    []string // each image's class
	heldOut  []bool
	// inTestFolder is set where test images have both folders and tables of their own.
	inTestFolder []bool
}

// matchedTable is the names in a table, and the sorted images that they were matched against.
type matchedTable struct {
	file          string
	test          bool
	cells, images []string
	taken         []pairing
}

// scope is the folder that a table is for: its own if it lies among its images, and else all.
func (t matchedTable) scope() Split {
	own := Split{Train: path.Dir(t.file)}
	if len(t.images) == 0 || !own.Trains(path.Dir(t.images[0])) {
		return Split{Train: "."}
	}
	return own
}

// TablesBeside are the other tables whose rows name images of the listing.
func (l *Listing) TablesBeside(file string) (files []string) {
	for _, t := range l.tables {
		if t.file != slashed(file) && len(t.taken) > 0 {
			files = append(files, t.file)
		}
	}
	return files
}

// pairing is a row and an image that took it.
type pairing struct{ row, image int }

func (r *labelReader) noteConflict(format string, args ...any) {
	if r.conflict == nil {
		r.conflict = fmt.Errorf(format, args...)
	}
}

// verdict is what a row says of its image.
type verdict struct {
	class, unusable string
	heldOut         bool
	attributes      attributes.Row
}

func (v verdict) equal(w verdict) bool {
	return v.class == w.class && v.unusable == w.unusable && v.heldOut == w.heldOut && slices.Equal(v.attributes, w.attributes)
}

// read applies the table of labels or, with test, one of held-out images, which need have no labels.
func (r *labelReader) read(file string, test bool) error {
	cells, verdicts, hidden, err := r.rows(file, test)
	if err != nil {
		return err
	}
	var taken []pairing
	seen := make([]*verdict, len(r.Images))
	blockers := r.match(cells, r.spec.Match, func(row int, images []int, stray bool) {
		v := verdicts[row]
		// In CheXpert all paths end alike, so that train/p1/study1/view1.jpg also fits valid/p2/study1/view1.jpg.
		if r.inTestFolder != nil && !test && inTrainFolder(cells[row]) {
			images = slices.DeleteFunc(images, func(i int) bool { return r.inTestFolder[i] })
		}
		if len(images) > 1 { // a file that is no image takes no row from one
			images = slices.DeleteFunc(images, func(i int) bool { return !isImage(r.Dir, r.Images[i].Path) })
		}
		for _, i := range images {
			if !stray {
				taken = append(taken, pairing{row, i})
			}
			f := &r.Images[i]
			merged, agree := merge(f.Attributes, v.attributes)
			differs := !agree || r.texts[i] != "" && v.class != r.texts[i] && (!test || v.class != "")
			if len(images) > 1 {
				r.noteConflict("%s %s", f.Path, Contested)
			}
			irrelevant := r.part == Train && v.heldOut && (test || r.heldOut[i])
			if !irrelevant && (differs || seen[i] != nil && !seen[i].equal(v)) {
				r.noteConflict("two rows disagree about %s, one of them in %s: keep one, or put the folders in front of the names if they are of two images; data.unusable does not cover this", f.Path, file)
			}
			switch {
			case len(images) > 1, stray && (differs || v.heldOut != r.heldOut[i]):
				f.Unusable = Contested
			case stray:
				continue
			case f.Unusable == Contested:
			case seen[i] != nil && v.heldOut != r.heldOut[i]:
				f.Unusable = inBothParts
			case f.Unusable != "":
			case differs:
				f.Unusable = twoClasses
			default:
				f.Unusable = v.unusable
			}
			f.Attributes = merged
			r.texts[i], r.heldOut[i], seen[i] = cmp.Or(v.class, r.texts[i]), r.heldOut[i] || v.heldOut, &verdicts[row]
		}
	})
	r.tables = append(r.tables, matchedTable{file, test, cells, r.matcher.images, taken})
	if len(blockers) > 0 {
		r.noteConflict("the images in a folder %s keep rows of %s from images of the same name elsewhere: say with data.table.match: path or name what is meant", blockers[0], file)
	}
	if hidden != nil {
		united := slices.ContainsFunc(r.declared, func(c attributes.Column) bool { return c.Kind == attributes.Items }) // each further row counts
		r.match(hidden, cmp.Or(r.spec.Match, ByName), func(_ int, images []int, _ bool) {
			if i := slices.IndexFunc(images, func(i int) bool { return seen[i] == nil || united }); i >= 0 {
				r.noteConflict("the row of %s in %s %s", r.Images[images[i]].Path, file, table.HiddenRow)
			}
		})
	}
	return nil
}

func inTrainFolder(at string) bool {
	folders := strings.Split(path.Dir(slashed(at)), "/")
	return slices.ContainsFunc(folders, TrainFolder.MatchString) && !slices.ContainsFunc(folders, IsHeldOut)
}

// match is Matcher.Match, also for rows that name groups.
func (r *labelReader) match(cells []string, rule string, take func(row int, images []int, stray bool)) (blockers []string) {
	if !r.spec.NamesGroups() {
		return r.matcher.Match(cells, rule, take)
	}
	r.spec.Groups(r.Dir, r.matcher.images).Match(cells, func(row, image int) { take(row, []int{image}, false) })
	return nil
}

func isImage(t datadir.Dir, at string) bool {
	info, err := fs.Stat(t.FS, at)
	return err == nil && info.Mode().IsRegular() && codec.FormatOf(t.FS, at) != nil
}

// rows are the names of the images in a table, and what it says of each. hidden are the names in its hidden rows.
func (r *labelReader) rows(file string, test bool) (cells []string, verdicts []verdict, hidden []string, err error) {
	var rows *table.Table
	spec, mark := r.spec, -1
	if test {
		rows, spec.Image, err = OpenTestTable(r.Dir, file, spec)
	} else {
		rows, err = OpenTable(r.Dir, spec.Format(file))
	}
	if err == nil {
		rows, err = Layout{Table: spec, Join: r.joins}.JoinTo(r.Dir, rows, test || file != slashed(spec.File))
	}
	if err != nil {
		return nil, nil, nil, err
	}
	if rows.PassesOver(spec.Image) {
		r.noteConflict("%s: %s", file, table.RowsBesideArray)
	}
	columns, unlabelled := r.columns(spec, rows, test)
	if unlabelled != nil && !test {
		return nil, nil, nil, unlabelled
	}
	if name := r.split.TestColumn; name != "" && !test {
		if mark = rows.Column(name); mark < 0 {
			return nil, nil, nil, problem.NoSuchColumn.Errorf("it has no column %q (data.split.test_column), or two", name)
		}
	}
	for row := range rows.Hidden {
		hidden = append(hidden, row.Cells[columns.image])
	}
	for row, err := range rows.Rows {
		if err != nil {
			return nil, nil, nil, err
		}
		v := verdict{heldOut: test}
		if unlabelled == nil {
			v.class, v.unusable = columns.class(row.Cells)
		}
		if v.unusable == "" {
			v.attributes, v.unusable = columns.attributes.parse(row.Cells)
		}
		if mark >= 0 {
			value := table.ClassName(row.Cells[mark])
			v.heldOut = slices.ContainsFunc(r.split.TestValues, func(test string) bool { return strings.EqualFold(test, value) })
		}
		cells, verdicts = append(cells, row.Cells[columns.image]), append(verdicts, v)
	}
	if spec.Version >= table.Version {
		uniteItems(cells, verdicts, r.declared.Schema())
	}
	return cells, verdicts, hidden, nil
}

// OpenTable reads a table of a data folder.
func OpenTable(t datadir.Dir, format table.Format) (*table.Table, error) {
	info, err := fs.Stat(t.FS, format.Name) // to open a pipe would wait for its writer
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, problem.NoSuchColumn.New("there is no such table (data.table.file)")
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, errors.New("it is no table (data.table.file)")
	}
	f, err := t.Open(format.Name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return table.Read(f, format)
}

// OpenTestTable reads a table of held-out images, and names its column of images. It is like the
// table of labels or, as a .txt file beside another kind, a list with one name a line.
func OpenTestTable(t datadir.Dir, file string, spec Table) (rows *table.Table, column string, err error) {
	if ending := path.Ext(file); strings.EqualFold(ending, ".txt") && !strings.EqualFold(ending, path.Ext(spec.File)) {
		spec = Table{Image: "1", NoHeader: true, Separator: "\t"}
	}
	if rows, err = OpenTable(t, spec.Format(file)); err == nil && rows.Column(spec.Image) < 0 {
		err = problem.NoSuchColumn.Errorf("it has no column %q (data.table.image), or two", spec.Image)
	}
	return rows, spec.Image, err
}

// Paths returns the paths of some files.
func Paths(images []datadir.File) []string {
	all := make([]string, len(images))
	for i, f := range images {
		all[i] = f.Path
	}
	return all
}

// labelColumns are the columns of a label table by their places.
type labelColumns struct {
	image, label int      // label: -1 without one
	classes      []string // without label: the names of the classes that have a column,
	of           []int    // and these columns
	only         string   // the class of all images, if all labels are attributes
	attributes   attributeColumns
}

// columns finds them in a table. One of test images may lack some attributes.
func (r *labelReader) columns(y Table, t *table.Table, test bool) (c labelColumns, err error) {
	find := func(key, name string) int {
		i := t.Column(name)
		if i < 0 && err == nil {
			err = problem.NoSuchColumn.Errorf("it has no column %q (%s), or two; its columns are %s", name, key, strings.Join(t.Columns, ", "))
			if len(t.Sheets) > 1 && y.Sheet == "" {
				err = fmt.Errorf("%w, on the first of its sheets %s (data.table.sheet)", err, Joined(Quoted(t.Sheets)))
			}
		}
		return i
	}
	c = labelColumns{image: find("data.table.image", y.Image), label: -1}
	var missing []string
	c.attributes, missing = findAttributes(t, r.declared, y.Version)
	if missing != nil && (!test || y.Label == "" && len(missing) == len(r.declared)) {
		find("data.attributes", missing[0])
	}
	if y.Label != "" {
		c.label = find("data.table.label", y.Label)
		return c, err
	}
	if len(r.declared) > 0 {
		c.only = cmp.Or(cmp.Or(r.names...), onlyClass)
		return c, err
	}
	if r.names == nil {
		return c, problem.UnclearTable.New("say with data.table.label which column holds the classes, or name the columns of the classes in data.class_names")
	}
	for _, name := range r.names {
		c.classes, c.of = append(c.classes, name), append(c.of, find("data.class_names, without data.table.label", name))
	}
	return c, err
}

// class is what a row says of its image's class, or what is wrong with that.
func (c labelColumns) class(cells []string) (class, wrong string) {
	if c.only != "" {
		return c.only, ""
	}
	if c.label >= 0 {
		if class = table.ClassName(cells[c.label]); class == "" {
			return "", NoRow
		}
		return class, ""
	}
	for i, column := range c.of {
		switch yes, known := OneHot(cells[column]); {
		case !known:
			return "", notOneHot
		case yes && class != "":
			return "", severalClasses
		case yes:
			class = c.classes[i]
		}
	}
	if class == "" {
		return "", "is of no class that data.class_names holds"
	}
	return class, ""
}

// OneHot reads a cell of a column that belongs to one class.
func OneHot(cell string) (yes, known bool) {
	switch strings.ToLower(table.ClassName(cell)) {
	case "1", "true", "yes":
		return true, true
	case "0", "false", "no", "":
		return false, true
	}
	return false, false
}
