package guide

import (
	_ "embed"
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed guide.py
var module []byte

var format = sampler.Format{File: file, Open: open, Describe: describe}

// link steers the sampler's estimates toward their classes.
type link struct {
	*model
	*extractor
	steering
	lumaBlur, chromaBlur, window pool
}

func newLink(m *model, s steering, shape device.Shape) *link {
	return &link{m, newExtractor(shape, m.filters), s, newPool(side, side, s.LumaBlur), newPool(side, side, s.ChromaBlur), newPool(side, side, 2)}
}

func open(g *sampler.Generator, _ *results.Recipe, content []byte) (sampler.Link, error) {
	m, s, err := decode(content)
	if err != nil {
		return nil, err
	}
	if m.classes() != len(g.Classes) {
		return nil, fmt.Errorf("it has %d classes, and the adapter %d", m.classes(), len(g.Classes))
	}
	return newLink(m, s, g.Base.Codec().Image), checkBase(g.Base)
}

func describe(content []byte) (string, error) {
	m, _, err := decode(content)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("a guide that steers %d of %d classes", m.steered(), m.classes()), nil
}

func (m *model) steered() int { return int(dot(m.known, m.known)) }

func (l *link) Condition(c *sampler.Compiled, r *diffusion.Request, _ *draws.Draws) {
	if l.known[r.Class] == 0 {
		return
	}
	earlier, class, stage := r.Guide, r.Class, len(l.Stages)-c.Sampler.Steps
	r.Guide = func(estimate []float32) {
		if earlier != nil && (stage < 0 || !l.Stages[stage].Exclusive) {
			earlier(estimate)
		}
		if stage >= 0 {
			l.steer(estimate, class, l.Stages[stage])
		}
		stage++
	}
}

func (l *link) ClassCounts() []float32 { return l.counts }

func (*link) Note() string {
	return "The images were steered toward their classes by a differentially private classifier, and may be easier to classify than real ones."
}

func (l *link) Export(*sampler.Generator) sampler.Export {
	return sampler.Export{File: file, Module: module, Settings: map[string]any{"steering": l.steering}, Card: l.Note()}
}
