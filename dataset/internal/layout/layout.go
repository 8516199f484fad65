// Package layout lists the images of a data folder with their classes, as a config declares them.
package layout

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dataset/internal/archive"
	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/datadir"
	"github.com/dploda/dploda/dataset/internal/table"
	"github.com/dploda/dploda/internal/attributes"
)

// Layout is dataset.Layout, which documents it and its parts.
type Layout struct {
	Archives    string
	Split       Split
	Table       Table
	Join        []Join
	Paths       string
	Ignore      []string
	FollowLinks bool
	Slices      codec.Slices
	SkipDICOM   []string
	Manifest    string
	Attributes  attributes.Columns // dataset.Source has them
}

// Table is dataset.Table.
type Table struct {
	File, Image, Label string
	Sheet              string
	NoHeader           bool
	Separator, Match   string
	Folder, Version    int
}

// Format is how a file of the table's kind is parsed.
func (t Table) Format(file string) table.Format {
	return table.Format{Name: file, Sheet: t.Sheet, NoHeader: t.NoHeader, Separator: t.Separator, Version: t.Version}
}

// Lines say in words how a folder is read; none: a folder for each class.
func (y Layout) Lines() (all []string) {
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	switch y.Archives {
	case archive.Folders:
		say("each archive as a folder of its name")
	case archive.Merge:
		say("all archives as parts of one folder")
	}
	file := strconv.Quote(y.Table.File)
	if y.Table.Sheet != "" {
		file = fmt.Sprintf("the sheet %q of %s", y.Table.Sheet, file)
	}
	if y.Table.NoHeader {
		file += " (no header)"
	}
	switch {
	case y.Table.Label != "":
		say("classes in the column %q of %s, which names the images in %q", y.Table.Label, file, y.Table.Image)
	case len(y.Attributes) > 0:
		say("labels in %s, which names the images in %q", file, y.Table.Image)
	case y.Table.File != "":
		say("a column for each class in %s, which names the images in %q", file, y.Table.Image)
	case y.Paths != "":
		say("paths like %q", y.Paths)
	}
	for _, j := range y.Join {
		all = append(all, j.describe())
	}
	if y.Table.Match == ByNumber {
		say("names of images without their leading zeros")
	}
	for _, c := range y.Attributes {
		all = append(all, describe(c))
	}
	if y.Table.Folder > 0 {
		say("a row for each folder of images")
	}
	s := y.Split
	if s.Train != "" && s.Train != "." {
		say("training images in %q", s.Train)
	}
	if len(s.Test) > 0 {
		say("held-out images in %s", Joined(Quoted(s.Test)))
	}
	if len(s.TestTables) > 0 {
		say("held-out images named by %s", Joined(Quoted(s.TestTables)))
	}
	if s.TestColumn != "" {
		say("held-out images marked %s in the column %q", Joined(Quoted(s.TestValues)), s.TestColumn)
	}
	if y.Slices.Count > 0 {
		say("up to %d slices of each volume, which stay in one unit", y.Slices.Count)
	}
	if len(y.Ignore) > 0 {
		say("without %s", Joined(Quoted(y.Ignore)))
	}
	return all
}

// Mount is how the layout opens a data folder.
func (y Layout) Mount() archive.Options {
	return archive.Options{FollowLinks: y.FollowLinks, Mode: y.Archives, Ignore: y.Ignore}
}

// Open opens a data folder as a layout says.
func Open(y Layout, dir string) (datadir.Dir, error) {
	files, err := archive.Open(dir, y.Mount())
	return datadir.Dir{FS: files, Where: dir, Ignore: y.Ignore, Volumes: y.Slices.Count > 0}, err
}

// List lists a part of an image folder. With nil names the classes are those that the files'
// names or the table say. Without held-out images the error is ErrNoHeldOut.
func List(y Layout, dir string, part Part, names []string) (*Listing, error) {
	t, err := Open(y, dir)
	if err != nil {
		return nil, err
	}
	return ListDir(y, t, part, names)
}

// ListDir is List for a folder on any file system, which is closed with the listing or at an error.
func ListDir(y Layout, t datadir.Dir, part Part, names []string) (l *Listing, err error) {
	t.Ignore = y.Ignore
	defer func() {
		if err != nil && t.FS != nil {
			t.Close()
		}
	}()
	if y.Manifest != "" {
		return listManifest(t, y, part, names)
	}
	if y.Table.File != "" {
		return listTable(t, y, part, names)
	}
	split := SplitOf(t, y, nil)
	folder, keep := path.Clean(split.Train), split.filter(".", part)
	switch {
	case part == Test && len(split.Test) == 0:
		return nil, noHeldOut(t.Where)
	case part == Train:
		keep = split.filter(folder, part)
	case folder != "." || y.Paths == "":
		folder, keep = Unescape(split.Test[0]), func(string) bool { return true }
	}
	if folder != "." {
		if info, err := fs.Stat(t, folder); err != nil || !info.IsDir() {
			return nil, fmt.Errorf("%s has no folder %s (data.split)", t.Where, folder)
		}
		if t, err = t.Descend(folder); err != nil {
			return nil, err
		}
	}
	if y.Paths == "" {
		l, err = listClassFolders(t, names, keep)
	} else {
		l, err = listPaths(t, y.Paths, names, keep)
	}
	if err == nil {
		l.Root = folder
	}
	return l, err
}

// Quoted quotes each name.
func Quoted(names []string) []string {
	var all []string
	for _, name := range names {
		all = append(all, fmt.Sprintf("%q", name))
	}
	return all
}

// Joined lists some things, and that there are more.
func Joined(parts []string) string {
	const most = 6
	switch n := len(parts); {
	case n > most:
		return strings.Join(parts[:most], ", ") + fmt.Sprintf(" and %d more", n-most)
	case n > 1:
		return strings.Join(parts[:n-1], ", ") + " and " + parts[n-1]
	}
	return strings.Join(parts, "")
}
