package distill

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// band is how many neighbouring features are taken to have a signal of one strength.
const band = 16

// denoised returns the mean block of each class, and by how much the sum of each cluster exceeds
// that of as many mean images. The excess is shrunk, band by band, by the share that noise has in
// its energy over all clusters (a Wiener filter).
func (c *Clusters) denoised() (means [][]float32, excess [][][]float32) {
	for class := range c.Classes {
		mean := make([]float32, c.block())
		for k := range c.PerClass {
			kernel.AddScaled(mean, 1, c.sum(class, k))
		}
		linalg.WideScale(mean, 1/max(1, count(mean), LeastCount(float64(c.noise))))
		own := make([][]float32, c.PerClass)
		for k := range own {
			own[k] = slices.Clone(c.sum(class, k))
			kernel.AddScaled(own[k], float32(-count(own[k])), mean)
		}
		means, excess = append(means, mean), append(excess, own)
	}
	all := slices.Concat(excess...)
	for from := 0; from < c.Dimensions; from += band {
		c.shrink(all, from, min(from+band, c.Dimensions))
	}
	c.shrink(all, c.Dimensions, c.block()-1)
	return means, excess
}

func (c *Clusters) shrink(excess [][]float32, from, to int) {
	var energy float64
	for _, e := range excess {
		energy += linalg.WideDot(e[from:to], e[from:to])
	}
	if energy == 0 {
		return
	}
	free := c.Classes * (c.PerClass - 1) * (to - from) // a class's excesses add up to zero
	noise := float64(float64(free) * float64(c.noise) * float64(c.noise))
	for _, e := range excess {
		linalg.WideScale(e[from:to], max(0, energy-noise)/energy)
	}
}

// Motif is what a cluster's images have in common.
type Motif struct {
	Features  []float32 // their mean direction, of length 1
	Thumbnail []float32 // from 0 to 1, but for noise
	Images    float64   // their released number
}

// Motifs returns the motifs of each class's clusters that stand clear of the noise, the largest first.
func (c *Clusters) Motifs() [][]Motif {
	means, excess := c.denoised()
	motifs := make([][]Motif, c.Classes)
	for class, mean := range means {
		for k, e := range excess[class] {
			n := count(c.sum(class, k))
			if !(n > max(1, LeastCount(float64(c.noise)))) {
				continue
			}
			kernel.Combine(e, float32(1/n), e, 1, mean)
			m := Motif{Features: e[:c.Dimensions], Thumbnail: e[c.Dimensions : len(e)-1], Images: n}
			linalg.Stretch(m.Features, 1)
			for i, v := range m.Thumbnail {
				m.Thumbnail[i] = 0.5 + v/float32(c.thumbnailUnit())
			}
			motifs[class] = append(motifs[class], m)
		}
		slices.SortStableFunc(motifs[class], func(a, b Motif) int { return cmp.Compare(b.Images, a.Images) })
	}
	return motifs
}
