package annotation

import (
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
)

// The formats.
const (
	Masks  = "masks"
	NPY    = "npy"
	COCO   = "coco"
	YOLO   = "yolo"
	VOC    = "voc"
	Table  = "table"
	Arrays = "npz"
)

// A format only parses. Which image a file or record belongs to, the Reader alone decides.
type format struct {
	name, ending string
	words        string // %s is boxes or outlines
	// A format has own, for a file that serves one image, or shared, for one that serves many. Arrays has neither.
	own    func(r *Reader, m *Marks, image, file string) error
	shared func(r *Reader, c *collection, file string) error
}

// formats are in the order in which a survey prefers them.
var formats = []format{
	{name: Masks, ending: ".*", words: "masks", own: (*Reader).readMask},
	{name: NPY, ending: ".npy", words: "masks", own: (*Reader).readNPY},
	{name: COCO, ending: ".json", words: "COCO %s", shared: (*Reader).readCOCO},
	{name: YOLO, ending: ".txt", words: "YOLO %s", own: (*Reader).readYOLO},
	{name: VOC, ending: ".xml", words: "VOC boxes", own: (*Reader).readVOC},
	{name: Table, words: "a row for each box", shared: (*Reader).readTable},
	{name: Arrays, words: "%s"},
}

// Formats names them all.
func Formats() (names []string) {
	for _, f := range formats {
		names = append(names, f.name)
	}
	return names
}

func formatOf(name string) format {
	if i := slices.Index(Formats(), name); i >= 0 {
		return formats[i]
	}
	return format{}
}

// FormatOf goes by a file's name. It is "" if no format is called so.
func FormatOf(file string) string {
	switch {
	case datadir.MayBeImage(file):
		return Masks
	case datadir.IsTable(file), strings.EqualFold(path.Ext(file), ".parquet"):
		return Table
	}
	for _, f := range formats {
		if f.ending != "" && strings.EqualFold(path.Ext(file), f.ending) {
			return f.name
		}
	}
	return ""
}

// Shared reports that one file of a format serves many images.
func Shared(format string) bool { return formatOf(format).shared != nil }

// StemOf is Stem for the file of an annotation.
func StemOf(file string) string {
	if FormatOf(file) == NPY {
		file = strings.TrimSuffix(file, path.Ext(file))
	}
	return Stem(file)
}
