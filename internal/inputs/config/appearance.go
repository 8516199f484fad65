package config

import (
	"encoding/json"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
)

// Appearance holds the public settings in which runs must agree, so that their images make one data set.
// A new cohort inherits them.
type Appearance struct {
	Transform  Transform          `json:"transform"`
	ClassNames []string           `json:"class_names"`
	Attributes attributes.Columns `json:"attributes,omitempty"`
	Regions    regions.Schema     `json:"regions"`
}

// Appearance returns the data's Appearance, given the channels, height and width of its images after the transform. The
// result's transform states that shape, even where the config leaves it to the files.
func (d *Data) Appearance(shape [3]int) Appearance {
	t := d.Transform
	t.Channels = map[int]string{1: "grey", 3: "rgb"}[shape[0]]
	if t.Size() == nil {
		t.Resize = shape[1:]
	}
	return Appearance{t, d.ClassNames, d.Attributes, d.Annotations.Schema()}
}

// Size returns the height and width that the transform gives every image, or nil if it leaves them as they are.
func (t Transform) Size() []int {
	for _, size := range [][]int{t.Pad, t.Crop, t.Resize} {
		if size != nil {
			return size
		}
	}
	return nil
}

// Encode returns the JSON that a state folder keeps.
func (a Appearance) Encode() []byte {
	b, _ := json.Marshal(a) // a valid config has finite numbers only
	return b
}
