package latent

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Start is a sample of a mixture, from which diffusion makes an image.
type Start struct {
	Values []float32
	Spread float64 // about the standard deviation of a value within its component; less for a mosaic
	// The features that were drawn, toward which it guides.
	Edges, Palette []float32

	mixture *Mixture
}

// The steps toward its edge amplitudes that a start takes, and each of the network's estimates.
const startSteps, guideSteps = 16, 2

// Sample draws a start of a class from a fitted mixture.
func (m *Mixture) Sample(class int, random *draws.Stream) Start {
	k := class * m.Components
	for u := float32(random.Float64()); k < (class+1)*m.Components-1; k++ {
		if u -= m.weights[k]; u < 0 {
			break
		}
	}
	features := slices.Clone(m.mean(k))
	m.move(features, linalg.Apply(m.basis, linalg.Combine(m.factor(k), normals(random, m.Directions))))
	s := Start{Spread: float64(m.radii[k] / linalg.Sqrt(float32(m.area()))), mixture: m, Edges: m.group(features, edgeGroup), Palette: m.group(features, paletteGroup)}

	m.bound(s.Palette, k)
	var coefficients []float32
	if m.isOriented() {
		coefficients = m.outlined(features, s.Palette, random)
	} else {
		coefficients = m.posed(features)
		m.matchBands(coefficients, m.group(features, bandGroup), normals(random, len(coefficients)), 1)
	}
	m.limitContrast(s.Palette, coefficients)
	planes := m.idct.Apply(coefficients)
	m.matchPalette(planes, s.Palette)
	s.Values = s.match(planes, startSteps, true)
	if m.isOriented() {
		s.straighten(k)
		s.rotate(m.drawRotation(k, random))
	}
	return s
}

func normals(random *draws.Stream, n int) []float32 {
	z := make([]float32, n)
	random.Normals(z)
	return z
}

// Guide moves a network's estimate of the image toward the start's edge amplitudes and palette, in
// place. Faint differences in these tell classes apart, and the noise of diffusion drowns them. It only
// adds texture: the network errs on the smooth side, and its outlines are better than the mixture's.
func (s Start) Guide(estimate []float32) {
	copy(estimate, s.match(s.mixture.planesOf(estimate), guideSteps, false))
}

// match changes planes, and returns them as an image.
func (s Start) match(planes []float32, steps int, smooth bool) []float32 {
	m := s.mixture
	m.edges.match(planes[:m.area()], s.Edges, steps, smooth)
	m.matchPalette(planes, s.Palette)
	return m.valuesOf(planes)
}
