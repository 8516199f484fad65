package tokenmap

import (
	"fmt"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// last caches WholeProjection, which takes seconds, between the phases of a run.
var last struct {
	sync.Mutex
	key        string
	projection *Projection
}

// WholeProjection is the fitted projection for the view of a whole image. Its callers share it, and must not change it.
func WholeProjection(s Shape, encoder *vit.Model, image device.Shape) (*Projection, error) {
	last.Lock()
	defer last.Unlock()
	key := fmt.Sprint(s, encoder.Hash, encoder.Settings(), encoder.Int8, image)
	if key == last.key {
		return last.projection, nil
	}
	images, err := publicVectors(View{s.Layers, s.Grid, WholeBox, func(g *statistics.Graph, net *vit.Network) device.Value {
		all := net.PatchTokens(s.Layers[0])
		for _, layer := range s.Layers[1:] {
			all = g.Concat(all, net.PatchTokens(layer))
		}
		return all
	}}, encoder, image, publicImage(image))
	if err != nil {
		return nil, err
	}
	p := NewProjection(s, encoder.Width, s.Grid)
	p.setBasis(images, encoder.Width)
	err = p.setOffsets(encoded{p}, encoder, device.Shape{C: len(images[0]), H: 1, W: 1}, func(i int) statistics.Example { return statistics.Example{Image: images[i]} })
	if err == nil {
		last.key, last.projection = key, p
	}
	return p, err
}

// setBasis takes the principal axes of some images' tokens, [layer][token][feature].
func (p *Projection) setBasis(images [][]float32, width int) {
	mean, tokens := make([]float32, len(images[0])), p.Grid[0]*p.Grid[1]
	for _, x := range images {
		linalg.AddScaled(mean, 1.0/publicImages, x)
	}
	rows, centred := make([]float32, 0, publicImages*len(mean)), make([]float32, len(mean)) // rows are [image][token][layer][feature]
	for _, x := range images {
		linalg.WeightedSum(centred, 1, x, -1, mean)
		for token := range tokens {
			for layer := range p.Layers {
				rows = append(rows, centred[(layer*tokens+token)*width:][:width]...)
			}
		}
	}
	dim := len(p.Layers) * width
	axes := make([]float32, p.Channels*dim)
	draws.New(draws.SeedKey(1, "token map")).Stream(0, 0, draws.Init).Normals(axes)
	variances := linalg.PrincipalAxes(axes, rows, dim)
	scale := 1 / linalg.Sqrt(linalg.Sum(variances))
	for c, axis := range slices.Collect(slices.Chunk(axes, dim)) {
		p.Deviations[c] = scale * linalg.Sqrt(variances[c])
		for layer := range p.Layers {
			copy(p.Basis[(layer*p.Channels+c)*width:], linalg.Scaled(scale, axis[layer*width:][:width]))
		}
	}
}

// encoded is a statistics.Network that takes a whole image's tokens in the place of its pixels, which spares the encoder a pass.
type encoded struct{ *Projection }

func (e encoded) Record(g *statistics.Graph) device.Value {
	tokens := e.Grid[0] * e.Grid[1]
	all := len(e.Layers) * tokens
	return e.project(g, g.Network(), func(i int) device.Value {
		selection := make([]float32, tokens*all)
		for token := range tokens {
			selection[token*all+i*tokens+token] = 1
		}
		return g.MixTokens(g.Image, g.Constant(fmt.Sprint("tokens.layer.", i), selection, tokens, all))
	})
}

func (encoded) Augment(device.Stream, int, statistics.Example) error { return nil }
