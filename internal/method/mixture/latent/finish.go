package latent

import "github.com/dploda/dploda/internal/device/numeric/linalg"

// Finish ends a fit that has fewer than Rounds sums, and leaves a complete one as it is. It reports
// whether the mixture has a covariance: without one, all samples of a class have the same layout.
func (m *Mixture) Finish() (usable bool) {
	rounds := int(m.round[0])
	if rounds == Rounds {
		return true
	}
	stage := m.stage(rounds - 1)
	if m.stage(rounds) == stage {
		m.endStage(rounds - 1)
	}
	if m.withoutPoses() {
		m.clearPoses()
	}
	if stage < momentStage {
		m.shareCovariance()
	}
	return stage >= directionStage
}

// minWithinShare is the least share of a direction's variance that is left within the components.
const minWithinShare = 0.02

// shareCovariance gives every component the variance of all classes along each direction, less
// the part that the components' means explain.
func (m *Mixture) shareCovariance() {
	d := m.Directions
	between := make([]float32, d)
	for first := 0; first < m.total(); first += m.Components {
		shares, centres := m.weights[first:][:m.Components], m.centres[first*d:][:m.Components*d]
		m.normaliseWeights(shares)
		mean := linalg.Combine(centres, shares)
		for i, c := range centres {
			between[i%d] += shares[i/d] * (c - mean[i%d]) * (c - mean[i%d]) / float32(m.Classes)
		}
	}
	for k := range m.total() {
		for i, v := range m.variances {
			m.factor(k)[i*d+i] = linalg.Sqrt(lostVariance * max(v-between[i], minWithinShare*v))
		}
		m.findStretch(k)
	}
}
