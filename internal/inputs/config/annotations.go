package config

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/regions"
)

// Annotations says where the masks or boxes of the images lie.
type Annotations struct {
	// Format says how the annotations are stored: as image files or volumes (masks), as npy files, as coco, yolo, voc or a table with a row for each box, or as arrays beside those of kind npz.
	Format string `yaml:"format,omitempty"`
	// Places lists where the annotations lie. Each entry has two keys: images is a pattern of image paths within the
	// data folder, without their endings; at is the path of their annotation, with NAME and the wildcards * and **
	// filled in from the image's path. The first entry that has an annotation for an image counts, together with all
	// COCO files or tables of the same pattern. An entry without at says that its images have no regions.
	Places []AnnotationPlace `yaml:"places,omitempty"`
	// Kinds lists the names of the kinds of region, such as tumour. The list is published.
	Kinds []string `yaml:"kinds"`
	// Values says how the files mark each of Kinds, with commas between several marks. In masks a mark is a number, a
	// range such as 128..255 or a colour such as #ff0000; in other formats it is a category's name. Everything else is
	// background. Without this key, the categories have the names of Kinds.
	Values []string `yaml:"values,omitempty"`
	// Boxes says that the regions are boxes, and not outlines.
	Boxes bool `yaml:"boxes,omitempty"`
	// Missing may be empty, which says that an image without a file or row has no regions. Without this key, such an
	// image cannot be used.
	Missing string `yaml:"missing,omitempty"`
	// ByName compares the paths in a COCO file or a table by the file's name alone.
	ByName bool `yaml:"by_name,omitempty"`
	// Unturned says that annotations refer to an image as its pixels are stored, before the EXIF orientation is
	// applied. It matters only where an annotation's size does not show that.
	Unturned bool       `yaml:"unturned,omitempty"`
	Columns  BoxColumns `yaml:"columns,omitempty"`
	// Relative says that the coordinates in COCO or VOC files are fractions of the image's sides, and not pixels.
	Relative bool `yaml:"relative,omitempty"`
	// Keypoints says that keypoints follow the box in each line of YOLO's files. They are not read.
	Keypoints bool `yaml:"keypoints,omitempty"`
	// Indexed says that the values of a mask with a palette are its indices, and not its colours.
	Indexed bool `yaml:"indexed,omitempty"`
}

// AnnotationPlace is an entry of Annotations.Places.
type AnnotationPlace struct {
	Images string `yaml:"images"`
	At     string `yaml:"at,omitempty"`
}

// BoxColumns names the columns of a table with a row for each box.
type BoxColumns struct {
	// Image names the column that identifies the images.
	Image string `yaml:"image,omitempty"`
	// Kind names the column of the categories. Without it, all boxes are of one kind.
	Kind string `yaml:"kind,omitempty"`
	// Box names four columns of coordinates, or one that holds all four.
	Box []string `yaml:"box,omitempty"`
	// Form says what the four numbers of Box are: left, top, right and bottom (corners); left, top, width and height
	// (size); or the centre's x and y, width and height (centre).
	Form string `yaml:"form,omitempty"`
	// Relative says that the coordinates are fractions of the image's sides, and not pixels.
	Relative bool `yaml:"relative,omitempty"`
	// Size names the columns of the image's width and height. An image of another size cannot be used.
	Size []string `yaml:"size,omitempty"`
	// Rotation names the column of the degrees by which a box is rotated clockwise about its centre.
	Rotation string `yaml:"rotation,omitempty"`
}

// Schema returns the kinds of region. It is empty if a is nil.
func (a *Annotations) Schema() regions.Schema {
	if a == nil {
		return regions.Schema{}
	}
	return regions.Schema{Kinds: a.Kinds, Boxes: a.Boxes}
}

var (
	maskValue = regexp.MustCompile(`^ *(\d{1,5}(\.\.\d{1,5})?|#[0-9a-fA-F]{6}) *$`)
	wildcards = regexp.MustCompile(`\*\*?`)
)

func (d *Data) checkAnnotations(c *checker) {
	a := d.Annotations
	if a == nil {
		return
	}
	const key = "data.annotations"
	c.require(key+".kinds", len(a.Kinds) >= 1 && len(a.Kinds) <= regions.MaxKinds, "must list 1 to %d names, not %d", regions.MaxKinds, len(a.Kinds))
	for i, kind := range a.Kinds {
		c.require(key+".kinds", strings.TrimSpace(kind) != "" && !slices.Contains(a.Kinds[:i], kind), "holds %q, which is empty or there twice", kind)
	}
	if a.Format == "" && a.Places == nil { // for images that a program supplies; a folder is refused when it is opened
		return
	}
	c.require(key, d.Kind == KindFolder && a.Format != "npz" || d.Kind == KindNPZ && a.Format == "npz", "is for kind folder or, with the format npz, for kind npz, not %s", d.Kind)
	c.oneOf(key+".format", a.Format, "masks", "npy", "coco", "yolo", "voc", "table", "npz")
	masks, table := a.Format == "masks" || a.Format == "npy" || a.Format == "npz" && !a.Boxes, a.Format == "table"
	c.require(key+".places", slices.ContainsFunc(a.Places, func(p AnnotationPlace) bool { return p.At != "" }), `must say where the annotations lie, as in [{images: "images/NAME", at: "masks/NAME"}]`)
	for _, p := range a.Places {
		c.require(key+".places", fs.ValidPath(p.Images) && (p.At == "" || fs.ValidPath(p.At)), "holds %q and %q, which must be paths within the data folder", p.Images, p.At)
		from, to := wildcards.FindAllString(p.Images, -1), wildcards.FindAllString(p.At, -1)
		c.require(key+".places", len(to) <= len(from) && slices.Equal(to, from[:len(to)]) && strings.Count(p.Images, "NAME") <= 1 && (strings.Contains(p.Images, "NAME") || !strings.Contains(p.At, "NAME")),
			"holds %q, whose NAME and wildcards are not those that %q begins with", p.At, p.Images)
	}
	c.require(key+".values", len(a.Values) == len(a.Kinds) || a.Values == nil && !masks, "must have an entry for each of the %d categories", len(a.Kinds))
	for i, list := range a.Values {
		c.require(key+".values", !slices.Contains(a.Values[:i], list), "gives %q to two categories", list)
		for value := range strings.SplitSeq(list, ",") {
			c.require(key+".values", !masks || maskValue.MatchString(value), `holds %q, and those of masks are like "1", "128..255" or "#ff0000"`, value)
		}
	}
	c.require(key+".boxes", !a.Boxes || !masks, "is not for the format %s", a.Format)
	c.require(key+".boxes", a.Boxes || !table && a.Format != "voc", "must be true for the format %s", a.Format)
	if a.Missing != "" {
		c.oneOf(key+".missing", a.Missing, "empty")
	}
	c.require(key+".by_name", !a.ByName || table || a.Format == "coco", "is for the formats coco and table")
	c.require(key+".relative", !a.Relative || a.Format == "coco" || a.Format == "voc", "is for the formats coco and voc; a table has columns.relative")
	c.require(key+".keypoints", !a.Keypoints || a.Format == "yolo", "is for the format yolo")
	c.require(key+".indexed", !a.Indexed || a.Format == "masks", "is for the format masks")
	b := a.Columns
	if !table {
		c.require(key+".columns", b.Image+b.Kind+b.Form+b.Rotation == "" && b.Box == nil && b.Size == nil && !b.Relative, "is for the format table")
		return
	}
	c.require(key+".columns", b.Image != "" && (len(b.Box) == 1 || len(b.Box) == 4), "must name the column image, and as box four columns or one")
	c.require(key+".columns.size", b.Size == nil || len(b.Size) == 2, "must name two columns")
	c.require(key+".columns.kind", b.Kind != "" || len(a.Kinds) == 1 && a.Values == nil, "is needed for several categories, and for values")
	c.oneOf(key+".columns.form", b.Form, "corners", "size", "centre")
}
