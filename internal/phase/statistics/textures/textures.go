// Package textures is the kind of statistics that fixed filters give. Package texture defines them.
package textures

import (
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase/statistics"
)

const whiteningName = "whitening"

// Features implements statistics.Kind.
type Features struct {
	statistics.Info
	image, thumbnail device.Shape
	pyramid          *texture.Pyramid
	whitening        []float32 // [level][texture.WhiteningSize]
	steering         *Steering
}

// New returns the texture statistics. They have no whitening until Prior is called, or their tensors are read from a
// file. Source: trials on the sets of tools/suite.py.
func New(image, thumbnail device.Shape, depth texture.Depth, steering *Steering) *Features {
	weights, biases := texture.Filters(image.C)
	p := texture.New(image.C, [2]int{image.H, image.W}, [2]int{thumbnail.H, thumbnail.W}, depth, weights, biases)
	f := &Features{image: image, thumbnail: thumbnail, pyramid: p, whitening: make([]float32, len(p.Levels)*texture.WhiteningSize), steering: steering}
	f.Info = statistics.Info{
		Name: "texture statistics", Blocks: p.Blocks, Structure: sync.OnceValue(p.Structure), Share: 2, MinDeviation: 0.02, RawMetric: true,
		Constant: []safetensors.Tensor{
			{Name: "filters", Dims: texture.FilterDims(image.C), Data: weights},
			{Name: "biases", Dims: []int{len(biases)}, Data: biases},
		},
		Fitted: []safetensors.Tensor{{Name: whiteningName, Dims: []int{len(p.Levels), texture.WhiteningSize}, Data: f.whitening}},
	}
	return f
}

// Record implements statistics.Network.
func (f *Features) Record(g *statistics.Graph) device.Value {
	p := f.pyramid
	if g.Shape(g.Image) != f.image {
		p = p.Thumbnails()
	}
	whitening := f.whitening[len(f.whitening)-len(p.Levels)*texture.WhiteningSize:]
	return g.Texture(g.Image, p, g.Constant(whiteningName, whitening, len(p.Levels), texture.WhiteningSize))
}

// Augment implements statistics.Network. The filters see the whole image.
func (*Features) Augment(device.Stream, int, statistics.Example) error { return nil }

// Cost implements statistics.Kind.
func (f *Features) Cost(l statistics.Load) statistics.Cost {
	const step, cached = 2.5, 0.3 // cached is in forward passes on a thumbnail
	small := float64(f.thumbnail.Len()) / float64(f.image.Len())
	return statistics.Cost{Name: "guide", Cached: cached * small, Steering: step * (float64(l.Steps) + float64(small*float64(l.ThumbnailSteps)))}
}
