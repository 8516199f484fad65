package table

import (
	"regexp"
	"strings"
)

// counted begins a table like CelebA's list_attr_celeba.txt: the number of rows, and then words between spaces.
var counted = regexp.MustCompile(`^\d+ *\r?\n\w+( +\w+){2,} *\r?\n`)

// parseCounted calls the first column image_id, as CelebA's other lists do.
func parseCounted(text []byte, _ Format) (*Table, error) {
	return newTable(func(yield func(Row, error) bool) {
		row := Row{}
		for line := range strings.Lines(string(text)) {
			if row.Line++; row.Line == 2 {
				line = "image_id " + strings.TrimPrefix(line, "image_id ")
			}
			if row.Cells = strings.Fields(line); row.Line > 1 && len(row.Cells) > 0 && !yield(row, nil) {
				return
			}
		}
	}, false)
}
