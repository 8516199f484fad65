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

// Folders finds the folders of one level that the rows of a table name, by any end of their paths.
// Which rows an image takes depends on its own path alone.
type Folders struct {
	Images map[string][]int // within each folder
	byTail map[string][]string
}

// NewFolders indexes the folders so many levels above the images.
func NewFolders(images []string, level int) Folders {
	f := Folders{map[string][]int{}, map[string][]string{}}
	for i, at := range images {
		folder := Above(at, level)
		if folder == "." {
			continue
		}
		if f.Images[folder] = append(f.Images[folder], i); len(f.Images[folder]) == 1 {
			for tail := range tailsOf(folder) {
				f.byTail[folderName(tail)] = append(f.byTail[folderName(tail)], folder)
			}
			if name := path.Base(folder); prefixedNumber.MatchString(name) {
				f.byTail[folderName(name[1:])] = append(f.byTail[folderName(name[1:])], folder)
			}
		}
	}
	return f
}

// prefixedNumber is a folder that tables name without its letter, as MIMIC-CXR's do s50414267.
var prefixedNumber = regexp.MustCompile(`^[A-Za-z][1-9]\d{2,}$`)

// folderName drops a number's leading zeros, as spreadsheets do.
func folderName(text string) string {
	return table.WithoutZeros(folded(table.ClassName(spellings(text)[0])))
}

// Find returns the folders that a cell names.
func (f Folders) Find(cell string) []string { return f.byTail[folderName(cell)] }

// Match calls take for each row with each image in its folders.
func (f Folders) Match(cells []string, take func(row, image int)) {
	for row, cell := range cells {
		for _, folder := range f.Find(cell) {
			for _, image := range f.Images[folder] {
				take(row, image)
			}
		}
	}
}

// sharedFolders finds a row that names two folders, which may be two people's.
func (c checker) sharedFolders() error {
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
		folders := NewFolders(images, c.Table.Folder)
		for _, cell := range t.cells {
			if found := folders.Find(cell); len(found) > 1 {
				return fmt.Errorf("one row of %s matches both %s and %s: name the folders there by their paths, or name what is not needed in data.ignore", t.file, found[0], found[1])
			}
		}
	}
	return nil
}
