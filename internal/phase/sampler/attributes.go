package sampler

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/images"
)

// Metadata are the labels of the generator's images; nil without an Attributer.
func (g *Generator) Metadata() *images.Metadata {
	if a, ok := First[Attributer](g); ok {
		return &images.Metadata{Table: a.Table(), Row: g.Attributes, Regions: g.Regions() != nil}
	}
	return nil
}

// ProportionalTurn returns a Generator.Turn in which every stretch has the classes in about the proportions of weights.
// It begins with one image of each class that has a positive weight.
func ProportionalTurn(weights []float32) (turn []int) {
	type slot struct{ class, ordinal, of int }
	var slots []slot
	var total float64
	for _, w := range weights {
		total += float64(w)
	}
	for class, w := range weights {
		n := int(math.Ceil(float64(w) / total * float64(max(2000, 100*len(weights)))))
		for i := range n {
			slots = append(slots, slot{class, i, n})
		}
	}
	slices.SortFunc(slots, func(a, b slot) int { return cmp.Or(a.ordinal*b.of-b.ordinal*a.of, b.of-a.of, a.class-b.class) })
	for _, s := range slots {
		turn = append(turn, s.class)
	}
	return turn
}
