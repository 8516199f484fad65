package guide

import (
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

const (
	// ridge is added to the Gram matrices' eigenvalues before they are inverted.
	ridge = 0.012
	// minDeviation is added to a statistic's mean absolute deviation before it is inverted.
	minDeviation = 0.02
	// An encoder's statistics vary several times as much, and those that hardly do are not the telling ones.
	minEncoderDeviation = 0.1
	// eigenNoise is the share of the noise at which a Gram matrix's eigenvalues are shrunk.
	eigenNoise = 0.9
	// minPriorScale bounds how far noised deviations can shrink their prior.
	minPriorScale = 0.1
)

// recentre moves the centre by what stands out of the noise in the mean features, and whitens the Gram
// matrices by the new centre, as CoinPress does (Biswas et al. 2020). The gains must still be 1.
func (t *training) recentre(mean []float32, noise float32) {
	symmetric := t.structure.Symmetric(mean)
	for _, b := range t.blocks {
		if n, sure := b.Side, symmetric[b.From:b.To]; n > 0 { // large eigenvalues are surer than single values
			linalg.Pack(sure, linalg.Shrink(linalg.Unpack(sure, n), make([]float32, n*n), n, eigenNoise*noise), n)
			linalg.AddScaled(t.centre[b.From:b.To], 1, sure)
			linalg.AddScaled(mean[b.From:b.To], -1, sure)
		}
	}
	t.structure.Denoise([][]float32{mean}, []float32{noise})
	linalg.AddScaled(t.centre, 1, mean)

	// A symmetric whitening keeps the statistics' structure.
	symmetric, scratch := t.structure.Symmetric(t.centre), make([]float32, 2*texture.WhiteningSize)
	for _, b := range t.blocks {
		if b.Kind != texture.Gram {
			continue
		}
		n, centre := b.Side, t.centre[b.From:b.To]
		gram, even, whitening := linalg.Unpack(centre, n), linalg.Unpack(symmetric[b.From:b.To], n), t.whitening[b.Level*texture.WhiteningSize:][:n*n]
		inverse := linalg.MapEigenvalues(whitening, n, func(v float32) float32 { return 1 / v })
		linalg.Congruence(gram, inverse, scratch, n)
		linalg.Congruence(even, inverse, scratch, n)
		copy(whitening, linalg.MapEigenvalues(even, n, func(v float32) float32 { return 1 / linalg.Sqrt(linalg.Abs(v)+ridge) }))
		linalg.Congruence(gram, whitening, scratch, n)
		linalg.Pack(centre, linalg.MapEigenvalues(gram, n, func(v float32) float32 { return max(v, 0) }), n)
	}
}

// setGains evens the statistics' deviations out, and returns the factor by which the vectors of the means are longer than the statistics.
func (t *training) setGains(deviations []float32, noise float32) (stretch float32) {
	prior := linalg.Scaled(max(linalg.Sum(deviations)/linalg.Sum(t.deviations), minPriorScale), t.deviations)
	linalg.JamesStein(deviations, prior, noise)
	t.structure.Equalise(deviations)
	before, floor := linalg.Norm(deviations), float32(minDeviation)
	if t.encoding != nil {
		floor = minEncoderDeviation
	}
	for _, b := range t.blocks {
		for j := b.From; j < b.To; j++ {
			t.gains[j] = 1 / (max(deviations[j], 0)/b.Weight() + floor)
		}
	}
	// Errors in textures count without the gains. Their sum is least when the features are weighted by the gains' inverse roots.
	linalg.Fill(t.emphasis, 1)
	if t.pyramid != nil {
		linalg.InverseSqrt(t.emphasis, t.gains)
	}
	linalg.Multiply(deviations, deviations, t.gains)
	linalg.Multiply(deviations, deviations, t.emphasis)
	return linalg.Norm(deviations) / before
}
