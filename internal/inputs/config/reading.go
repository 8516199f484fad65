package config

import (
	"github.com/goccy/go-yaml"

	"github.com/dploda/dploda/internal/data/attributes"
)

// Reading has the keys of Data that say how a file becomes images, and a table's cell a label. None of them says where
// the owner's files lie or who is in them. A direct classifier's file stores them, so that a recipient's files are read
// as the run's were.
type Reading struct {
	Transform  Transform          `yaml:"transform,omitempty"`
	Slices     Slices             `yaml:"slices,omitempty"`
	SkipDICOM  []string           `yaml:"skip_dicom,omitempty"`
	Series     []string           `yaml:"series,omitempty"`
	AnswerFor  string             `yaml:"answer_for,omitempty"`
	Attributes attributes.Columns `yaml:"attributes,omitempty"`
}

// Reading returns the keys that say how files are read.
func (d Data) Reading() Reading {
	return Reading{
		Transform:  d.Transform,
		Slices:     d.Slices,
		SkipDICOM:  d.SkipDICOM,
		Series:     d.Series,
		AnswerFor:  d.AnswerFor,
		Attributes: d.Attributes,
	}
}

// Data is the inverse of Data.Reading, for a folder of files.
func (r Reading) Data() Data {
	return Data{
		Kind:       KindFolder,
		Transform:  r.Transform,
		Slices:     r.Slices,
		SkipDICOM:  r.SkipDICOM,
		Series:     r.Series,
		AnswerFor:  r.AnswerFor,
		Attributes: r.Attributes,
	}
}

// Check applies the limits of a config's keys. Its error is a *ValueError, unless the labels are declared wrongly.
func (r Reading) Check() error {
	var c checker
	d := r.Data()
	d.checkLayout(&c)
	d.Transform.check(&c)
	if err := c.err(); err != nil {
		return err
	}
	return r.Attributes.Check("")
}

// MarshalJSON writes the keys under the names that they have in a config.
func (r Reading) MarshalJSON() ([]byte, error) { return yaml.MarshalWithOptions(r, yaml.JSON()) }

// UnmarshalJSON refuses a key that it does not know, since the images would be read without it.
func (r *Reading) UnmarshalJSON(text []byte) error {
	return yaml.UnmarshalWithOptions(text, r, yaml.Strict())
}
