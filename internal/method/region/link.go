package region

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
)

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link implements sampler.Annotator, sampler.Starter and statistics.Regional.
type link struct {
	*model
	mixture sampler.Layouter
}

func open(g *sampler.Generator, _ *sampler.Recipe, content []byte) (sampler.Link, error) {
	m, err := decode(content)
	if err != nil {
		return nil, err
	}
	mixture, ok := sampler.First[sampler.Layouter](g)
	if !ok {
		return nil, errors.New("it needs the run's mixture.safetensors beside it")
	}
	if m.Classes != len(g.Classes) || m.image() != g.Base.Codec().Image || m.thumbnail() != g.Base.Thumbnails().Codec().Image {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the adapter and its base", m.Classes, m.Image)
	}
	return link{m, mixture}, effects.Check(m.Attributes, g)
}

func (s settings) marks() string {
	if s.Boxes {
		return "boxes"
	}
	return "masks"
}

func describe(content []byte) (string, error) {
	m, err := decode(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("a model of the %s of %s", m.marks(), strings.Join(m.Kinds, ", ")), nil
}

func (l link) Regions() regions.Schema { return l.Schema }

func (l link) objects(g *sampler.Generator, index int) []object {
	return l.draw(g.Class(index), g.Attributes(index), g.WhereKinds, l.mixture.Layout(g, index), draws.New(g.Key).Stream(uint64(index), 0, draws.Regions))
}

func (l link) Annotation(g *sampler.Generator, index int) regions.Annotation {
	return annotate(l.objects(g, index), l.Image[1], l.Image[2], l.Boxes)
}

func (l link) Having(where map[int]bool) (units []float64, noise float64) {
	unknown := slices.Repeat(attributes.Row{attributes.Unknown}, len(l.Attributes))
	for class, n := range l.units[:l.Classes] {
		units = append(units, float64(n*linalg.Sum(l.weights(class, unknown, where, 0))))
	}
	return units, float64(l.units[l.Classes])
}

// Start paints the regions into the mixture's start.
func (l link) Start(c *sampler.Compiled, r *diffusion.Request, _ *draws.Draws) {
	l.Paint(c.Generator, int(r.Index), r.Start, l.thumbnail())
}

func (l link) Paint(g *sampler.Generator, index int, image []float32, shape device.Shape) {
	for _, o := range l.objects(g, index) {
		o.Paint(image, shape, o.profile, !l.Boxes)
	}
}

func (l link) Note() string {
	return "Each image was steered toward its " + l.marks() + ", which a differentially private model drew first. Its regions may be easier to find than real ones."
}
