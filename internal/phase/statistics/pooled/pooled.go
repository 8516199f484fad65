// Package pooled is the kind of statistics that a pre-trained encoder gives, pooled over the positions of a crop.
package pooled

import (
	"errors"
	"fmt"
	"runtime"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Features implements statistics.Kind.
type Features struct {
	statistics.Info
	settings *Settings
}

// New has a block for each layer, and one for the class token. Source: trials on the sets of tools/suite.py.
func New(s *Settings) *Features {
	var structure shrinkage.Structure
	f := &Features{settings: s, Info: statistics.Info{
		Name: "features of a pre-trained encoder", Short: "an encoder's features", Prefix: "encoder.", Encoder: s.Hash, Int8: s.Int8,
		Structure: func() shrinkage.Structure { return structure }, Slow: true,
		Share:        1,   // these statistics are fewer than the textures', and need less of ε
		MinDeviation: 0.1, // a feature that hardly varies must not get a large gain
	}}
	for end := s.Width; end <= s.Dim(); end += s.Width {
		f.Blocks, structure.Ends = append(f.Blocks, texture.Block{From: end - s.Width, To: end}), append(structure.Ends, end)
		depth := float32(end) / float32(s.Dim())
		f.Emphasis = append(f.Emphasis, 0.15+float32(depth*depth)) // later layers, and the class token most
	}
	return f
}

// LastPass implements statistics.Kind.
func (f *Features) LastPass() statistics.Pass { return f.settings.Pass }

// Record implements statistics.Network.
func (f *Features) Record(g *statistics.Graph) device.Value {
	features, _ := f.Encode(g)
	return features
}

// Encode is Record, and also returns the network that has the tokens, or nil after an error.
func (f *Features) Encode(g *statistics.Graph) (device.Value, *vit.Network) {
	s := f.settings
	if g.Encoder == nil || g.Encoder.Hash != s.Hash {
		g.Fail(fmt.Errorf("the guide needs the encoder that it was trained with, whose SHA-256 is %s", s.Hash))
		return g.Image, nil
	}
	net := g.Network()
	net.Damping = s.Damping
	if g.Steers {
		net.Int8 = s.Int8
	}
	features, err := net.Features(g.Cropped(s.Size[0], s.Size[1]), s.Layers)
	if g.Fail(err); err != nil {
		return g.Image, nil
	}
	return features, net
}

// Augment implements statistics.Network.
func (f *Features) Augment(s device.Stream, lane int, x statistics.Example) error {
	return s.SetInput(statistics.BoxName, lane, f.settings.Crop(x.Objects, x.Random))
}

// Prior implements statistics.Kind. It needs no images: a layer norm bounds each token's root mean square by 1. A mean over
// the patches varies less than the class token.
func (f *Features) Prior(_ *vit.Model, _, deviations []float32) (radius float32, _ error) {
	const meanDeviation, tokenDeviation, firstRadius = 0.25, 0.65, 0.7
	linalg.Fill(deviations, meanDeviation)
	linalg.Fill(deviations[len(deviations)-f.settings.Width:], tokenDeviation)
	return firstRadius * linalg.Sqrt(float32(len(deviations))), nil
}

// Recentre implements statistics.Kind.
func (f *Features) Recentre(centre, mean []float32, noise float32) {
	f.Structure().Denoise([][]float32{mean}, []float32{noise})
	linalg.AddScaled(centre, 1, mean)
}

// Objective implements statistics.Kind.
func (f *Features) Objective(statistics.Pass, []float32, int) statistics.Objective {
	s := f.settings
	return statistics.Objective{Metric: slices.Repeat([]float32{1}, s.Dim()), Classifier: s.Classifier, Temperature: s.Temperature, Gain: s.Gain, Smoothing: s.Smoothing}
}

// Gradient implements statistics.Kind.
func (f *Features) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	values := f.Record(g)
	return g.Pullback(values, match(values), g.Image)
}

// Schedule implements statistics.Kind.
func (f *Features) Schedule(s device.Stream, first int, c sampler.Cohort, _ float32) (err error) {
	for i := range c.Images {
		err = errors.Join(err, f.Augment(s, first+i, statistics.Example{Random: c.Random}))
	}
	return err
}

// Cost implements statistics.Kind. The memory counts the weights three times (loaded, packed and transposed), and each
// thread's activations.
func (f *Features) Cost(l statistics.Load) statistics.Cost {
	const step = 2.1
	const weightsPerLayer, keptPerToken, lanes = 12, 11, 16 // the first is multiplied by the squared width, the second by the width
	s := f.settings
	tokens := s.Size[0]*s.Size[1]/(l.Encoder.Patch*l.Encoder.Patch) + 1
	return statistics.Cost{
		Name: "guide's encoder", Steering: step * float64(l.Steps),
		DeviceBytes: 4 * int64(l.Encoder.Layers*s.Width) * int64(3*weightsPerLayer*s.Width+keptPerToken*tokens*lanes*runtime.NumCPU()),
	}
}
