package latent

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
)

// An image's features are four groups, in this order. All are taken in the principal colours, of
// which the first is called brightness.
const (
	layoutGroup  = iota // the lowest DCT coefficients after registration, and the pose
	bandGroup           // the logarithm of the amplitude in each band of frequencies
	edgeGroup           // the logarithms of the edge amplitudes
	paletteGroup        // the palette
	groups
)

// groupShares are the parts of a residual's squared norm that the groups get. They leave a tenth,
// so that a typical residual is not clipped.
var groupShares = [groups]float32{0.4, 0.09, 0.27, 0.14}

func (s Spec) groupSizes() [groups]int {
	return [...]int{s.Frequencies + pose.Size, s.bands(), s.edgeFeatures(), s.Shape[0] * s.quantiles()}
}

func (s Spec) features() (n int) {
	for _, size := range s.groupSizes() {
		n += size
	}
	return n
}

// group returns group g of the features, or of any slice that has a value for each feature.
func (s Spec) group(features []float32, g int) []float32 {
	sizes := s.groupSizes()
	for _, size := range sizes[:g] {
		features = features[size:]
	}
	return features[:sizes[g]]
}

// featuresOf returns the features of planes, and all their DCT coefficients.
func (m *Mixture) featuresOf(planes []float32, placement pose.Affine) (features, coefficients []float32) {
	coefficients = m.dct.Apply(planes)
	var layout, edges []float32
	if m.isOriented() {
		layout, edges = m.orientedFeatures(planes, coefficients)
	} else {
		layout, edges = m.layoutOf(planes, coefficients, placement), m.edges.appendFeatures(nil, planes[:m.area()])
	}
	return slices.Concat(m.appendBands(layout, coefficients), edges, m.paletteOf(planes)), coefficients
}

// planesOf turns an image's channels into principal colours. They are scaled so that the brightness
// of a grey image is the same in one channel as in three.
func (m *Mixture) planesOf(values []float32) []float32 {
	c := m.Shape[0]
	return dct.MixChannels(values, c, func(i, j int) float32 { return m.colours[i*c+j] / linalg.Sqrt(float32(c)) })
}

// valuesOf is the inverse of planesOf.
func (m *Mixture) valuesOf(planes []float32) []float32 {
	c := m.Shape[0]
	return dct.MixChannels(planes, c, func(i, j int) float32 { return m.colours[j*c+i] * linalg.Sqrt(float32(c)) })
}
