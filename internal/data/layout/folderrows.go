package layout

import (
	"errors"
	"fmt"
	"path"
	"regexp"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/table"
)

// Above is the folder so many levels above a file, or "." if there is none.
func Above(file string, levels int) string {
	for range levels {
		file = path.Dir(file)
	}
	return file
}

// Groups finds the images that the rows of a table name together: a folder by any end of its path, or DICOM files by a tag.
// Which rows an image takes depends on its own path or tags alone.
type Groups struct {
	Images map[string][]int // of each group, by its path
	byName map[string][]string
}

// GroupByFolder indexes the folders so many levels above the images.
func GroupByFolder(images []string, level int) Groups {
	g := Groups{map[string][]int{}, map[string][]string{}}
	for i, at := range images {
		folder := Above(at, level)
		if folder == "." {
			continue
		}
		g.Images[folder] = append(g.Images[folder], i)
		if len(g.Images[folder]) > 1 {
			continue
		}
		for tail := range tailsOf(folder) {
			g.add(tail, folder)
		}
		if name := path.Base(folder); prefixedNumber.MatchString(name) {
			g.add(name[1:], folder)
		}
	}
	return g
}

// add lets a cell name a group.
func (g Groups) add(cell, group string) {
	name := folderName(cell)
	g.byName[name] = append(g.byName[name], group)
}

// prefixedNumber is a folder that tables name without its letter, as MIMIC-CXR's do s50414267.
var prefixedNumber = regexp.MustCompile(`^[A-Za-z][1-9]\d{2,}$`)

// folderName drops a number's leading zeros, as spreadsheets do.
func folderName(text string) string {
	return table.WithoutZeros(folded(table.ClassName(spellings(text)[0])))
}

// Find returns the groups that a cell names.
func (g Groups) Find(cell string) []string { return g.byName[folderName(cell)] }

// Match calls take for each row with each image in its groups.
func (g Groups) Match(cells []string, take func(row, image int)) {
	for row, cell := range cells {
		for _, group := range g.Find(cell) {
			for _, image := range g.Images[group] {
				take(row, image)
			}
		}
	}
}

// sharedGroups finds a row that names two groups, which may be two people's.
func (c checker) sharedGroups() error {
	if _, packed := c.dir.FS.(archive.FS); packed && c.Archives != archive.Folders && !c.Resolving {
		return errors.New("without a manifest, the folders that the rows name depend on where the paths in the archives begin: " + declareArchives)
	}
	for _, t := range c.listing.tables {
		scope := t.scope()
		var images []string
		for _, f := range c.images {
			if scope.Trains(path.Dir(f.Path)) {
				images = append(images, f.Path)
			}
		}
		groups := c.Table.Groups(c.dir, images)
		for _, cell := range t.cells {
			found := groups.Find(cell)
			switch {
			case len(found) > 1 && c.Table.Tag != "":
				return fmt.Errorf("one row of %s matches both %s and %s, which differ in their PatientID or in the spelling of their %s: correct the files, or join the rows on another column", t.file, found[0], found[1], c.Table.Tag)
			case len(found) > 1:
				return fmt.Errorf("one row of %s matches both %s and %s: name the folders there by their paths, or name what is not needed in data.ignore", t.file, found[0], found[1])
			}
		}
	}
	return nil
}
