package sampler

import (
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
)

// Regions are the masks or boxes of the generator's images; nil without an Annotator.
func (g *Generator) Regions() *images.Regions {
	if a, ok := First[Annotator](g); ok {
		return &images.Regions{Schema: a.Regions(), Annotation: func(i int) regions.Annotation { return a.Annotation(g, i) }}
	}
	return nil
}
