package latent

import (
	"cmp"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// The frequencies at which bands end, as shares of Nyquist's. The first principal colour holds
// most of the texture, and so has more of them.
var (
	mainEdges  = []float64{0.1, 0.2, 0.35, 0.6}
	otherEdges = []float64{0.2}
)

// minAmplitude is added to a band's before the logarithm: a third of a grey level.
const minAmplitude = 0.003

// maxLogAmplitude keeps a sample finite where the mixture is all noise.
const maxLogAmplitude = 4

func (s Spec) bands() int { return len(mainEdges) + 1 + (s.Shape[0]-1)*(len(otherEdges)+1) }

// spectrum says which DCT coefficients are features, and which make a band.
type spectrum struct {
	dct, idct *dct.Separable
	low       []int     // the coefficients that are features
	band      [][]int   // the coefficients of each band; the channels' means are in none
	slope     []float32 // a coefficient's amplitude against that of its band, by the 1/f law
}

func newSpectrum(s Spec) *spectrum {
	shape := s.shape()
	area := shape.H * shape.W
	p := &spectrum{low: make([]int, shape.Len()), band: make([][]int, s.bands()), slope: make([]float32, shape.Len())}
	p.dct, p.idct = dct.Planes(shape.H, shape.W)
	rank := make([]float64, shape.Len())
	for i := range rank {
		channel, u, v := i/area, float64(i%area/shape.W)/float64(shape.H), float64(i%shape.W)/float64(shape.W)
		frequency := math.Sqrt(float64(u*u) + float64(v*v))
		p.low[i], rank[i], p.slope[i] = i, frequency*float64(4+3*min(channel, 2)), float32(1/(frequency+0.05))
		if frequency == 0 {
			continue
		}
		first, edges := 0, mainEdges
		if channel > 0 {
			first, edges = len(mainEdges)+1+(channel-1)*(len(otherEdges)+1), otherEdges
		}
		b, _ := slices.BinarySearch(edges, frequency)
		p.band[first+b] = append(p.band[first+b], i)
	}
	slices.SortStableFunc(p.low, func(a, b int) int { return cmp.Compare(rank[a], rank[b]) })
	p.low = p.low[:s.Frequencies]
	for _, band := range p.band {
		amplitude := linalg.Sqrt(power(p.slope, band))
		for _, i := range band {
			p.slope[i] /= amplitude
		}
	}
	return p
}

// power returns the mean square of a band's coefficients, or 0 where small images leave the band empty.
func power(coefficients []float32, band []int) (sum float32) {
	for _, i := range band {
		sum += float32(coefficients[i] * coefficients[i])
	}
	return sum / float32(max(len(band), 1))
}

// lowest returns the coefficients that are features.
func (p *spectrum) lowest(coefficients []float32) []float32 {
	low := make([]float32, len(p.low))
	for j, i := range p.low {
		low[j] = coefficients[i]
	}
	return low
}

// appendBands appends the logarithms of the bands' amplitudes.
func (p *spectrum) appendBands(features, coefficients []float32) []float32 {
	for _, band := range p.band {
		features = append(features, float32(fmath.Log(float64(power(coefficients, band))+minAmplitude*minAmplitude)/2))
	}
	return features
}

// scatter is the inverse of lowest; the higher coefficients are 0.
func (p *spectrum) scatter(features []float32) []float32 {
	coefficients := make([]float32, len(p.slope))
	for j, i := range p.low {
		coefficients[i] = features[j]
	}
	return coefficients
}

// matchBands gives each band an amplitude, named by its logarithm: by scaling if it has more, by
// noise if it has less even at surplus times its power.
func (p *spectrum) matchBands(coefficients, amplitudes, noise []float32, surplus float32) {
	for b, band := range p.band {
		have, want := power(coefficients, band), max(linalg.Exp(2*min(amplitudes[b], maxLogAmplitude))-minAmplitude*minAmplitude, 0)
		keep, add := float32(1), linalg.Sqrt(max(want-float32(surplus*have), 0))
		if have > want {
			keep = linalg.Sqrt(want / have)
		}
		for _, i := range band {
			coefficients[i] = float32(keep*coefficients[i]) + float32(add*p.slope[i]*noise[i])
		}
	}
}
