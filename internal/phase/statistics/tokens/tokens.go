// Package tokens is the kind of statistics that adds the covariance of an image's patch tokens to those of package pooled.
// In steering, the same pass of the encoder also pulls each token toward its place in the image's own map.
package tokens

import (
	"errors"
	"runtime"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/shrinkage"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// Settings are kept in the guide's file.
type Settings struct {
	Map  tokenmap.Shape `json:"map"`
	Grid [2]int         `json:"grid"` // the tokens of a crop
	// Covariance is the weight of the covariance's squared errors, relative to the pooled features'.
	Covariance float32 `json:"covariance"`
	// The pull toward the map starts at Pull, and is gone after the fraction Until of the pass. A map is an average,
	// and to follow it to the end would leave ripples.
	Pull  float32 `json:"pull"`
	Until float32 `json:"until"`
	// Contrast multiplies a map, which has less contrast than a single image's tokens.
	Contrast float32 `json:"contrast"`
}

// NewSettings returns the settings of a new run whose crops are resampled to size. Source: trials on the sets of
// tools/suite.py.
func NewSettings(encoder *vit.Model, image device.Shape, size [2]int) *Settings {
	return &Settings{
		Map: tokenmap.ShapeOf(encoder, image), Grid: [2]int{size[0] / encoder.Patch, size[1] / encoder.Patch},
		Covariance: 0.5, Pull: 4, Until: 0.7, Contrast: 1.4,
	}
}

// A Block is the statistics.Settings of Features.
type Block struct {
	Encoder *pooled.Settings `json:"encoder"`
	Tokens  *Settings        `json:"tokens"`
}

// ForRun applies a config's section.
func ForRun(encoder *vit.Model, image device.Shape, c *config.Guide) *Block {
	e := pooled.ForRun(encoder, image, c)
	// More statistics hold an image in place, so its steps may be longer and sharper.
	e.Pass.Rate, e.Smoothing.Blur, e.Smoothing.Masking = 1.2*e.Pass.Rate, 0.9, 4
	return &Block{e, NewSettings(encoder, image, e.Size)}
}

// Valid implements statistics.Settings.
func (b *Block) Valid() bool {
	s, e := b.Tokens, b.Encoder
	if s == nil || e == nil {
		return false
	}
	crop := s.Map
	crop.Grid = s.Grid
	return e.Valid() && s.Map.Valid() && crop.Valid() && s.Until > 0 && !slices.ContainsFunc(s.Map.Layers, func(layer int) bool { return !slices.Contains(e.Layers, layer) })
}

// Dims implements statistics.Settings.
func (b *Block) Dims() (dim, constants int) {
	return b.Encoder.Dim() + b.Tokens.Pairs(), len(b.Tokens.Map.Layers) * b.Tokens.Map.Channels * b.Encoder.Width
}

// Kind implements statistics.Settings.
func (b *Block) Kind(image device.Shape) statistics.Kind { return New(b.Tokens, b.Encoder, image) }

// Pairs is the number of the covariance's values, padded with zeros to a token's alignment.
func (s *Settings) Pairs() int {
	return (linalg.Triangle(s.Map.Channels) + device.TokenAlignment - 1) / device.TokenAlignment * device.TokenAlignment
}

// Features implements statistics.Kind.
type Features struct {
	*pooled.Features
	settings   *Settings
	encoder    *pooled.Settings
	image      device.Shape
	projection *tokenmap.Projection
}

// New returns the token statistics. They have no projection until Prior is called, or their tensors are read from a
// file.
func New(s *Settings, e *pooled.Settings, image device.Shape) *Features {
	p := tokenmap.NewProjection(s.Map, e.Width, s.Grid)
	f := &Features{pooled.New(e), s, e, image, p}
	f.Share, f.Targets, f.Blocks = 2, true, append(f.Blocks, texture.Block{From: e.Dim(), To: e.Dim() + s.Pairs()})
	f.Emphasis = append(f.Emphasis, 0.25)
	structure := shrinkage.Structure{Ends: append(f.Structure().Ends, f.Dim())}
	f.Structure = func() shrinkage.Structure { return structure }
	f.Constant = []safetensors.Tensor{
		{Name: f.Prefix + "token_basis", Dims: []int{len(s.Map.Layers), s.Map.Channels, e.Width}, Data: p.Basis},
		{Name: f.Prefix + "token_deviations", Dims: []int{s.Map.Channels}, Data: p.Deviations},
		{Name: f.Prefix + "token_offsets", Dims: []int{s.Grid[0] * s.Grid[1], s.Map.Channels}, Data: p.Offsets},
	}
	return f
}

// Record implements statistics.Network.
func (f *Features) Record(g *statistics.Graph) device.Value {
	values, _, _ := f.record(g)
	return values
}

// record also returns the projected tokens, less their mean.
func (f *Features) record(g *statistics.Graph) (values, centred device.Value, _ *vit.Network) {
	features, net := f.Encode(g)
	if net == nil {
		return features, features, nil
	}
	n, channels, pairs := f.settings.Grid[0]*f.settings.Grid[1], f.settings.Map.Channels, f.settings.Pairs()
	centring := slices.Repeat([]float32{-1 / float32(n)}, n*n)
	for i := range n {
		centring[i*n+i]++
	}
	centred = g.MixTokens(f.projection.Project(g, net), g.Constant("tokens.centring", centring, n, n))

	// Each side of the product selects one channel of every pair, half whitened.
	var left, right []int
	for i := range channels {
		for j := i; j < channels; j++ {
			left, right = append(left, i), append(right, j)
		}
	}
	side := func(name string, columns []int) device.Value {
		gains := make([]float32, pairs*channels)
		for pair, c := range columns {
			gains[pair*channels+c] = channelGain / linalg.Sqrt(f.projection.Deviations[c]+minDeviation)
		}
		return g.Select(centred, g.Constant(name, gains, pairs, channels), append(columns, make([]int, pairs-len(columns))...))
	}
	products := g.Multiply(side("tokens.left", left), side("tokens.right", right))
	return g.Concat(features, g.MixTokens(products, g.Constant("tokens.mean", slices.Repeat([]float32{1 / float32(n)}, n), 1, n))), centred, net
}

// With channelGain, a covariance varies about as much as a pooled feature. Both constants belong to the file's format.
const channelGain, minDeviation = 4, 1e-3

// Prior implements statistics.Kind.
func (f *Features) Prior(encoder *vit.Model, centre, deviations []float32) (radius float32, err error) {
	const deviation, longer = 0.25, 1.3
	linalg.Fill(deviations, deviation)
	radius, err = f.Features.Prior(encoder, centre, deviations[:f.encoder.Dim()])
	return longer * radius, errors.Join(err, f.projection.Fit(encoder, f.image, f.settings.Grid, f.encoder.Box))
}

// Cost implements statistics.Kind.
func (f *Features) Cost(l statistics.Load) statistics.Cost {
	const buffers, lanes = 6, 16 // of the product and its gradient, on devices that do not fuse them
	c := f.Features.Cost(l)
	c.DeviceBytes += int64(4 * buffers * lanes * f.settings.Grid[0] * f.settings.Grid[1] * f.settings.Pairs() * runtime.NumCPU())
	return c
}
