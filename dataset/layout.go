package dataset

import (
	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/layout"
)

// Layout says how the files of an image folder are read. The zero Layout is a folder for
// each class, in DIR or in DIR/train.
type Layout struct {
	// Archives places each archive in the folder, at any depth: folders makes it a folder of its
	// name, merge unpacks it where it lies. Without it, their names and contents decide together.
	Archives string `json:"archives,omitempty"`
	// Split says which images are trained on. Without a Train it is guessed from names of folders.
	Split Splits `json:"split,omitzero"`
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
	// Slices are those that are read of each volume. Without them volumes cannot be used.
	Slices Slices `json:"slices,omitzero"`
	// SkipDICOM are the kinds of DICOM files that are not read, each by its own tags: secondary_capture,
	// localizer, screen_save, segmentation or non_image. With none, a survey proposes none.
	SkipDICOM []string `json:"skip_dicom,omitempty"`
	// Manifest is a file that Source.Manifest made of the other fields. It alone then says which
	// files are read, and with which class and split, and the units that a table gives.
	Manifest string `json:"manifest,omitempty"`
}

// Slices select the images of a NIfTI file, a multi-frame DICOM file or a TIFF stack. The slices of
// one file always belong to one unit.
type Slices struct {
	Count  int    `json:"count"`            // evenly spaced; a volume with fewer gives all of its own
	Middle int    `json:"middle,omitempty"` // the percentage of the depth that they span; 0 means 100
	Plane  string `json:"plane,omitempty"`  // of NIfTI volumes: axial (or ""), coronal or sagittal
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
	// not (path); "": it does unless the row's folder has images. With number, leading zeros do not count either. See also MatchExact.
	Match string `json:"match,omitempty"`
	// Folder, in the place of Match, makes each row name a folder: 1 stands for those that the images lie in,
	// 2 for the ones above these, and so on.
	Folder int `json:"folder,omitempty"`
	// Version 2, which a survey proposes, reads a workbook's numbers unrounded, and labels as docs/labels.md says.
	// Without it, numbers count as they are displayed, and each cell as it is spelt.
	Version int `json:"version,omitempty"`
}

// Join is a further table within the data folder. A survey needs only its File.
type Join struct {
	File string `json:"file"`
	// Key are its columns that say which rows of the tables before it a row belongs to, and To their names in
	// these tables, if they differ. Without any, its rows are appended.
	Key []string `json:"key,omitempty"`
	To  []string `json:"to,omitempty"`
	// ByName compares paths by the file's name alone, without its ending.
	ByName bool `json:"by_name,omitempty"`
	// The rest is as in Table, but that without a header the columns after the first are called after the file.
	Sheet     string `json:"sheet,omitempty"`
	NoHeader  bool   `json:"no_header,omitempty"`
	Separator string `json:"separator,omitempty"`
}

// Splits say which images of a folder are trained on, and which are held out.
type Splits struct {
	Train string   `json:"train"`          // a folder within the data folder, or . for all of it
	Test  []string `json:"test,omitempty"` // folders, with * for anything within a name
	// With a Table: more tables, whose images are held out, and a column whose values hold rows out.
	TestTables []string `json:"test_tables,omitempty"`
	TestColumn string   `json:"test_column,omitempty"`
	TestValues []string `json:"test_values,omitempty"`
}

// Lines say in words how a folder is read; none: a folder for each class.
func (y Layout) Lines() []string { return y.internal().Lines() }

func (y Layout) internal() layout.Layout {
	var joins []layout.Join
	for _, j := range y.Join {
		joins = append(joins, layout.Join(j))
	}
	return layout.Layout{Join: joins, Archives: y.Archives, Split: layout.Split(y.Split), Table: layout.Table(y.Table), Paths: y.Paths, Ignore: y.Ignore, FollowLinks: y.FollowLinks, Slices: codec.Slices(y.Slices), SkipDICOM: y.SkipDICOM, Manifest: y.Manifest}
}

func exported(y layout.Layout) Layout {
	var joins []Join
	for _, j := range y.Join {
		joins = append(joins, Join(j))
	}
	return Layout{Join: joins, Archives: y.Archives, Split: Splits(y.Split), Table: Table(y.Table), Paths: y.Paths, Ignore: y.Ignore, FollowLinks: y.FollowLinks, Slices: Slices(y.Slices), SkipDICOM: y.SkipDICOM, Manifest: y.Manifest}
}

func (s Source) layout() layout.Layout {
	y := s.Layout.internal()
	y.Attributes = s.Attributes
	return y
}

func (s Source) list(split Split) (*layout.Listing, error) {
	return layout.List(s.layout(), s.Folder, layout.Part(split == Test), s.Classes)
}
