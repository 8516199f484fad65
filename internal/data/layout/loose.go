package layout

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
)

// This file checks what is read less strictly than by exact paths: rows that fit an image only in
// part, and the paths in archives that are mounted by what lies beside them.

// mismatch is the evidence that a row is of another file than the image that took it.
type mismatch struct {
	folder   bool // it names another folder
	ending   bool // it has the ending of another file, or of no image
	namesake bool // it is a bare name, which a file in another folder has too
}

// foreignRows finds a row that labels an image though it may be of another file. That matters where
// an image may lack a row. A mismatch that all rows share is the table's way to name images.
func (c checker) foreignRows() error {
	if c.Table.Match == Exact || len(c.listing.tables) == 0 {
		return nil
	}
	files := c.indexFiles()
	var labels mismatch
	for _, t := range c.listing.tables {
		if len(t.taken) == 0 {
			continue
		}
		matters := c.LeaveOut || t.test || c.part == Test
		usual, example := c.mismatchOf(files, t, t.taken[0]), t.taken[0]
		differs := t.test && (usual.folder && !labels.folder || usual.ending && !labels.ending)
		for _, p := range t.taken[1:] {
			if !matters || differs {
				break
			}
			if m := c.mismatchOf(files, t, p); m != usual {
				if differs = true; m.folder && !usual.folder || m.ending && !usual.ending || m.namesake && !usual.namesake {
					example = p
				}
			}
		}
		if differs {
			return fmt.Errorf("%s takes the row %q of %s, which may be that of another file: name the images there by their paths, or remove the rows of other files",
				t.images[example.image], t.cells[example.row], t.file)
		}
		if !t.test {
			labels = usual
		}
	}
	return nil
}

// fileIndex finds the files of a data folder by parts of their paths.
type fileIndex struct {
	folders, names map[string]bool     // with the ignored ones
	byStem         map[string][]string // without them
}

func (c checker) indexFiles() fileIndex {
	x := fileIndex{map[string]bool{}, map[string]bool{}, map[string][]string{}}
	for _, f := range c.files {
		stem := loose(path.Base(f.Path))
		x.byStem[stem] = append(x.byStem[stem], f.Path)
	}
	all := c.files
	if t := c.dir; t.Ignore != nil {
		t.Ignore = nil
		all = t.ReadableFiles()
	}
	for _, f := range all {
		x.folders[folderKey(f.Path)], x.names[folded(path.Base(f.Path))] = true, true
	}
	return x
}

func (c checker) mismatchOf(files fileIndex, t matchedTable, p pairing) (m mismatch) {
	image, spelt := t.images[p.image], spellings(t.cells[p.row])
	stem := loose(path.Base(image))
	cell := spelt[max(0, slices.IndexFunc(spelt, func(text string) bool { return loose(path.Base(text)) == stem }))]
	name, inFolder := folded(path.Base(cell)), strings.Contains(cell, "/")
	m.folder = inFolder && folderKey(cell) != folderKey(image) && (c.Table.Match == "" || files.folders[folderKey(cell)])
	m.ending = name != stem && name != folded(path.Base(image)) && (files.names[name] || !datadir.MayBeImage(name))
	m.namesake = !c.Resolving && !inFolder && name == stem && slices.ContainsFunc(files.byStem[stem], func(other string) bool {
		return path.Dir(other) != path.Dir(image) && !isImage(c.dir, other)
	})
	return m
}

// renamed finds an image in an archive whose row, unit or being ignored depends on the other
// archives and files, which decide what its path begins with.
func (c checker) renamed() error {
	mounted, packed := c.dir.FS.(archive.FS)
	if !packed || c.Archives == archive.Folders {
		return nil
	}
	for _, t := range c.listing.tables {
		if err := c.missedRows(mounted, t); err != nil {
			return err
		}
	}
	if c.Resolving { // the manifest fixes the paths
		return nil
	}
	for _, f := range c.images {
		if c.placeUnder(c.applied, f.Path) == (place{}) {
			continue
		}
		longest := mounted.PossiblePaths(f.Path)[0]
		if slices.ContainsFunc(strings.Split(longest, "/"), c.dir.Ignores) {
			return fmt.Errorf("%s is read, but beside other files it would be %s, which data.ignore names: %s", f.Path, longest, declareArchives)
		}
		if c.UnitOf != nil && c.UnitOf(f.Path) != c.UnitOf(longest) {
			return fmt.Errorf("beside other archives %s would be %s, and of another unit: %s", f.Path, longest, declareArchives)
		}
	}
	return nil
}

// missedRows finds an image without a row, which one that no image took names by another of its paths.
func (c checker) missedRows(mounted archive.FS, t matchedTable) (err error) {
	named, used := make([]bool, len(t.images)), make([]bool, len(t.cells))
	for _, p := range t.taken {
		named[p.image], used[p.row] = true, true
	}
	var paths, owners, cells []string
	for row, cell := range t.cells {
		if !used[row] {
			cells = append(cells, cell)
		}
	}
	for i, at := range t.images {
		if named[i] || cells == nil {
			continue
		}
		for _, possible := range mounted.PossiblePaths(at) {
			paths, owners = append(paths, possible), append(owners, at)
		}
	}
	NewMatcher(paths, nil).Match(cells, c.Table.Match, func(row int, images []int, _ bool) {
		if err == nil {
			err = fmt.Errorf("%s has no row in %s, but beside other files it would be called %s and take the row %q: %s", owners[images[0]], t.file, paths[images[0]], cells[row], declareArchives)
		}
	})
	return err
}
