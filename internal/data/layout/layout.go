// Package layout lists the images of a data folder with their classes, as a config declares them.
package layout

import (
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/table"
)

// Layout says how the files of an image folder are read. The zero Layout is a folder for
// each class, in DIR or in DIR/train.
type Layout struct {
	// Archives places each archive in the folder, at any depth: folders makes it a folder of its
	// name, merge unpacks it where it lies. Without it, their names and contents decide together.
	Archives string `json:"archives,omitempty"`
	// Split says which images are trained on. Without a Train it is guessed from names of folders.
	Split Split `json:"split,omitzero"`
	// Table gives the images their classes.
	Table Table `json:"table,omitzero"`
	// Join are further tables, whose columns or rows are added to those of Table.
	Join []Join `json:"join,omitempty"`
	// Paths is what the images' paths are like within DIR or DIR/train, such as
	// CLASS/*/*: * is anything within a name, ** with folders, too.
	Paths string `json:"paths,omitempty"`
	// Ignore are names of files and folders that are no images, with * for anything.
	Ignore []string `json:"ignore,omitempty"`
	// FollowLinks reads what symbolic links out of the folder lead to.
	FollowLinks bool `json:"follow_links,omitempty"`
	// Slices says which slices of each volume are read. Without it, volumes cannot be used.
	Slices codec.Slices `json:"slices,omitzero"`
	// SkipDICOM are the kinds of DICOM files that are not read, each by its own tags: secondary_capture,
	// localizer, screen_save, segmentation or non_image. With none, a survey proposes none.
	SkipDICOM []string `json:"skip_dicom,omitempty"`
	// Series are patterns for the kinds of DICOM series that are read, each file by its own tags. A kind is a modality, a
	// plane and a description, as in "CT axial Head 5.0", and * stands for anything. Without patterns, all are read.
	Series []string `json:"series,omitempty"`
	// Manifest is a file that dataset.Source.Manifest made of the other fields. It alone then says which
	// files are read, and with which class and split, and the units that a table gives.
	Manifest string `json:"manifest,omitempty"`
	// Attributes are the columns of Table with further labels. Beside them, a table without a Label has one class.
	Attributes attributes.Columns `json:"attributes,omitempty"`
	// SkipStrayFolders passes over a folder that is no class or lies within one, which is otherwise an error.
	SkipStrayFolders bool `json:"-"`
}

// Table is a table of labels within the data folder, with a row for each image. Without a
// File there is none.
type Table struct {
	File  string `json:"file"`
	Image string `json:"image"`           // the column that names the images
	Label string `json:"label,omitempty"` // that of the classes; "": each class has a column, and holds 1 there

	Sheet string `json:"sheet,omitempty"` // of a workbook; "": the first
	// NoHeader says that the first line is a row: the columns are called 1, 2 and so on, and
	// Separator, or else a comma, parts them.
	NoHeader  bool   `json:"no_header,omitempty"`
	Separator string `json:"separator,omitempty"`
	// Match says whether a row with other folders than an image's names it all the same (name) or
	// not (path); "": it does unless the row's folder has images. With number, leading zeros do not count either. See also Exact and ByCase.
	Match string `json:"match,omitempty"`
	// Folder, in the place of Match, makes each row name a folder: 1 stands for those that the images lie in,
	// 2 for the ones above these, and so on.
	Folder int `json:"folder,omitempty"`
	// Tag, in the place of Match and Folder, makes each row name the DICOM files with a value of this tag: one of RowTags.
	Tag string `json:"tag,omitempty"`
	// Version 2, which a survey proposes, reads a workbook's numbers unrounded, and labels as docs/labels.md says.
	// Without it, numbers count as they are displayed, and each cell as it is spelt.
	Version int `json:"version,omitempty"`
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
	if y.Table.Tag != "" {
		say("a row for each %s of the DICOM files", y.Table.Tag)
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
		planes := ""
		if y.Slices.Plane == codec.AllPlanes {
			planes = " in each plane"
		}
		if middle := y.Slices.Middle; middle > 0 && middle < 100 {
			planes += fmt.Sprintf(" from the middle %d %%", middle)
		}
		say("up to %d slices%s of each volume, which stay in one unit", y.Slices.Count, planes)
	}
	if names := SequenceNames(y.Slices.Sequences); len(names) > 1 {
		say("the sequences %s as channels", Joined(Quoted(names)))
	} else if len(names) == 1 {
		say("only the sequence %q", names[0])
	}
	if len(y.Series) > 0 {
		say("DICOM series like %s", Joined(Quoted(y.Series)))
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
		l, err = listClassFolders(t, names, keep, y.SkipStrayFolders)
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
