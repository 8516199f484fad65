package runplan

import (
	"fmt"
	"strconv"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/diffusion"
)

// checkSampling refuses before the first step what would fail after the last.
func (r *Plan) checkSampling() error {
	if steps := r.Spec.Sample.Steps; steps > r.Base.Traits.Timesteps {
		return fmt.Errorf("sample.steps: base %s was trained with %d timesteps, which is the most that a sampler can take, not %d", r.Spec.Base, r.Base.Traits.Timesteps, steps)
	}
	for _, name := range r.Spec.Evaluate.Classifiers {
		if err := classifier.Check(classifier.Network(name), r.Base.Codec().Image, len(r.Classes)); err != nil {
			return fmt.Errorf("evaluate.classifiers: %w; an empty list trains none", err)
		}
	}
	return nil
}

// BaseGenerator samples these classes with the config's settings. It has no adapter yet.
func (r *Plan) BaseGenerator(dev device.Device, classes []string, key draws.Key, threads int) *sampler.Generator {
	return &sampler.Generator{Base: r.Base, Encoder: r.Encoder, Times: r.Generative.Times(), Classes: classes, Settings: r.Spec.Sample, Key: key, Threads: threads, Device: dev}
}

// minPerClass is how many images a public class has at least, for a classifier to learn it.
const minPerClass = 10

// WithPublicClasses turns a generator without an adapter to the base's own classes, of which
// there must be some: all, or as many of them as the report's images allow.
func (r *Plan) WithPublicClasses(g *sampler.Generator) *sampler.Generator {
	if !r.Base.Traits.NoLabelRow {
		g.Settings.Guidance = 0
	}
	g.Classes = make([]string, r.Base.PublicClasses())
	for i := range g.Classes {
		g.Classes[i] = strconv.Itoa(i)
	}
	if n := max(2, r.BaselineImages()/minPerClass); n < len(g.Classes) {
		for i := range n {
			g.Turn = append(g.Turn, i*len(g.Classes)/n)
		}
	}
	g.Times = diffusion.Range{From: 0, To: r.Base.Traits.Timesteps}
	return g
}

// BeforeImages is how many images the report draws without fine-tuning: a baseline's training set,
// or else only those that its picture shows. Without its mixture a run would draw grey squares.
func (r *Plan) BeforeImages() int {
	if r.Baselines() {
		return r.BaselineImages()
	}
	if r.Spec.Mixture != nil {
		return 0
	}
	shape := r.Base.Codec().Image
	return min(r.BaselineImages(), len(r.Classes)*images.Shown(sampler.GridColumns, shape.H, shape.W))
}

// ImageBytes is the most that a synthetic image takes in a stage's archive: its pixels, and
// those as PNG.
func (r *Plan) ImageBytes() int {
	const headers = 2500 // at most, of PNG and tar
	i := r.Base.Traits.Image
	return 2*i[0]*i[1]*i[2] + i[1] + headers
}

// Untrained samples with the adapter before any private step.
func (r *Plan) Untrained(dev device.Device, threads int) (g *sampler.Generator, err error) {
	g = r.BaseGenerator(dev, r.Classes, draws.Key{}, threads)
	g.Adapter, err = r.Generative.Start()
	return g, err
}

// BeyondClass reports whether the images have attributes or regions.
func (r *Plan) BeyondClass() bool { return len(r.Attributes) > 0 || !r.Regions.Empty() }

// Classless reports whether the images have attributes or regions, and no class.
func (r *Plan) Classless() bool { return r.BeyondClass() && len(r.Classes) == 1 }

// ScoresClassifier reports whether a classifier is tested on held-out units.
func (r *Plan) ScoresClassifier() bool { return r.Scored() && !r.Classless() }
