package dataset

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// read reads the unit file. Its errors are fixed sentences behind the file's name and line.
func (g Grouping) read(r roster) (*Units, error) {
	var mount archive.Options
	if r.source != nil {
		if r.source.Layout.Manifest != "" {
			return byManifest(r)
		}
		mount = r.source.Layout.Mount()
	}
	file, err := archive.OpenFile(g.File, mount)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no unit file %s: data.units names one, within the data folder or beside the config", g.File)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return g.parse(file, r)
}

// readHeldOut matches whole paths of both splits, so that no image takes the row of a training
// image of the same name.
func (g Grouping) readHeldOut(r roster) (*Units, error) {
	if r.source == nil {
		return nil, errors.New("data.units numbers the training images only, so the units of the held-out images are not known")
	}
	l, err := r.source.list(Train)
	if err != nil {
		return nil, errChanged
	}
	defer l.Close()
	within := func(root string, names []string) (paths []string) {
		for _, name := range names {
			paths = append(paths, path.Join(root, name))
		}
		return paths
	}
	r.names, r.leftOut, r.trained = within(r.root, r.names), within(r.root, r.leftOut), within(l.Root, layout.Paths(l.Images))
	switch files, err := g.testTables(r); {
	case err != nil:
		return nil, err
	case files != nil:
		return g.readTestTables(r, files)
	}
	return g.read(r)
}

// spec is how the unit file is read: as the table of labels is declared, if it is that one.
func (g Grouping) spec(r roster) layout.Table {
	if r.source == nil || r.source.Layout.Table.File == "" {
		return layout.Table{}
	}
	spec := layout.Table(r.source.Layout.Table)
	labels, err1 := filepath.Abs(filepath.Join(r.source.Folder, spec.File))
	units, err2 := filepath.Abs(g.File)
	if err1 != nil || err2 != nil || labels != units {
		return layout.Table{}
	}
	return spec
}

// parse reads the table's rows.
func (g Grouping) parse(content io.Reader, r roster) (*Units, error) {
	spec := g.spec(r)
	wrong := func(line int, fault string) error {
		if line == 0 {
			return problem.BadUnits.Errorf("%s: %s", g.File, fault)
		}
		return problem.BadUnits.Errorf("%s:%d: %s", g.File, line, fault)
	}
	rows, err := table.Read(content, spec.Format(g.File))
	if err == nil && spec.File != "" && len(r.source.Layout.Join) > 0 {
		rows, err = r.source.join(rows, r.testTable)
	}
	var malformed *table.Error
	switch {
	case errors.As(err, &malformed) && malformed.Line > r.n: // see below
		return nil, wrong(0, malformed.Problem)
	case errors.As(err, &malformed):
		return nil, wrong(malformed.Line, malformed.Problem)
	case err != nil:
		return nil, err
	}
	unit, problem := g.unitColumn(rows)
	if problem != "" && len(rows.Sheets) > 1 && spec.Sheet == "" {
		problem += unitsFirstSheet
	}
	if problem != "" {
		return nil, wrong(1, problem)
	}
	claims, problem := byIndex(rows, unit, r.n)
	if r.names != nil {
		claims, problem = byName(rows, unit, r, spec)
	}
	if problem != "" {
		return nil, wrong(1, problem)
	}
	c := newCollector(r.n)
	for claim := range claims {
		line, problem := claim.line, claim.problem
		if problem == "" {
			if g.EmptyIsOwn && unitName(claim.unit) == "" {
				claim.unit = r.ownUnit(claim.image)
			}
			problem = c.take(claim)
		}
		switch {
		case problem == unitsBeyond:
			// Never with its line, which in a file in order is the number of images.
			return nil, wrong(0, problem)
		case problem != "" && c.given == r.n: // nor here
			return nil, fmt.Errorf("%s, after the last image: %s", g.File, problem)
		case problem != "":
			return nil, wrong(line, problem)
		}
	}
	switch {
	case c.given == 0 && r.n > 0:
		return nil, wrong(0, unitsNone)
	case c.given < r.n && !r.unsure:
		return nil, wrong(0, unitsMissing)
	}
	u := c.units()
	c.checkLines(u, "the unit file")
	if rows.PassesOver(rows.Columns[unit]) {
		u.conflict = wrong(0, table.RowsBesideArray)
	}
	if r.names != nil && spec.Image == "" && 3*u.largest() >= r.n { // such a unit can outvote the others
		m := layout.NewMatcher(r.names, r.leftOut)
		if column, _ := layout.ImageColumn(rows, m, unit); !layout.OnlyImageColumn(rows, m, unit, column) {
			u.conflict = wrong(1, unitsTwoColumns)
		}
	}
	return u, nil
}

// join adds the further tables to the table of labels, or to one of test images.
func (s Source) join(rows *table.Table, test bool) (*table.Table, error) {
	t, err := layout.Open(s.Layout, s.Folder)
	if err != nil {
		return nil, errChanged
	}
	defer t.Close()
	return s.Layout.JoinTo(t, rows, test)
}

// ownUnit names a unit of one image. A path may be too long for that.
func (r roster) ownUnit(image int) string {
	name := strconv.Itoa(image)
	if r.names != nil {
		name = r.names[image]
	}
	return fmt.Sprintf("own-%.16x", sha256.Sum256([]byte(name)))
}

// claim is what a row says: whose an image is, or what is wrong with the row.
type claim struct {
	line, image   int
	unit, problem string
}

// claimsOf yields the rows of a table with their cells of a column of images.
func claimsOf(t *table.Table, image, unit int) iter.Seq2[claim, string] {
	return func(yield func(claim, string) bool) {
		for row, err := range t.Rows {
			if malformed := (*table.Error)(nil); errors.As(err, &malformed) { // rows have no other
				yield(claim{line: malformed.Line, problem: malformed.Problem}, "")
				return
			}
			if !yield(claim{line: row.Line, unit: row.Raw(unit)}, row.Cells[image]) {
				return
			}
		}
	}
}

// byIndex reads a table that names images by their indices.
func byIndex(t *table.Table, unit, n int) (claims iter.Seq[claim], problem string) {
	for _, name := range []string{"image", "index", "image_index", ""} {
		column := t.Column(name)
		if column < 0 || column == unit {
			continue
		}
		return func(yield func(claim) bool) {
			for c, cell := range claimsOf(t, column, unit) {
				image, err := strconv.ParseUint(strings.TrimSpace(cell), 10, 64)
				switch c.image = int(image); {
				case c.problem != "":
				case err != nil:
					c.problem = unitsIndex
				case image >= uint64(n):
					c.problem = unitsBeyond
				}
				if !yield(c) {
					return
				}
			}
		}, ""
	}
	return nil, unitsNoImages
}

// byName reads a table that names images by their paths. Rows of other files count for nothing.
func byName(t *table.Table, unit int, r roster, spec layout.Table) (claims iter.Seq[claim], problem string) {
	m := layout.NewMatcher(slices.Concat(r.names, r.trained), r.leftOut)
	column, rival := t.Column(spec.Image), -1
	if spec.Image == "" {
		column, rival = layout.ImageColumn(t, m, unit)
		if r.source != nil && r.source.Layout.Table.Version >= table.Version {
			if i := layout.NumberColumn(t, m, column, unit); i >= 0 {
				column, rival, spec.Match = i, -1, layout.ByNumber
			}
		}
		if column < 0 {
			column = t.Column("image")
		}
	}
	switch {
	case column < 0:
		return nil, unitsNoImages
	case rival >= 0:
		return nil, unitsTwoColumns
	}
	var all []claim
	var cells []string
	for c, cell := range claimsOf(t, column, unit) {
		c.image = layout.None
		all, cells = append(all, c), append(cells, cell)
	}
	if spec.NamesGroups() {
		dir, err := layout.Open(r.source.Layout, r.source.Folder)
		if err != nil {
			return nil, errChanged.Error()
		}
		defer dir.Close()
		var each []claim
		spec.Groups(dir, r.names).Match(cells, func(row, image int) {
			all[row].image = image
			each = append(each, all[row])
		})
		return slices.Values(each), "" // malformed rows have refused the labels
	}
	m.Match(cells, spec.Match, func(row int, images []int, _ bool) {
		if slices.Min(images) >= r.n {
			return
		}
		if all[row].image = images[0]; len(images) > 1 {
			all[row].problem = unitsAmbiguous
		}
	})
	return slices.Values(slices.DeleteFunc(all, func(c claim) bool { return c.image < 0 && c.problem == "" })), ""
}

// take gives the image of a row its unit, or says what is wrong with the row.
func (c *collector) take(row claim) (problem string) {
	name := unitName(row.unit)
	switch bad := badUnitName(name); {
	case bad != "":
		return bad
	case table.Rounded(name):
		return unitsRounded
	case !c.add(row.image, row.line, name):
		return unitsTwice
	}
	return ""
}

// unitName is a cell as the eye reads it, with a whole number in its digits alone: pandas and
// spreadsheets write 17.0 or 17,0 where a column has gaps, and R writes 1e+05.
func unitName(cell string) string {
	name := table.ClassName(cell)
	if m := wholeNumber.FindStringSubmatch(name); m != nil {
		zeros, _ := strconv.Atoi(m[2])
		return m[1] + strings.Repeat("0", zeros)
	}
	return name
}

var wholeNumber = regexp.MustCompile(`^(\d+)(?:,0|e\+(\d\d))$`)

// unitColumn finds the column of the units.
func (g Grouping) unitColumn(t *table.Table) (column int, problem string) {
	if g.Column != "" {
		if column = t.Column(g.Column); column < 0 {
			return 0, unitsNoColumn
		}
		return column, ""
	}
	if column = t.Column("unit"); column >= 0 {
		return column, ""
	}
	person := slices.IndexFunc(t.Columns, ofPersons.MatchString)
	if person < 0 || slices.ContainsFunc(t.Columns[person+1:], ofPersons.MatchString) {
		return 0, unitsHeader
	}
	return person, ""
}

var ofPersons = regexp.MustCompile(`(?i)^(unit|patient|person|subject|participant)s?[ _-]?(id|no|nr|number|name|key|code)?\.?$`)

// What may be wrong with a unit file, besides what may be wrong with any table.
const (
	unitsHeader     = `the first line must name the columns, and one of them be called unit; where another one tells whose an image is, name it with data.unit_column`
	unitsNoColumn   = `data.unit_column is not the name of one column in the first line`
	unitsNoImages   = `no column says which image a line is of; call it image`
	unitsTwoColumns = `several columns hold names of images, but of different ones, as one does that counts the rows: call the one that is meant image`
	unitsFirstSheet = `; of a workbook only the first sheet is read`
	unitsRounded    = `the unit is a long number that a spreadsheet has rounded, so that people cannot be told apart: export the column again, as text`
	unitsIndex      = `the column image must hold the index of an image, a whole number from 0`
	unitsAmbiguous  = `several images have this file name: put the class, which is their folder, in front of it, as in CLASS/FILE`
	unitsTwice      = `an earlier line gives this image another unit; remove one of them`
	unitsBeyond     = `it names an image that the data set does not have; images count from 0, in the order of the data files: make the unit file from these very files`
	unitsNone       = `it names none of the images; an image is named by its path within the data folder, such as CLASS/FILE`
	unitsMissing    = `it leaves out images of the data set; give every image a unit, one of its own where it belongs to nobody else: make the unit file from these very files`

	unitsNoName   = `the line has an image but no unit; give it one or, if such images belong to nobody else, make each a unit of its own with data.unit_fallback: image (--unit-fallback of 'dploda init')`
	unitsLongName = `the unit is longer than 200 bytes; shorten it, the same way on all lines of the unit`
	unitsNoText   = `the unit is not UTF-8 text without control characters; write it in plain text, the same on all lines of the unit`
)
