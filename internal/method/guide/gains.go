package guide

import "github.com/dploda/dploda/internal/device/numeric/linalg"

// minPriorScale bounds how far noised deviations can shrink their prior. Source: a choice.
const minPriorScale = 0.1

// setGains sets each statistic's gain to about the inverse of its deviation, and sets the emphasis. It returns the
// factor by which both together lengthen a typical vector.
func (t *training) setGains(deviations []float32, noise float32) (stretch float32) {
	prior := linalg.Scaled(max(linalg.Sum(deviations)/linalg.Sum(t.deviations), minPriorScale), t.deviations)
	linalg.JamesStein(deviations, prior, noise)
	t.Structure().Equalise(deviations)
	before := linalg.Norm(deviations)
	for _, b := range t.Blocks {
		for j := b.From; j < b.To; j++ {
			t.gains[j] = 1 / (max(deviations[j], 0)/b.Weight() + t.MinDeviation)
		}
	}
	// Where errors count without the gains, their sum is least when the features are weighted by the gains' inverse roots.
	linalg.Fill(t.emphasis, 1)
	if t.RawMetric {
		linalg.InverseSqrt(t.emphasis, t.gains)
	}
	for i, weight := range t.Emphasis {
		linalg.Fill(t.emphasis[t.Blocks[i].From:t.Blocks[i].To], weight)
	}
	linalg.Multiply(deviations, deviations, t.gains)
	linalg.Multiply(deviations, deviations, t.emphasis)
	return linalg.Norm(deviations) / before
}
