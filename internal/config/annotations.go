package config

import "github.com/dploda/dploda/internal/regions"

// Annotations says where the masks or boxes of the images lie.
type Annotations struct {
	// Kinds lists the names of the kinds of region, such as tumour. The list is published.
	Kinds []string `yaml:"kinds"`
	// Boxes says that the regions are boxes, and not outlines.
	Boxes bool `yaml:"boxes,omitempty"`
}

// Schema is empty without the section.
func (a *Annotations) Schema() regions.Schema {
	if a == nil {
		return regions.Schema{}
	}
	return regions.Schema{Kinds: a.Kinds, Boxes: a.Boxes}
}
