// Package annotation reads the masks and boxes of images from untrusted files. What an image gets
// follows from its own path, its own files or rows, and a Spec. Errors continue a sentence that
// begins with the image's name, and are for the owner alone.
package annotation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
)

// Empty is the Spec.Missing by which an image without a file or row has no regions.
const Empty = "empty"

// Spec is config.Annotations, which documents it and its parts.
type Spec struct {
	Format    string   `json:"format"`
	Places    []Place  `json:"places"`
	Kinds     []string `json:"kinds"`
	Values    []string `json:"values,omitempty"`
	Boxes     bool     `json:"boxes,omitempty"`
	Missing   string   `json:"missing,omitempty"`
	ByName    bool     `json:"by_name,omitempty"`
	Unturned  bool     `json:"unturned,omitempty"`
	Columns   Columns  `json:"columns,omitzero"`
	Relative  bool     `json:"relative,omitempty"`
	Keypoints bool     `json:"keypoints,omitempty"`
	Indexed   bool     `json:"indexed,omitempty"`
}

// A Place says where the annotations of some images lie. Without At, these have no regions.
type Place struct {
	Images string `json:"images"`
	At     string `json:"at,omitempty"`
}

// Columns names the columns of a table with a row for each box.
type Columns struct {
	Image    string   `json:"image"`
	Kind     string   `json:"kind,omitempty"`
	Box      []string `json:"box"`
	Form     string   `json:"form"`
	Relative bool     `json:"relative,omitempty"`
	Size     []string `json:"size,omitempty"`
	Rotation string   `json:"rotation,omitempty"`
}

// The values of Columns.Form.
const (
	Corners = "corners" // left, top, right, bottom
	Size    = "size"    // left, top, width, height
	Centre  = "centre"  // x, y, width, height
)

// Line says in words what is read.
func (s *Spec) Line() string {
	var at []string
	for _, p := range s.Places {
		if p.At != "" {
			at = append(at, p.At)
		}
	}
	what := "outlines"
	if s.Boxes {
		what = "boxes"
	}
	if s.Format == Arrays && !s.Boxes {
		what = "masks"
	}
	what = strings.Replace(formatOf(s.Format).words, "%s", what, 1)
	return fmt.Sprintf("%s in %s", what, layout.Joined(layout.Quoted(slices.Compact(at))))
}

// pixels reports that regions are values of pixels, and not shapes.
func (s *Spec) pixels() bool {
	return s.Format == Masks || s.Format == NPY || s.Format == Arrays && !s.Boxes
}

var (
	wildcard = regexp.MustCompile(`\*\*/|\*\*|\*|NAME`)
	// A list of endings, since names such as UIDs hold dots too.
	endings = regexp.MustCompile(`(?i)(\.(png|jpe?g|jpe|jfif|tiff?|bmp|webp|gif|dcm|dicom|ima|jp2|j2k|jls|p[bgpn]m|nii|img|gz|txt|xml))+$`)
)

// Stem is a path without the endings of images and annotations.
func Stem(file string) string {
	base := file[strings.LastIndexByte(file, '/')+1:]
	if dot := strings.IndexByte(base, '.'); dot >= 0 {
		return file[:len(file)-len(endings.FindString(base[dot:]))]
	}
	return file
}

// place is a compiled Place.
type place struct {
	Place
	images *regexp.Regexp
	tokens []string // of Images
}

func compile(p Place) (place, error) {
	c, expr, last := place{Place: p}, "", 0
	for _, at := range wildcard.FindAllStringIndex(p.Images, -1) {
		token := p.Images[at[0]:at[1]]
		expr += regexp.QuoteMeta(p.Images[last:at[0]]) + map[string]string{"**/": `((?:.+/)?)`, "**": `(.+)`, "*": `([^/]*)`, "NAME": `([^/]+)`}[token]
		c.tokens, last = append(c.tokens, token), at[1]
	}
	var err error
	c.images, err = regexp.Compile(`^(?s:` + expr + regexp.QuoteMeta(p.Images[last:]) + `)$`)
	return c, err
}

// of fills At with what NAME and, in their order, the other wildcards stand for in an image's stem.
func (p place) of(stem string) (at string, ok bool) {
	found := p.images.FindStringSubmatch(stem)
	if found == nil {
		return "", false
	}
	name, rest := "", found[1:]
	if i := slices.Index(p.tokens, "NAME"); i >= 0 {
		name = rest[i]
		rest = slices.Delete(rest, i, i+1)
	}
	return wildcard.ReplaceAllStringFunc(p.At, func(token string) (part string) {
		if token == "NAME" && name != "" {
			return name
		}
		if token == "NAME" || len(rest) == 0 {
			return token
		}
		part, rest = rest[0], rest[1:]
		return part
	}), true
}
