package survey

import (
	"maps"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/layout"
)

// findFolderRows handles a table whose rows name folders instead of images. If one column names folders that hold most
// of the images, it becomes the table's image column.
func (s tableSurvey) findFolderRows(f *tableFacts, m *layout.Matcher) {
	if f.image >= 0 {
		named := 0
		for _, cell := range cellsOf(f.source, f.image) {
			if m.Find(cell) >= 0 {
				named++
			}
		}
		if 2*named > min(f.rows, len(m.Images())) {
			return
		}
	}
	images, most := m.Images(), 1
	for level := 1; ; level++ {
		folders := layout.NewFolders(images, level)
		if len(folders.Images) < 2 {
			return
		}
		for column, c := range f.columns {
			if given := s.known.Table.Image; given != "" && column != f.source.Column(given) || c.values != nil && 2*len(c.values) <= f.rows {
				continue
			}
			names, within := namedFolders(folders, cellsOf(f.source, column))
			// A table that lists class folders only renames the classes.
			if 2*within <= len(images) || s.known.Table.File == "" && !isUnitColumn(c.name) && !ArePeople(names, within) {
				continue
			}
			if len(names) > most {
				f.image, f.rival, f.spec.Folder, f.spec.Match, most = column, -1, level, s.known.Table.Match, len(names)
			} else if len(names) == most && level == f.spec.Folder {
				f.rival = column
			}
		}
	}
}

// namedFolders returns the names of the folders that the cells name, and the number of images in them.
func namedFolders(folders layout.Folders, cells []string) (names []string, images int) {
	seen, distinct := map[string]bool{}, map[string]string{}
	for _, cell := range cells {
		for _, folder := range folders.Find(cell) {
			if !seen[folder] {
				seen[folder], distinct[cell] = true, path.Base(folder)
				images += len(folders.Images[folder])
			}
		}
	}
	return slices.Collect(maps.Values(distinct)), images
}
