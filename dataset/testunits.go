package dataset

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/data/layout"
)

// testTables are the further tables of test images that have the column of the units, if the table of labels gives these.
func (g Grouping) testTables(r roster) (files []string, _ error) {
	spec := g.spec(r)
	if spec.File == "" || r.source.Layout.Manifest != "" {
		return nil, nil
	}
	l, err := r.source.list(Test)
	if err != nil {
		return nil, errChanged
	}
	defer l.Close()
	for _, file := range l.TablesBeside(spec.File) {
		rows, _, err := layout.OpenTestTable(l.Dir, file, spec)
		if err == nil {
			rows, err = r.source.Layout.JoinTo(l.Dir, rows, true)
		}
		if err != nil {
			return nil, errChanged
		}
		if _, problem := g.unitColumn(rows); problem == "" {
			files = append(files, file)
		}
	}
	return files, nil
}

// readTestTables gives each test image the unit that the first of some tables gives it, or else the table of labels.
func (g Grouping) readTestTables(r roster, files []string) (*Units, error) {
	c := newCollector(r.n)
	var conflict error
	for i, file := range append(files, r.source.Layout.Table.File) {
		if c.given == r.n {
			break
		}
		some, source := r, *r.source
		source.Layout.Table.File, g.File = file, filepath.Join(source.Folder, file)
		if some.source, some.unsure = &source, true; i < len(files) {
			some.trained, some.testTable = nil, true
		}
		u, err := g.read(some)
		if err != nil {
			return nil, err
		}
		if u.conflict != nil {
			conflict = u.conflict
		}
		for image := range r.n {
			if name := u.nameOf(image); name != "" {
				c.add(image, image, name)
			}
		}
	}
	if c.given < r.n && !r.unsure {
		return nil, fmt.Errorf("%s: %s", files[0], unitsMissing)
	}
	u := c.units()
	u.conflict = conflict
	return u, nil
}
