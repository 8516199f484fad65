package segmenter

import (
	"context"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// An overlap counts the pixels that two masks share, and the sum of the masks' sizes.
type overlap struct{ shared, sizes int }

// compare returns the overlap of each kind, and then their sum.
func (s Spec) compare(predicted, truth []uint8) []overlap {
	all := make([]overlap, len(s.Kinds)+2) // the first is the background
	for i, v := range truth {
		all[v].sizes++
		all[predicted[i]].sizes++
		if v == predicted[i] {
			all[v].shared++
		}
	}
	for _, o := range all[1 : len(all)-1] {
		all[len(all)-1].add(o)
	}
	return all[1:]
}

func (o *overlap) add(other overlap) { o.shared, o.sizes = o.shared+other.shared, o.sizes+other.sizes }

// weight is less than 1 where both masks together are smaller than a typical one, so that a stray pixel in
// an empty image is no complete failure.
func (o overlap) weight(typical float32) float32 { return min(float32(o.sizes)/typical, 1) }

// The moments of a Dice d are d, 1-d and spreadWeight·d·(1-d), whose norm is at most 1. The last gives the variance among units.
const (
	hit = iota
	miss
	spread
	moments

	spreadWeight = 2.828 // √8
)

func (o overlap) addTo(dst []float32, weight float32) {
	d := float32(2*o.shared) / float32(max(o.sizes, 1))
	linalg.AddScaled(dst[:moments], weight, []float32{d, 1 - d, spreadWeight * d * (1 - d)})
}

// Dim is the length of a unit's vector: the moments of the segmenter, of the fixed mask and, if there are several, of each kind.
func (s Spec) Dim() int {
	if len(s.Kinds) < 2 {
		return 2 * moments * len(s.Kinds)
	}
	return (2 + len(s.Kinds)) * moments
}

// norms returns the norms of the vector's three parts (see Dim). Their squares add up to 1.
func (s Spec) norms() (pooled, fixed, kinds float32) {
	if len(s.Kinds) == 1 {
		return 0.8, 0.6, 0
	}
	return 0.6, 0.48, 0.64
}

// Vectors returns each unit's vector, which depends on that unit's images alone and has a norm of at most 1.
func (s *Segmenter) Vectors(ctx context.Context, images dataset.Dataset, annotation func(image int) regions.Annotation, units [][]uint32) ([][]float32, error) {
	ids, fixed := slices.Concat(units...), s.mask(s.fixed)
	overlaps := make([][]overlap, len(ids))
	err := s.predict(ctx, images, ids, func(i int, mask []uint8) {
		truth := annotation(int(ids[i])).Mask
		overlaps[i] = append(s.compare(mask, truth), s.compare(fixed, truth)[len(s.Kinds)])
	})
	if err != nil {
		return nil, err
	}
	vectors := make([][]float32, len(units))
	for u, unit := range units {
		sum := make([]overlap, len(s.Kinds)+2)
		for _, image := range overlaps[:len(unit)] {
			for k, o := range image {
				sum[k].add(o)
			}
			clear(image) // leave no un-noised value in memory
		}
		vectors[u], overlaps = s.vector(sum), overlaps[len(unit):]
		clear(sum)
	}
	return vectors, nil
}

// vector takes the overlaps of each kind, of all kinds, and of the fixed mask.
func (s *Segmenter) vector(overlaps []overlap) []float32 {
	v, all := make([]float32, s.Dim()), len(s.Kinds)
	pooled, fixed, kinds := s.norms()
	for i, norm := range []float32{pooled, fixed} {
		o := overlaps[all+i]
		o.addTo(v[i*moments:], norm*o.weight(s.typical[all]))
	}
	weights := make([]float32, len(v)/moments-2)
	for k := range weights {
		weights[k] = overlaps[k].weight(s.typical[k])
	}
	scale := kinds / max(linalg.Sqrt(linalg.Dot(weights, weights)), 1)
	for k, weight := range weights {
		overlaps[k].addTo(v[(2+k)*moments:], scale*weight)
	}
	return v
}
