package tokenmap

import (
	"context"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// A View is a statistics.Network of the patch tokens in a crop.
type View struct {
	Layers []int
	Grid   [2]int
	Box    func(*draws.Stream) []float32
	// Head reads the tokens.
	Head func(*statistics.Graph, *vit.Network) device.Value
}

// Record implements statistics.Network.
func (v View) Record(g *statistics.Graph) device.Value {
	net := g.Network()
	_, err := net.Features(g.Cropped(v.Grid[0]*g.Encoder.Patch, v.Grid[1]*g.Encoder.Patch), v.Layers)
	if g.Fail(err); err != nil {
		return g.Image
	}
	return v.Head(g, net)
}

// Augment implements statistics.Network.
func (v View) Augment(s device.Stream, lane int, x statistics.Example) error {
	return s.SetInput(statistics.BoxName, lane, v.Box(x.Random))
}

// A Projection takes the tokens of a view to a map's channels. It is fitted to drawn images, so it costs no privacy.
type Projection struct {
	Shape
	Basis      []float32 // [layer][channel][feature]: the tokens' principal axes
	Deviations []float32 // [channel]; their squares sum to 1
	Offsets    []float32 // [token][channel]: they cancel what a token owes to its position alone
}

// NewProjection is all zeros.
func NewProjection(s Shape, width int, grid [2]int) *Projection {
	return &Projection{s, make([]float32, len(s.Layers)*s.Channels*width), make([]float32, s.Channels), make([]float32, grid[0]*grid[1]*s.Channels)}
}

// Project appends the ops that give a token of Channels values for each patch.
func (p *Projection) Project(g *statistics.Graph, net *vit.Network) device.Value {
	return p.project(g, net, func(i int) device.Value { return net.PatchTokens(p.Layers[i]) })
}

// project takes the tokens of its i-th layer from a function.
func (p *Projection) project(g *statistics.Graph, net *vit.Network, tokens func(i int) device.Value) device.Value {
	sum, size := g.Embedding(g.Constant("tokens.offsets", p.Offsets, 1, len(p.Offsets)), g.Index("tokens.row", 1)), len(p.Basis)/len(p.Layers)
	for i := range p.Layers {
		sum = net.Dense(tokens(i), g.Constant(fmt.Sprint("tokens.basis.", i), p.Basis[i*size:][:size], p.Channels, size/p.Channels), device.NoParam, sum)
	}
	return sum
}

// Fit sets the projection for a view. All views of an encoder and a shape of images get the same basis, on every machine.
func (p *Projection) Fit(encoder *vit.Model, image device.Shape, grid [2]int, box func(*draws.Stream) []float32) error {
	whole, err := WholeProjection(p.Shape, encoder, image)
	if err != nil {
		return err
	}
	copy(p.Basis, whole.Basis)
	copy(p.Deviations, whole.Deviations)
	return p.setOffsets(View{p.Layers, grid, box, p.Project}, encoder, image, publicImage(image))
}

// setOffsets sets the offsets so that n, a network that ends in the projection, has a mean of zero on the public
// images.
func (p *Projection) setOffsets(n statistics.Network, encoder *vit.Model, input device.Shape, read func(i int) statistics.Example) error {
	clear(p.Offsets)
	tokens, err := publicVectors(n, encoder, input, read)
	for _, t := range tokens {
		linalg.AddScaled(p.Offsets, -1.0/publicImages, t)
	}
	return err
}

const publicImages = 64

func publicImage(shape device.Shape) func(i int) statistics.Example {
	return func(i int) statistics.Example {
		random := draws.New(draws.SeedKey(0, "token map")).Stream(uint64(i), 0, draws.Init)
		return statistics.Example{Image: statistics.DeadLeaves(shape, random), Random: random}
	}
}

// publicVectors computes on the processor, since every worker and coordinator must find the same bits by itself.
func publicVectors(n statistics.Network, encoder *vit.Model, input device.Shape, read func(i int) statistics.Example) ([][]float32, error) {
	e, err := statistics.NewExtractor(n, input, encoder, cpu.New(), runtime.NumCPU())
	if err != nil {
		return nil, err
	}
	defer device.Close(e.Executable)
	return e.Extract(context.Background(), publicImages, read)
}
