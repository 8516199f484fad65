package survey

import (
	"maps"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/layout"
)

// findGroupRows handles a table whose rows name folders, cases or the values of a DICOM tag, instead of images.
func (s tableSurvey) findGroupRows(f *tableFacts, m *layout.Matcher) {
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
	s.findFolderRows(f, m.Images())
	if f.spec.Folder == 0 {
		s.findCaseRows(f, m.Images())
		s.findTagRows(f, m.Images())
	}
}

// findCaseRows makes a column the table's image column if it names most files without their sequences.
func (s tableSurvey) findCaseRows(f *tableFacts, images []string) {
	cases := layout.GroupByCase(images)
	most := 1
	for column := range f.columns {
		if given := s.known.Table.Image; given != "" && column != f.source.Column(given) {
			continue
		}
		names, within := namedFolders(cases, cellsOf(f.source, column))
		if 2*within > len(images) && len(names) > most {
			most = len(names)
			f.image = column
			f.rival = -1
			f.spec.Match = layout.ByCase
		}
	}
}

// findFolderRows makes a column the table's image column if it names folders that hold most of the images.
func (s tableSurvey) findFolderRows(f *tableFacts, images []string) {
	most := 1
	for level := 1; ; level++ {
		folders := layout.GroupByFolder(images, level)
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
func namedFolders(folders layout.Groups, cells []string) ([]string, int) {
	images := 0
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
