package guide

import (
	"strconv"

	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
)

// The formats of a direct classifier's file, without and with an encoder.
const textureFormat, encoderFormat = 3, 4

func containerOf(format int) sampler.Container {
	return sampler.Container{Kind: name, Version: strconv.Itoa(format)}
}

// directSettings are the metadata of that file.
type directSettings struct {
	Image     [3]int `json:"image"`
	Thumbnail [2]int `json:"thumbnail"`
	texture.Depth
	Classes  int               `json:"classes"`
	Steering textures.Steering `json:"steering"`
	Direct   bool              `json:"direct"` // always true
	Encoder  *pooled.Settings  `json:"encoder,omitempty"`
}

// encodeDirect returns a direct classifier's file. The format follows from hasEncoder and not from the release, since
// training may end before the encoder's block has means.
func encodeDirect(r *release, hasEncoder bool) ([]byte, error) {
	stored := directSettings{r.Image, r.Thumbnail, r.Depth, r.Classes, r.Steering, true, nil}
	if !hasEncoder {
		stored.Steering = r.Steering.Coarsened()
		return containerOf(textureFormat).Encode(stored, r.tensors())
	}
	for _, b := range r.Blocks {
		stored.Encoder = b.Settings.(*pooled.Settings)
	}
	return containerOf(encoderFormat).Encode(stored, r.tensors())
}

func decodeDirect(content []byte) (r *release, _ error) {
	c := containerOf(encoderFormat)
	if !c.Holds(content) {
		c = containerOf(textureFormat)
	}
	var d directSettings
	err := c.Decode(content, &d, func(values int) []safetensors.Tensor {
		s := settings{Image: d.Image, Thumbnail: d.Thumbnail, Depth: d.Depth, Classes: d.Classes, Steering: d.Steering}
		if d.Encoder != nil {
			s.Blocks = []block{{"pooled", d.Encoder}}
		}
		if !d.Direct || !s.valid() || !s.fit(values) {
			return nil
		}
		r = newRelease(s)
		return r.tensors()
	})
	return r, err
}
