package latent

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Brightness lies between black and white, and a Gaussian knows no bounds: of two-tone images it
// draws greys, and around a black background a haze. So each quantile of the palette is a censored
// Gaussian, stretched and shifted until it has the fitted mean and variance within the bounds.

const maxGain = 10

// limit returns the bound of the brightness.
func (s Spec) limit() float32 {
	if s.Latent {
		return math.MaxFloat32
	}
	return 1
}

// stretchOf returns component k's gain and offset for each quantile of the palette.
func (m *Mixture) stretchOf(k int) (gains, offsets []float32) {
	n := m.quantiles()
	return m.stretch[2*k*n:][:n], m.stretch[(2*k+1)*n:][:n]
}

// findStretch fits component k's gains and offsets. It needs the component's covariance.
func (m *Mixture) findStretch(k int) {
	gains, offsets := m.stretchOf(k)
	if linalg.Fill(gains, 1); m.Latent {
		return
	}
	first := m.features() - m.groupSizes()[paletteGroup]
	for q := range gains {
		weights := linalg.Apply(m.factor(k), m.basis[(first+q)*m.Directions:][:m.Directions])
		mean, deviation := m.mean(k)[first+q], float32(linalg.Sqrt(linalg.Dot(weights, weights))*m.scales[first+q])
		gain, centre := uncensor(mean, deviation)
		gains[q], offsets[q] = gain, centre-float32(gain*mean)
	}
}

// bound applies component k's stretch to the brightness of a drawn palette.
func (m *Mixture) bound(palette []float32, k int) {
	gains, offsets := m.stretchOf(k)
	for q, gain := range gains {
		palette[q] = min(max(float32(gain*palette[q])+offsets[q], -m.limit()), m.limit())
	}
	slices.Sort(palette[:len(gains)]) // nor does a Gaussian know that quantiles rise
}

// uncensor returns the Gaussian that has the given mean and deviation once it is clamped to ±1, or comes nearest: its
// deviation as a multiple of the given one, and its centre.
func uncensor(mean, deviation float32) (gain, centre float32) {
	gain = bisect(1, maxGain, func(gain float32) bool {
		width := float32(gain * deviation)
		reach := 1 + float32(3*width)
		centre = bisect(-reach, reach, func(centre float32) bool {
			have, _ := censoredMoments(centre, width)
			return have < mean
		})
		_, have := censoredMoments(centre, width)
		return have < deviation*deviation
	})
	return gain, centre
}

// bisect returns the last point that it tried, near the one between low and high where below turns false.
func bisect(low, high float32, below func(float32) bool) (middle float32) {
	for range 14 {
		if middle = (low + high) / 2; below(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return middle
}

// gridPoints make a quadrature of the standard normal density from -3 to 3.
const gridPoints = 48

func gridPoint(i int) float32 { return float32(2*i+1-gridPoints) * 3 / gridPoints }

var gridWeights = func() (weights [gridPoints]float32) {
	var total float32
	for i := range weights {
		weights[i] = linalg.Exp(-gridPoint(i) * gridPoint(i) / 2)
		total += weights[i]
	}
	linalg.Scale(weights[:], 1/total)
	return weights
}()

// censoredMoments returns the mean and variance of a Gaussian that is clamped to ±1.
func censoredMoments(centre, deviation float32) (mean, variance float32) {
	pivot := min(max(centre, -1), 1) // keeps a small variance from cancelling
	for i, w := range gridWeights {
		x := min(max(centre+float32(deviation*gridPoint(i)), -1), 1) - pivot
		mean, variance = mean+float32(w*x), variance+float32(w*x*x)
	}
	return pivot + mean, variance - float32(mean*mean)
}
