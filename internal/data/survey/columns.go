package survey

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// tableFacts holds what a table shows about images and classes.
type tableFacts struct {
	spec    layout.Table // without Label
	columns []columnFacts
	// image is the index of the column that names the images, and rival that of another column which may name them too.
	// Each is -1 if there is none.
	image, rival int
	rows         int
	source       *table.Table
	joins        []layout.Join
}

// columnFacts are the values of a column, up to mostValues different ones.
type columnFacts struct {
	name   string
	values map[string]int // how often each stands in the column; nil: too many
}

// mostValues is the most different values that a column may have to be guessed as the classes.
const mostValues = 1000

// countValues reads a table once.
func countValues(rows *table.Table) (*tableFacts, error) {
	f := &tableFacts{image: -1, source: rows}
	for _, name := range rows.Columns {
		f.columns = append(f.columns, columnFacts{name, map[string]int{}})
	}
	for row, err := range rows.Rows {
		if err != nil {
			return nil, err
		}
		f.rows++
		for i := range f.columns {
			if c := &f.columns[i]; c.values != nil {
				if c.values[table.ClassName(row.Cells[i])]++; len(c.values) > mostValues {
					c.values = nil
				}
			}
		}
	}
	return f, nil
}

// splitColumn finds a column, other than label, that says which rows are held out. It returns the column's index and
// the values that mean held out.
func (f *tableFacts) splitColumn(label string) (column int, values []string) {
	for i, c := range f.columns {
		name := plain(c.name)
		if f.isCelebAPartition(c) {
			return i, []string{"1", "2"}
		}
		var held, others []string
		for _, value := range slices.Sorted(maps.Keys(c.values)) {
			yes, known := layout.OneHot(value)
			if flag := splitFlag.FindStringSubmatch(name); heldOutValue.MatchString(value) || flag != nil && known && yes != strings.HasPrefix(flag[1], "train") {
				held = append(held, strings.ToLower(value)) // they are published, and matched in any case
			} else {
				others = append(others, value)
			}
		}
		called := splitName.MatchString(name) || splitFlag.MatchString(name) || slices.ContainsFunc(others, layout.TrainFolder.MatchString)
		if called && held != nil && others != nil && i != f.image && !strings.EqualFold(c.name, label) && !labelName.MatchString(name) {
			return i, slices.Compact(slices.Sorted(slices.Values(held)))
		}
	}
	return -1, nil
}

// isCelebAPartition recognises the column of CelebA's list_eval_partition, in which 1 means validation and 2 means
// test.
func (f *tableFacts) isCelebAPartition(c columnFacts) bool {
	return strings.HasSuffix(plain(c.name), "partition") && c.values["0"] > 0 &&
		slices.ContainsFunc(f.joins, func(j layout.Join) bool { return strings.Contains(j.File, "list_eval_partition") })
}

var (
	splitName    = regexp.MustCompile(`^(data|dataset)?(split|set|subset|usage|partition|phase)$`)
	splitFlag    = regexp.MustCompile(`^(?:is|for|in)(train|training|test|val|valid|validation)(?:set|image|img)?$`)
	heldOutValue = regexp.MustCompile(`(?i)^(public|private)?[-_ ]?(test|testing|tst|val|valid|validate|validation|eval|evaluation|hold-?out|held-?out|dev)([-_ .]?(sets?|data|images|imgs|\d+))*$`)
)

func (f *tableFacts) names() (all []string) {
	for _, c := range f.columns {
		all = append(all, c.name)
	}
	return all
}

var (
	labelName  = regexp.MustCompile(`^(true|image|img|main|final)?(labels?|class|classes|classname|classlabel|classid|category|categories|target|diagnosis|diagnoses|diagnosisname|dx|species|breed|pathology|finding|findinglabels?|outcome|disease|condition|grade|severity|y|groundtruth|truth|lesiontype|tumou?rtype|defecttype|defect|quality|verdict)$`)
	personCell = regexp.MustCompile(`^(patient|subject|person|participant|client|customer|donor|owner|individual|animal|case|mrn|pid|identity(celeba)?)(s|id|no|nr|nummer|number|name|code|key)*$`)
	otherCell  = regexp.MustCompile(`^(split|set|subset|fold|usage|partition|age.*|sex|gender|date.*|year|site|.*path|.*file.*|width|height|view|device|camera|.*type)$`)
)

// plain returns a column's name in lower case and without punctuation.
func plain(name string) string { return table.Fold(name) }

// propose finds the column of the classes, or a one-hot column for each class. It returns nil if there is neither.
func (f *tableFacts) propose(given layout.Table) *Proposal {
	p := &Proposal{Layout: layout.Layout{Table: f.spec}}
	p.Layout.Table.Label = given.Label
	if f.rival >= 0 {
		p.ask(problem.UnclearTable, "the columns %q and %q of %s both hold names of images, but of different ones; one may count the rows: say with --image (data.table.image) which is meant", f.spec.Image, f.columns[f.rival].name, f.spec.File)
	}
	split, values := f.splitColumn(given.Label)
	if split >= 0 {
		p.Layout.Split = layout.Split{TestColumn: f.columns[split].name, TestValues: values}
	}
	var called, likely, unlikely, ones []int
	for i, c := range f.columns {
		name := plain(c.name)
		switch {
		case i == f.image || i == split || c.name == "" || c.values == nil:
		case splitName.MatchString(name) && len(c.values) > 1 && !strings.EqualFold(c.name, given.Label):
			p.Remarks = append(p.Remarks, problem.Aside.Errorf("all rows of %s are trained on, whatever its column %q says: hold some out with data.split.test_column and test_values", f.spec.File, c.name))
		case isUnitColumn(c.name):
		case labelName.MatchString(name):
			called = append(called, i)
		case c.isOnes():
			ones = append(ones, i)
		case len(c.values) > 1 && 2*len(c.values) <= f.rows && !otherCell.MatchString(name):
			likely = append(likely, i)
		case len(c.values) > 1 && 2*len(c.values) <= f.rows:
			unlikely = append(unlikely, i)
		}
	}
	if given.Label != "" {
		p.lacksLabel = !hasColumn(f.source, given.Label)
		return p
	}
	if len(called) == 0 && len(ones) > 1 {
		for _, i := range ones {
			p.Classes = append(p.Classes, f.columns[i].name)
		}
		if !f.oneEach(ones) {
			p.ask(problem.NotOneHot, "the columns %s of %s hold 1 for several classes of one image, or for none: name each column that is a label with --label, or all with --label '*'; or say with --class which columns are classes that exclude each other", layout.Joined(layout.Quoted(p.Classes)), f.spec.File)
		}
		return p
	}
	columns := called
	if len(called) == 0 {
		columns = append(likely, ones...)
	}
	if len(columns) == 0 && len(unlikely) > 0 {
		p.Layout.Table.Label = f.columns[unlikely[0]].name
		p.ask(problem.UnclearTable, "no column of %s is called like one of classes: say with --label (data.table.label) which holds them, of %s", f.spec.File, layout.Joined(layout.Quoted(f.names())))
		return p
	}
	if len(columns) == 0 {
		return nil
	}
	// Of several candidates, prefer a column of words to one of numbers, and ask about the choice.
	slices.SortStableFunc(columns, func(a, b int) int {
		return cmp.Or(f.columns[a].numbers()-f.columns[b].numbers(), len(f.columns[a].values)-len(f.columns[b].values))
	})
	p.Layout.Table.Label = f.columns[columns[0]].name
	columns = slices.DeleteFunc(columns, func(i int) bool { return i != columns[0] && f.same(columns[0], i) })
	if len(columns) > 1 {
		var names []string
		for _, i := range columns {
			names = append(names, fmt.Sprintf("%q (%s)", f.columns[i].name, layout.Joined(layout.Quoted(slices.SortedFunc(maps.Keys(f.columns[i].values), table.CompareNatural)))))
		}
		p.ask(problem.UnclearTable, "several columns of %s may hold the classes, %s: say with --label (data.table.label) which", f.spec.File, layout.Joined(names))
	}
	return p
}

// oneEach reports whether each row holds 1 in exactly one of the columns.
func (f *tableFacts) oneEach(columns []int) bool {
	for row, err := range f.source.Rows {
		n := 0
		for _, i := range columns {
			if yes, _ := layout.OneHot(row.Cells[i]); yes {
				n++
			}
		}
		if err != nil || n != 1 {
			return false
		}
	}
	return true
}

// same reports whether two columns divide the rows into the same classes, as a class's number and its name do.
func (f *tableFacts) same(a, b int) bool {
	forth, back := map[string]string{}, map[string]string{}
	for row, err := range f.source.Rows {
		if err != nil {
			return false
		}
		x, y := row.Cells[a], row.Cells[b]
		if other, ok := forth[x]; ok && other != y {
			return false
		}
		if other, ok := back[y]; ok && other != x {
			return false
		}
		forth[x], back[y] = y, x
	}
	return true
}

// isOnes says whether a column holds 0 and 1 alone.
func (c columnFacts) isOnes() bool {
	for value := range c.values {
		if _, known := layout.OneHot(value); !known {
			return false
		}
	}
	return len(c.values) > 1 && slices.ContainsFunc(slices.Collect(maps.Keys(c.values)), func(value string) bool {
		yes, _ := layout.OneHot(value)
		return yes
	})
}

// numbers returns 1 for a column of numbers and 0 for one with words, for sorting.
func (c columnFacts) numbers() int {
	for value := range c.values {
		if value != "" && strings.Trim(value, "0123456789.-+") != "" {
			return 0
		}
	}
	return 1
}
