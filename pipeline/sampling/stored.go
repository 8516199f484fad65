package sampling

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// This file records the images that the stored model of a superseded method supplies instead of drawing them.

func (m *sharedModel) superseded() results.SupersededSampling {
	return results.SupersededSampling{Prototypes: m.Recipe.Prototypes}
}

// countOrigins completes the sampling's description, and returns its generator.
func (f *sampling) countOrigins() (*sampler.Generator, error) {
	g, err := f.generator(f.Sampled)
	if err == nil {
		f.Distilled, f.PublicImages = g.Count(results.OriginDistilled, f.Sample.Images), g.Credit(f.Sample.Images)
	}
	return g, err
}

// keepOrigins takes over the counts of the sampling that f continues.
func (f *sampling) keepOrigins(known *results.Sampled) {
	f.Distilled, f.PublicImages = known.Distilled, known.PublicImages
}

// addOrigins adds the images of one member of a pool to the pool's card.
func addOrigins(card *results.DatasetCard, drawn *results.Sampled) {
	own := drawn.Origins()
	card.Origins.Drawn += own.Drawn
	card.Origins.Distilled += own.Distilled
	card.Origins.Public += own.Public
	card.Public = cmp.Or(card.Public, drawn.PublicImages)
}

func tellOrigins(b *strings.Builder, r results.SupersededSampling) {
	if r.Distilled > 0 {
		fmt.Fprintf(b, "%d of the images, the first of their classes, are distilled.\n", r.Distilled)
	}
	if r.PublicImages != nil {
		b.WriteString(terminal.Harmless(r.PublicImages.Sentence()) + "\n")
	}
}
