package linearmodel

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// File is the model's name in the share/ of a run that makes images.
const File = "linear.safetensors"

var container = sampler.Container{Kind: "linear", Version: "2"}

// Settings are the metadata of the file. All that a run writes are public.
type Settings struct {
	Labels  []Label        `json:"labels"` // the class comes first, unless the run has none
	Image   [3]int         `json:"image"`
	Reading config.Reading `json:"reading"`
	Encoder Encoder        `json:"encoder"`
	// ByPlane says that the model has features of its own for each of the three planes.
	ByPlane  bool `json:"by_plane,omitempty"`
	TestMode bool `json:"test_mode"`
	// Adapted is AdaptedNotice once Model.Adapt has changed the weights. It is a sentence, so that any viewer of the file shows it.
	Adapted string `json:"adapted,omitempty"`
	// AdaptedTo has a hash of each study that the weights were adapted to, so that a test can pass over those.
	AdaptedTo []string `json:"adapted_to,omitempty"`
}

// AdaptedNotice is what the file of an adapted classifier says of itself.
const AdaptedNotice = "This classifier was adapted to further images without differential privacy. " +
	"No ε covers it, and it may reveal those images: treat it as you treat them."

// A Label has one output for each of its values.
type Label struct {
	Name   string   `json:"name"`
	Values []string `json:"values"`
}

// LabelsOf returns those that a run's classifier learns.
func LabelsOf(r *phase.Run) []Label {
	var labels []Label
	if len(r.Classes) > 1 {
		labels = []Label{{Name: cmp.Or(r.Spec.JointData().Table.Label, "class"), Values: r.Classes}}
	}
	for _, a := range r.Attributes {
		labels = append(labels, Label{Name: a.Name, Values: a.Values})
	}
	return labels
}

func (m *Model) tensors() []safetensors.Tensor {
	return []safetensors.Tensor{
		{Name: "centre", Dims: []int{len(m.Centre)}, Data: m.Centre},
		{Name: "weight", Dims: []int{len(m.Bias), len(m.Centre)}, Data: m.Weights},
		{Name: "bias", Dims: []int{len(m.Bias)}, Data: m.Bias},
	}
}

// Encode returns the file.
func (m *Model) Encode() ([]byte, error) { return container.Encode(m.Settings, m.tensors()) }

// ErrOtherKind is the error of Decode for a sound file that holds another model.
var ErrOtherKind = errors.New("it holds no linear classifier of an encoder's features")

// Decode reads a file of any version.
func Decode(file []byte) (*Model, error) {
	_, metadata, err := safetensors.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("it is not a readable safetensors file: %w", err)
	}
	version, isLinear := metadata["dploda."+container.Kind]
	if !isLinear {
		return nil, ErrOtherKind
	}
	if version == firstContainer.Version {
		return decodeFirst(file)
	}
	var s Settings
	return decode(container, file, &s, func() (Settings, error) { return s, nil })
}

// decode reads the file's settings into stored, of which convert makes Settings, and then the tensors.
func decode(c sampler.Container, file []byte, stored any, convert func() (Settings, error)) (*Model, error) {
	var m *Model
	err := c.Decode(file, stored, func(values int) []safetensors.Tensor {
		s, err := convert()
		if err != nil || !s.fit(values) {
			return nil
		}
		m = New(s)
		return m.tensors()
	})
	if err != nil {
		return nil, err
	}
	return m, nil
}

// fit reports whether the settings are possible for a file that holds at most so many numbers.
func (s Settings) fit(values int) bool {
	sides := slices.Concat(s.Image[1:], s.Encoder.Size[:])
	switch {
	case len(s.Labels) == 0 || slices.ContainsFunc(s.Labels, func(l Label) bool { return len(l.Values) == 0 }):
		return false
	case s.Image[0] != 1 && s.Image[0] != 3:
		return false
	case slices.Min(sides) < 1 || slices.Max(sides) > 2*statistics.MaxSide:
		return false
	case s.Encoder.Width < 1 || s.Encoder.Width > values || s.Dim() > values/s.Outputs():
		return false
	}
	return s.Reading.Check() == nil
}
