package autoencoder

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/denoiser"
)

// Small is the AutoencoderTiny that dploda trains, for a factor that is a power of two from 2 on.
// Its blocks lie at the coarse levels, where they are cheap. It has no normalisation and no
// attention, so what it learns on crops holds on whole images, and its tiles have no seams.
func Small(imageChannels, factor, latentChannels, width int) Config {
	levels := bits.Len(uint(factor))
	c := Config{
		Class: Tiny, ImageChannels: imageChannels, LatentChannels: latentChannels, Scaling: 1,
		EncoderChannels: slices.Repeat([]int{width}, levels), DecoderChannels: slices.Repeat([]int{width}, levels),
	}
	for level := range levels {
		c.EncoderBlocks, c.DecoderBlocks = append(c.EncoderBlocks, min(level, 2)), append(c.DecoderBlocks, min(levels-1-level, 2))
	}
	c.DecoderBlocks[0] = 3
	return c
}

// Training is how an AutoencoderTiny learns from square crops of images. An example's loss is
//
//	mean |e| + mean |∂e/∂x| + mean |∂e/∂y| + latentPenalty · mean z²
//
// for its latent z and the error e of what is decoded from z + N(0, latentNoise²). Differences of
// neighbours make edges and fine textures count. Noise and penalty are those of a variational
// autoencoder with a fixed variance: they keep latents near a size of 1, and the decoder tolerant
// of a diffusion model's errors.
type Training struct {
	Config Config
	Crop   device.Shape
	List   *device.OpList // of the gradient of a batch's mean loss, device.Summed
	latent device.Shape
}

const (
	latentNoise   = 0.1
	latentPenalty = 0.002
)

// The names in a training's list.
const (
	cropInput    = "crop"
	noiseInput   = "noise"
	penaltyInput = "penalty" // latentPenalty
	zerosInput   = "zeros"   // never set
	// gateInput is added to the loss before a ReLU: 0, or in a lane without an example so far below
	// that it has no gradient.
	gateInput  = "gate"
	lossOutput = "loss"
)

// NewTraining builds the list for batches of so many crops of a side.
func NewTraining(c Config, side, batch int) (t *Training, err error) {
	if c.Class != Tiny {
		return nil, fmt.Errorf("dploda trains an %s, no %s", Tiny, c.Class)
	}
	if err := c.Validate(); err != nil {
		return nil, err
	}
	t = &Training{Config: c, Crop: device.Shape{C: c.ImageChannels, H: side, W: side}}
	if t.latent, err = c.Latent(t.Crop); err != nil {
		return nil, err
	}
	g := newGraph(c)
	g.Options.Trainable = func(denoiser.Module) bool { return true }
	b, crop := g.B, g.B.Input(cropInput, t.Crop)
	z := g.encode(crop)
	e := b.Add(g.decode(b.Add(z, b.Input(noiseInput, t.latent))), b.Scale(crop, -1))
	number := device.Shape{C: 1, H: 1, W: 1}
	loss := b.MSE(z, b.Input(zerosInput, t.latent), b.Input(penaltyInput, number))
	for _, f := range filters {
		loss = b.Add(loss, f.meanSize(b, e))
	}
	b.Output(lossOutput, loss)
	t.List, err = b.Gradient(b.Scale(b.ReLU(b.Add(loss, b.Input(gateInput, number))), 1/float32(batch)), device.Summed)
	return t, err
}

// filter is a 2x2 kernel, row by row, that is applied to each channel of an error.
type filter struct {
	name string
	taps [4]float32
}

var filters = []filter{{"value", [4]float32{1}}, {"across", [4]float32{1, -1}}, {"down", [4]float32{1, 0, -1}}}

// meanSize is the mean of |f∗e| = ReLU(f∗e) + ReLU(-f∗e), with zeros beyond the last row and column.
func (f filter) meanSize(b *device.Builder, e device.Value) device.Value {
	s := b.Shape(e)
	both := b.Conv2D(e, b.Param(f.name, false, 2*s.C, s.C, 2, 2), device.NoParam, device.Conv{Bottom: 1, Right: 1})
	sum := b.Linear(b.SumPixels(b.ReLU(both)), b.Param(f.name+".sum", false, 1, 2*s.C), device.NoParam)
	return b.Scale(sum, 1/float32(s.Len()))
}

// Prepare gives an executable of the list what the loss needs beside the trained weights.
func (t *Training) Prepare(exe device.Executable) error {
	n := t.Crop.C
	for _, f := range filters {
		kernels := make([]float32, 2*n*n*len(f.taps))
		for out := range 2 * n {
			for i, tap := range f.taps {
				kernels[(out*n+out%n)*len(f.taps)+i] = tap * float32(1-2*(out/n))
			}
		}
		if err := exe.SetParam(f.name, kernels); err != nil {
			return err
		}
		if err := exe.SetParam(f.name+".sum", slices.Repeat([]float32{1}, 2*n)); err != nil {
			return err
		}
	}
	return nil
}

// Load puts a crop of an image of a shape into a lane. s chooses its place, which of the square's
// eight symmetries it is seen under, and its latent's noise.
func (t *Training) Load(stream device.Stream, lane int, image []uint8, shape device.Shape, s *draws.Stream) error {
	side := t.Crop.H
	top, left, symmetry := s.Intn(shape.H-side+1), s.Intn(shape.W-side+1), s.Intn(8)
	pixels := make([]uint8, 0, t.Crop.Len())
	for line := range t.Crop.C * side {
		for column := range side {
			y, x := line%side, column
			if symmetry&1 != 0 {
				x = side - 1 - x
			}
			if symmetry&2 != 0 {
				y = side - 1 - y
			}
			if symmetry&4 != 0 {
				x, y = y, x
			}
			pixels = append(pixels, image[(line/side*shape.H+top+y)*shape.W+left+x])
		}
	}
	crop, noise := make([]float32, len(pixels)), make([]float32, t.latent.Len())
	t.Config.levels(crop, pixels)
	s.Normals(noise)
	for i := range noise {
		noise[i] *= latentNoise
	}
	for name, values := range map[string][]float32{cropInput: crop, noiseInput: noise, penaltyInput: {latentPenalty}, gateInput: {0}} {
		if err := stream.SetInput(name, lane, values); err != nil {
			return err
		}
	}
	return nil
}

// Idle makes a lane contribute nothing.
func (t *Training) Idle(stream device.Stream, lane int) error {
	return stream.SetInput(gateInput, lane, []float32{-1e30})
}

// Initial are the weights before the first step. Each block begins as the identity and the other
// convolutions keep their input's variance, so that the network trains without normalisation.
func (t *Training) Initial(d *draws.Draws) []float32 {
	flat := make([]float32, t.List.Trainable())
	for i, p := range t.List.Params() {
		if !p.Trainable || len(p.Dims) == 1 || strings.HasSuffix(p.Name, ".conv.4.weight") {
			continue
		}
		variance := float64(p.Dims[0]) / float64(p.Len())
		if strings.Contains(p.Name, ".conv.") { // before a ReLU
			variance *= 2
		}
		bound, s := math.Sqrt(3*variance), d.Stream(uint64(i), 0, draws.Init)
		for k := range p.Len() {
			flat[p.Offset+k] = float32(s.Uniform(-bound, bound))
		}
	}
	return flat
}

// Autoencoder is the network with these weights.
func (t *Training) Autoencoder(flat []float32, o Origin) (*Autoencoder, error) {
	var tensors []safetensors.Tensor
	for _, p := range t.List.Params() {
		if p.Trainable {
			tensors = append(tensors, safetensors.Tensor{Name: p.Name, Dims: p.Dims, Data: slices.Clone(flat[p.Offset:][:p.Len()])})
		}
	}
	return fromTensors(t.Config, tensors, o)
}

// Standardized is the autoencoder with the shift and scaling that give a mean of 0 and a variance
// of 1 to these latents of its own, which must be of public images.
func (a *Autoencoder) Standardized(latents [][]float32) (*Autoencoder, error) {
	var n, sum, squares float64
	for _, z := range latents {
		for _, v := range z {
			n, sum, squares = n+1, sum+float64(v), squares+float64(float64(v)*float64(v))
		}
	}
	c, mean := a.Config, sum/n
	c.Shift, c.Scaling = c.Shift+mean/c.Scaling, c.Scaling/math.Sqrt(squares/n-float64(mean*mean))
	return fromTensors(c, a.list(), a.Origin)
}
