package survey

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// Grouping is the unit of each file of a listing.
type Grouping struct {
	Units    []int
	Declared bool
	// Persons says that the owner takes the declared units for whole persons.
	Persons bool
	// BothSplits says that the listing joins the training and the test files, which may have tables and folders of their own.
	BothSplits bool
}

// People finds tables and folders that seem to name people, where one person's images lie in several units.
func People(y layout.Layout, dir string, l *layout.Listing, g Grouping) problem.List {
	if found := g.peopleInTables(y, dir, l); found != nil {
		return found
	}
	return g.peopleInFolders(l, y.Table.Folder)
}

// Phrases that the messages about people share.
const (
	LessThanEpsilon = "and a person in several units is protected less than ε says"
	CountUnits      = "; data.nominal_size then counts units"
	ListUnits       = "list each file's person in a table, and name it in data.units" + CountUnits
)

// divided names two files that belong to one person but to different units, or returns "". people has each file's
// person, or "".
func (g Grouping) divided(l *layout.Listing, people []string) string {
	first := map[string]int{}
	for i, person := range people {
		if other, ok := first[person]; !ok {
			first[person] = i
		} else if person != "" && g.Units[other] != g.Units[i] {
			example := l.Images[other].Path + " and " + l.Images[i].Path
			if g.Declared {
				example += ", which are of two declared units"
			}
			return example
		}
	}
	return ""
}

// partOfAPerson matches columns such as lesion_id. The ending is required, since a column "lesion" may hold classes.
var partOfAPerson = regexp.MustCompile(`^(lesion|study|series|slide|exam|visit|specimen|accession|user|writer)(instance)?(u?id|no|nr|number)$`)

func isUnitColumn(name string) bool {
	return personCell.MatchString(plain(name)) || partOfAPerson.MatchString(plain(name))
}

// cellsOf returns the cells of a column, up to the first malformed row.
func cellsOf(t *table.Table, column int) (cells []string) {
	for row, err := range t.Rows {
		if err != nil {
			break
		}
		cells = append(cells, row.Cells[column])
	}
	return cells
}

func (g Grouping) peopleInTables(y layout.Layout, dir string, l *layout.Listing) (found problem.List) {
	t, err := layout.Open(y, dir)
	if err != nil {
		return nil // the listing has already reported this error
	}
	defer t.Close()
	paths, told := layout.Paths(l.Images), map[string]bool{}
	for i := range paths {
		paths[i] = path.Join(l.Root, paths[i])
	}
	tables := slices.DeleteFunc(tablesOf(t.ReadableFiles()), func(file string) bool {
		return y.Reads(file) || strings.EqualFold(path.Ext(file), ".xml")
	})
	slices.SortStableFunc(tables, func(a, b string) int { return rankAsTable(a) - rankAsTable(b) })
	specs := []layout.Table{y.Table}
	for _, file := range tables[:min(len(tables), maxTables)] {
		specs = append(specs, layout.Table{File: file})
	}
	earlier := map[string][]string{} // the values that other tables give to a column
	for _, spec := range specs {
		y.Table = spec
		rows, err := y.OpenLabels(t)
		y.Join = nil // the joins belong to the layout's own table
		if p := g.unreadPeople(t, spec.File, rows, err); p != nil {
			found = append(found, *p)
		}
		if err != nil {
			continue
		}
		for column, name := range rows.Columns {
			if !isUnitColumn(name) || name == spec.Label || told[name] {
				continue
			}
			values := valuesOfImages(t, rows, spec, column, paths)
			if g.BothSplits && values != nil {
				for i, value := range earlier[name] {
					values[i] = cmp.Or(value, values[i])
				}
				earlier[name] = values
			}
			if example := g.divided(l, values); example != "" {
				told[name] = true
				found = append(found, problem.Problem{
					Cause:    "several images have the same value in a column that seems to name people, " + LessThanEpsilon,
					Evidence: fmt.Sprintf("the column %q of %s, such as %s", name, spec.File, example),
					Remedy:   "make that column the unit with data.units and data.unit_column" + CountUnits,
					Settings: []problem.Setting{{Key: "data.units", Value: spec.File}, {Key: "data.unit_column", Value: name}},
					Minor:    g.minor(values, NamesPersons(name)),
				})
			}
		}
	}
	return found
}

// rankAsTable sorts text and JSON files last, so that many of them cannot push a real table past maxTables.
func rankAsTable(file string) int {
	if datadir.IsTable(file) || isSpreadsheet(file) {
		return 0
	}
	return 1
}

func isSpreadsheet(file string) bool {
	return slices.Contains([]string{".xls", ".xlsx", ".ods", ".parquet"}, strings.ToLower(path.Ext(file)))
}

// unreadPeople returns a problem for a table that may name people but cannot be read to its end. rows and err are the
// result of opening it. If the table cannot be opened, its raw first line still shows the column names. A spreadsheet that cannot be opened always
// counts, since nothing shows what it holds.
func (g Grouping) unreadPeople(t datadir.Dir, file string, rows *table.Table, err error) *problem.Problem {
	var columns []string
	if err == nil {
		columns = rows.Columns
		for _, err = range rows.Rows {
		}
	} else if !strings.HasSuffix(strings.ToLower(file), ".json") {
		header, _, _ := strings.Cut(string(head(t, file)), "\n")
		columns = strings.FieldsFunc(header, func(r rune) bool { return strings.ContainsRune(",;\t|\r", r) })
	}
	mayNamePeople := len(columns) > 1 && slices.ContainsFunc(columns, isUnitColumn) || rows == nil && isSpreadsheet(file)
	if err == nil || file == "" || !mayNamePeople {
		return nil
	}
	return &problem.Problem{
		Cause:    "a table that may name people cannot be read, " + LessThanEpsilon,
		Evidence: fmt.Sprintf("%s: %v", file, err),
		Remedy:   "save it as a sound CSV file in UTF-8 or, if it does not say whose the images are, name it in data.ignore",
		Settings: problem.Keys("data.ignore"),
		Minor:    g.Declared,
	}
}

// valuesOfImages is each image's value in a column, or "".
func valuesOfImages(t datadir.Dir, rows *table.Table, spec layout.Table, column int, paths []string) []string {
	m, image := layout.NewMatcher(paths, nil), rows.Column(spec.Image)
	if spec.Image == "" {
		image, _ = layout.ImageColumn(rows, m, column)
	}
	if image < 0 {
		return nil
	}
	values, cells := make([]string, len(paths)), cellsOf(rows, column)
	take := func(row, image int) {
		if !table.Missing(cells[row]) {
			values[image] = table.ClassName(cells[row])
		}
	}
	if spec.NamesGroups() {
		spec.Groups(t, paths).Match(cellsOf(rows, image), take)
	} else {
		m.Match(cellsOf(rows, image), spec.Match, func(row int, images []int, _ bool) { take(row, images[0]) })
	}
	return values
}

// peopleInFolders reports the highest level of folders that are named like people, or that have a row each in the
// table. withRows is the level that the table's rows name.
func (g Grouping) peopleInFolders(l *layout.Listing, withRows int) (found problem.List) {
	classes := map[string]bool{}
	for _, name := range l.Classes {
		classes[name] = true
	}
	for level, more := 1, true; more; level++ {
		people, candidate, within := make([]string, len(l.Images)), map[string]bool{".": false}, 0
		var names, folders []string
		for i, f := range l.Images {
			folder := layout.Above(f.Path, level)
			name := path.Base(folder)
			if _, seen := candidate[name]; !seen {
				if candidate[name] = !classes[name] && !layout.IsPart(name) && !collectionName.MatchString(name) && !dayName.MatchString(name); candidate[name] {
					names, folders = append(names, name), append(folders, folder)
				}
			}
			if candidate[name] {
				if people[i], within = folder, within+1; g.BothSplits {
					people[i] = path.Join(slices.DeleteFunc(strings.Split(folder, "/"), layout.IsPart)...)
				}
			}
		}
		more = len(candidate) > 1
		likely := level == withRows || !areDates(folders) && (ArePeople(names, within) || !g.Declared && haveLongNumbers(names))
		if example := g.divided(l, people); example != "" && likely && len(names) > 1 && 2*within > len(people) {
			found = problem.List{{
				Cause:    "the folders suggest people or objects with several images each, " + LessThanEpsilon,
				Evidence: fmt.Sprintf("%d people, such as %s", len(names), example),
				Remedy:   "make such a folder the unit with data.unit_folder" + CountUnits,
				Settings: []problem.Setting{{Key: "data.unit_folder", Value: strconv.Itoa(level)}},
				Minor:    g.minor(people, namedAsPeople(names)),
			}}
		}
	}
	return found
}

var (
	dayName    = regexp.MustCompile(`^(19|20)\d\d([-_]?[01]\d[-_]?[0-3]\d)?$`)
	longNumber = regexp.MustCompile(`\d{3}`)
)

// haveLongNumbers reports whether there are more than a few names, and most hold an identifier.
func haveLongNumbers(names []string) bool {
	return len(names) > 4 && 2*len(slices.DeleteFunc(slices.Clone(names), longNumber.MatchString)) < len(names)
}
