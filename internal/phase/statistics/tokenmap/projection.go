package tokenmap

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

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
	sum, size := g.Embedding(g.Constant("tokens.offsets", p.Offsets, 1, len(p.Offsets)), g.Index("tokens.row", 1)), len(p.Basis)/len(p.Layers)
	for i, layer := range p.Layers {
		sum = net.Dense(net.PatchTokens(layer), g.Constant(fmt.Sprint("tokens.basis.", i), p.Basis[i*size:][:size], p.Channels, size/p.Channels), device.NoParam, sum)
	}
	return sum
}

// Fit sets the projection for a view. All views of an encoder and a shape of images get the same basis, on every machine.
func (p *Projection) Fit(encoder *vit.Model, image device.Shape, grid [2]int, box func(*draws.Stream) []float32) error {
	whole, err := wholeProjection(p.Shape, encoder, image)
	if err != nil {
		return err
	}
	copy(p.Basis, whole.Basis)
	copy(p.Deviations, whole.Deviations)
	clear(p.Offsets)
	tokens, err := publicTokens(View{p.Layers, grid, box, p.Project}, encoder, image)
	for _, t := range tokens {
		linalg.AddScaled(p.Offsets, -1.0/publicImages, t)
	}
	return err
}

const publicImages = 64

func publicTokens(v View, encoder *vit.Model, image device.Shape) ([][]float32, error) {
	e, err := statistics.NewExtractor(v, image, encoder, cpu.New(), runtime.NumCPU())
	if err != nil {
		return nil, err
	}
	defer device.Close(e.Executable)
	return e.Extract(context.Background(), publicImages, func(i int) statistics.Example {
		random := draws.New(draws.SeedKey(0, "token map")).Stream(uint64(i), 0, draws.Init)
		return statistics.Example{Image: statistics.DeadLeaves(image, random), Random: random}
	})
}

// last caches wholeProjection, which takes seconds, between the phases of a run.
var last struct {
	sync.Mutex
	key        string
	projection *Projection
}

// wholeProjection has no offsets.
func wholeProjection(s Shape, encoder *vit.Model, image device.Shape) (*Projection, error) {
	last.Lock()
	defer last.Unlock()
	key := fmt.Sprint(s, encoder.Hash, encoder.Settings(), encoder.Int8, image)
	if key == last.key {
		return last.projection, nil
	}
	images, err := publicTokens(View{s.Layers, s.Grid, WholeBox, func(g *statistics.Graph, net *vit.Network) device.Value {
		all := net.PatchTokens(s.Layers[0])
		for _, layer := range s.Layers[1:] {
			all = g.Concat(all, net.PatchTokens(layer))
		}
		return all
	}}, encoder, image)
	if err != nil {
		return nil, err
	}
	mean, width, tokens := make([]float32, len(images[0])), encoder.Width, s.Grid[0]*s.Grid[1]
	for _, x := range images {
		linalg.AddScaled(mean, 1.0/publicImages, x)
	}
	rows := make([]float32, 0, publicImages*len(mean)) // [image][token][layer][feature]
	for _, x := range images {
		linalg.AddScaled(x, -1, mean)
		for token := range tokens {
			for layer := range s.Layers {
				rows = append(rows, x[(layer*tokens+token)*width:][:width]...)
			}
		}
	}
	dim := len(s.Layers) * width
	axes := make([]float32, s.Channels*dim)
	draws.New(draws.SeedKey(1, "token map")).Stream(0, 0, draws.Init).Normals(axes)
	variances := linalg.PrincipalAxes(axes, rows, dim)
	p, scale := NewProjection(s, width, [2]int{}), 1/linalg.Sqrt(linalg.Sum(variances))
	for c, axis := range slices.Collect(slices.Chunk(axes, dim)) {
		p.Deviations[c] = scale * linalg.Sqrt(variances[c])
		for layer := range s.Layers {
			copy(p.Basis[(layer*s.Channels+c)*width:], linalg.Scaled(scale, axis[layer*width:][:width]))
		}
	}
	last.key, last.projection = key, p
	return p, nil
}
