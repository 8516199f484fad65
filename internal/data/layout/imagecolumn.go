package layout

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/data/table"
)

// ImageColumn finds the column of a table that names the images, -1 if none does. A rival is
// another column, or -1, that may be meant as well and names other images: with files called 1.png
// and 2.png, any column of numbers does. No column is preferred for what one row could change.
func ImageColumn(t *table.Table, m *Matcher, except int) (column, rival int) {
	return imageColumn(t, m, except, true)
}

// NumberColumn finds the column that names the images only ByNumber, or more of them than otherwise; -1 if none
// does. It takes the column that is known, or else one that surely does not count the rows.
func NumberColumn(t *table.Table, m *Matcher, known, except int) int {
	if !m.HasZeros() {
		return -1
	}
	numbers := m.ByNumber()
	column, rival := ImageColumn(t, numbers, except)
	if known >= 0 && !table.Counter.MatchString(t.Columns[known]) {
		column = known
	} else if column < 0 || rival >= 0 || table.Counter.MatchString(t.Columns[column]) && column != known {
		return -1
	}
	rows, plain, named := 0, map[int]bool{}, map[int]bool{}
	for row, err := range t.Rows {
		if err != nil {
			break // who reads the rows reports it
		}
		rows++
		plain[m.Find(row.Cells[column])], named[numbers.Find(row.Cells[column])] = true, true
	}
	delete(plain, None)
	if delete(named, None); len(named) <= len(plain) || 2*len(named) <= min(rows, len(m.images)) {
		return -1
	}
	return column
}

// OnlyImageColumn reports whether ImageColumn would find a column without a rival even if it did
// not pass over columns that name few of the images.
func OnlyImageColumn(t *table.Table, m *Matcher, except, column int) bool {
	best, rival := imageColumn(t, m, except, false)
	return best == column && rival < 0
}

func imageColumn(t *table.Table, m *Matcher, except int, byMajority bool) (column, rival int) {
	type candidate struct {
		column, rank, images int
		endings              int // 1 if it names an image with its ending
		seen                 map[int]bool
	}
	all := make([]candidate, len(t.Columns))
	for i, name := range t.Columns {
		all[i] = candidate{column: i, rank: 1, seen: map[int]bool{}}
		if table.Counter.MatchString(name) {
			all[i].rank = 0
		} else if imageName.MatchString(name) {
			all[i].rank = 2
		}
	}
	differ := map[[2]int]bool{}
	var found [][2]int // of a row: column and image
	for row, err := range t.Rows {
		if err != nil {
			break // who reads the rows reports it
		}
		found = found[:0]
		for i, cell := range row.Cells {
			image, c := None, &all[i]
			if i != except {
				image = m.Find(cell)
			}
			if image == None {
				continue
			}
			if image == Ambiguous || !c.seen[image] {
				c.seen[image] = true
				c.images++
			}
			if Stem(cell) != cell {
				c.endings = 1
			}
			for _, other := range found {
				if other[1] != image && other[1] >= 0 && image >= 0 {
					differ[[2]int{other[0], i}] = true
				}
			}
			found = append(found, [2]int{i, image})
		}
	}
	if i := t.Column("image"); i >= 0 && all[i].images > 0 {
		return i, -1
	}
	most := 0
	for _, c := range all {
		most = max(most, c.images)
	}
	if most == 0 {
		return -1, -1
	}
	all = slices.DeleteFunc(all, func(c candidate) bool { return c.images == 0 || byMajority && 2*c.images < most })
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Or(b.endings-a.endings, b.rank-a.rank, b.images-a.images) })
	best := all[0]
	for _, c := range all[1:] {
		if (c.rank >= best.rank || c.endings > 0) && differ[[2]int{min(c.column, best.column), max(c.column, best.column)}] {
			return best.column, c.column
		}
	}
	return best.column, -1
}

var imageName = regexp.MustCompile(`(?i)image|img|file|path|photo|picture|scan`)
