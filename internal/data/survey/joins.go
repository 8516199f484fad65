package survey

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/terminal"
)

// givenTable is one of several tables that the owner has named.
type givenTable struct {
	spec layout.Table
	// named is the number of images that the table's rows name. If the rows name folders it is minus their level, if
	// they name other groups it is -1, and if they name none of these it is noImages.
	named   int
	image   int  // the column that names the images
	counted bool // that column numbers the rows
}

const noImages = -1 << 30

// arrangeTables takes the owner's tables in any order. The one that names the most images becomes the table of labels,
// and the others are joined to it by keys that it finds.
func (s *tableSurvey) arrangeTables(p *Proposal) error {
	files := []string{s.known.Table.File}
	for _, j := range s.known.Join {
		if j.Key != nil {
			return nil
		}
		files = append(files, j.File)
	}
	var given []givenTable
	first, m := 0, layout.NewMatcher(layout.Paths(s.images), nil)
	for _, file := range files {
		file = path.Clean(strings.ReplaceAll(file, `\`, "/"))
		if slices.ContainsFunc(given, func(g givenTable) bool { return g.spec.File == file }) {
			return fmt.Errorf("%s is given twice as a table", file)
		}
		g, err := s.readGiven(file, m)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		given = append(given, g)
	}
	for i, g := range given {
		// pandas numbers the rows of any table, and such numbers only happen to match images named 0.png, 1.png and so
		// on.
		if g.counted && slices.ContainsFunc(given, func(other givenTable) bool { return other.named != noImages && !other.counted }) {
			g.named, given[i].named = noImages, noImages
		}
		if g.named > given[first].named && (g.spec.Image != "" || given[first].spec.Image == "") || g.spec.Image != "" && given[first].spec.Image == "" {
			first = i
		}
	}
	base := given[first]
	if base.named == noImages {
		return problem.NamesNoImages.Errorf("none of %s names images that are there", layout.Joined(files))
	}
	y := layout.Layout{Table: base.spec}
	for waiting := slices.Delete(given, first, first+1); len(waiting) > 0; {
		left, err := y.OpenLabels(s.Dir)
		if err != nil {
			return fmt.Errorf("%s: %w", base.spec.File, err)
		}
		i := slices.IndexFunc(waiting, func(g givenTable) bool { // a table may only join through another one
			j, unmatched, ok := s.joinOf(left, base, g)
			if ok {
				y.Join = append(y.Join, j)
			}
			if unmatched > 0 {
				p.Remarks = append(p.Remarks, problem.PartlyJoined.Errorf("%s has no row for %s of %s, whose cells in its columns count as empty", j.File, terminal.Count(unmatched, "row"), base.spec.File))
			}
			return ok
		})
		if i < 0 {
			return problem.NotJoined.Errorf("%s cannot be joined with %s: give both a column of the same name and values, such as study_id, or one that names the images", waiting[0].spec.File, base.spec.File)
		}
		waiting = slices.Delete(waiting, i, i+1)
	}
	if sheet := s.known.Table.Sheet; sheet != "" && sheet != base.spec.Sheet && !slices.ContainsFunc(y.Join, func(j layout.Join) bool { return j.Sheet == sheet }) {
		return problem.UnclearTable.Errorf("none of %s has the sheet %q", layout.Joined(files), sheet)
	}
	s.known.Table.File, s.known.Table.Sheet, s.known.Join = base.spec.File, base.spec.Sheet, y.Join
	p.Layout.Join = y.Join
	return nil
}

// readGiven reads one of the owner's tables. It uses the owner's sheet and image column only if the table has them.
func (s tableSurvey) readGiven(file string, m *layout.Matcher) (givenTable, error) {
	g := givenTable{spec: layout.Table{File: file, Sheet: s.known.Table.Sheet, Version: table.Version}, named: noImages}
	rows, err := layout.OpenTable(s.Dir, g.spec.Format(file))
	if e := (*table.Error)(nil); errors.As(err, &e) && e.Problem == table.NoSheet || err == nil && rows.Sheets == nil {
		g.spec.Sheet = ""
		rows, err = layout.OpenTable(s.Dir, g.spec.Format(file))
	}
	if err != nil {
		return g, err
	}
	if name := s.known.Table.Image; name != "" && rows.Column(name) >= 0 {
		g.spec.Image = name
	}
	s.known.Table, s.known.Join = g.spec, nil
	sheets, err := s.read(file, m)
	if len(sheets) == 0 {
		return g, err
	}
	f, image := sheets[0], g.spec.Image
	if g.spec, g.image, g.named = f.spec, f.image, -f.spec.Folder; f.spec.Match == layout.ByNumber {
		m = m.ByNumber()
	}
	g.spec.Image = image
	if f.spec.NamesGroups() && f.spec.Folder == 0 {
		g.named = -1
	}
	if !f.spec.NamesGroups() {
		named := map[int]bool{}
		g.counted = image == "" && !f.spec.NoHeader && table.Counter.MatchString(f.source.Columns[f.image])
		for _, cell := range cellsOf(f.source, f.image) {
			named[m.Find(cell)], g.counted = true, g.counted && strings.Trim(cell, "0123456789") == ""
		}
		g.named = len(named)
	}
	return g, nil
}

var keyName = regexp.MustCompile(`(id|key|no|nr|number|code)$`)

// joinOf finds how the table g joins left, the tables before it, and how many of left's rows it has no match for.
func (s tableSurvey) joinOf(left *table.Table, base, g givenTable) (best layout.Join, unmatched int, ok bool) {
	best = layout.Join{File: g.spec.File, Sheet: g.spec.Sheet, NoHeader: g.spec.NoHeader, Separator: g.spec.Separator}
	right, err := best.Open(s.Dir, table.Version)
	if err != nil {
		return best, 0, false // readGiven has opened it before
	}
	if !best.NoHeader && len(left.Columns) == len(right.Columns) && left.Places(right.Columns) != nil {
		return best, 0, true
	}
	var candidates []layout.Join
	file, shared, ofImages := best, best, g.named > 0 && base.named > 0
	by := func(key, to []string, byName bool) layout.Join {
		j := file
		if j.Key, j.ByName = key, byName; !slices.Equal(key, to) {
			j.To = to
		}
		return j
	}
	var to []string
	for i, name := range right.Columns {
		at := slices.IndexFunc(left.Columns, func(other string) bool { return plain(other) == plain(name) })
		if at >= 0 && !best.NoHeader && !table.Counter.MatchString(name) {
			shared.Key, to = append(shared.Key, name), append(to, left.Columns[at])
			candidates = append(candidates, by([]string{name}, []string{left.Columns[at]}, false))
			ofImages = ofImages && (i != g.image || at == base.image) // else its numbers only look like the names of images
		}
	}
	images := 0 // of the candidates
	if ofImages {
		key, to := []string{right.Columns[g.image]}, []string{left.Columns[base.image]}
		candidates, images = append([]layout.Join{by(key, to, false), by(key, to, true)}, candidates...), 2
	}
	var most overlap
	for i, j := range candidates {
		o := overlapOf(left, right, j.Keys())
		if (i < images || o.unique || isUnitColumn(j.Key[0]) || keyName.MatchString(plain(j.Key[0]))) && o.keys > most.keys {
			if best, most = j, o; i < images {
				most.unique = true // an image may have a row for each box
			}
		}
	}
	if j := by(shared.Key, to, false); !most.unique && len(shared.Key) > 1 {
		if o := overlapOf(left, right, j.Keys()); o.unique && o.keys > most.keys {
			best, most = j, o
		}
	}
	return best, most.unmatched, most.keys > 0
}

// overlap is how two tables fit by some keys.
type overlap struct {
	keys      int  // the keys that both tables have
	unmatched int  // the left table's rows without a match
	unique    bool // no key has two rows in the right one
}

func overlapOf(left, right *table.Table, k table.Keys) overlap {
	o, used := overlap{unique: true}, map[string]bool{}
	from, to := left.Places(k.Left), right.Places(k.Right)
	for row, err := range right.Rows {
		if err != nil {
			break // the real join reports the error
		}
		if key, _ := k.Of(row, to); key != "" {
			_, twice := used[key]
			used[key], o.unique = false, o.unique && !twice
		}
	}
	for row, err := range left.Rows {
		if err != nil {
			break
		}
		key, _ := k.Of(row, from)
		if before, ok := used[key]; !ok {
			o.unmatched++
		} else if used[key] = true; !before {
			o.keys++
		}
	}
	return o
}

// join adds the further tables to the facts of one.
func (s tableSurvey) join(f *tableFacts) (*tableFacts, error) {
	if len(s.known.Join) == 0 {
		return f, nil
	}
	rows, err := s.known.JoinTo(s.Dir, f.source, false)
	if err != nil {
		return nil, err
	}
	joined, err := countValues(rows)
	if err == nil {
		joined.spec, joined.image, joined.rival, joined.joins = f.spec, f.image, f.rival, s.known.Join
	}
	return joined, err
}
