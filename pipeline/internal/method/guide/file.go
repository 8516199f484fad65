package guide

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/pipeline/internal/sampler"
)

// settings are the metadata of a guide's file.
type settings struct {
	Image     [3]int `json:"image"`
	Thumbnail [2]int `json:"thumbnail"`
	texture.Depth
	Classes  int      `json:"classes"`
	Steering steering `json:"steering"`
	// Direct guides steer nothing, so no unit is kept from the descent to validate them.
	Direct  bool      `json:"direct,omitempty"`
	Encoder *encoding `json:"encoder,omitempty"`
}

func (s settings) image() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Image[1], W: s.Image[2]}
}

func (s settings) thumbnail() device.Shape {
	return device.Shape{C: s.Image[0], H: s.Thumbnail[0], W: s.Thumbnail[1]}
}

func (s settings) enlarges() bool { return s.image() != s.thumbnail() }

// maxSide bounds an image's height and width.
const maxSide = 256

func (s settings) valid() bool {
	const maxLevels = 8
	i, t := s.image(), s.thumbnail()
	return (i.C == 1 || i.C == 3) && max(i.H, i.W) <= maxSide && min(t.H, t.W, s.Classes, s.Levels) >= 1 && s.Levels <= maxLevels && t.H <= i.H && t.W <= i.W &&
		s.Steering.valid() && (s.Encoder == nil || s.Encoder.valid())
}

// A release is what a guide's file holds.
type release struct {
	settings
	models []*model // of the texture statistics, and then of the encoder's if there is one
}

func newRelease(s settings) *release {
	r := &release{s, []*model{newTextureModel(s)}}
	if s.Encoder != nil {
		r.models = append(r.models, newEncoderModel(s))
	}
	return r
}

func (r *release) texture() *model { return r.models[0] }

func (r *release) tensors() (tensors []safetensors.Tensor) {
	for _, m := range r.models {
		tensors = append(tensors, m.tensors()...)
	}
	return tensors
}

// format3Blurs stand where a file has no key blurs. Format 3 leaves it out at these values, so that a run of release
// 43d9c5f resumes to the same bytes, and that release reads the file in a cluster that is being upgraded.
var format3Blurs = [2]float64{2, 1}

// Format 4 is format 3 with an encoder. The texture statistics' channels and levels belong to the format.
var format3, format4 = sampler.Container{Kind: name, Version: "3"}, sampler.Container{Kind: name, Version: "4"}

func (r *release) encode() ([]byte, error) {
	if r.Encoder != nil {
		return format4.Encode(r.settings, r.tensors())
	}
	s := r.settings
	if s.Steering.Blurs == format3Blurs {
		s.Steering.Blurs = [2]float64{}
	}
	return format3.Encode(s, r.tensors())
}

func decode(content []byte) (r *release, _ error) {
	const minClassValues = 1000 // a class takes more values than that
	container := format3
	if format4.Holds(content) {
		container = format4
	}
	s := settings{Steering: steering{Blurs: format3Blurs}}
	err := container.Decode(content, &s, func(values int) []safetensors.Tensor {
		if !s.valid() || s.Classes > values/minClassValues || s.Encoder != nil && s.Classes*s.Encoder.dim() > values {
			return nil
		}
		r = newRelease(s)
		return r.tensors()
	})
	if err != nil {
		return nil, err
	}
	return r, nil
}
