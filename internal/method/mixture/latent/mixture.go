// Package latent is the mixture that needs no guide, which `dploda init` writes for latent bases and for very many classes.
// It fits Gaussians for each class to noised sums. Their samples have the layout, colours and textures of the class,
// and are the initial images of diffusion.
//
// An image's features are its pose, its lowest DCT coefficients, its amplitude in each band of frequencies,
// its edge amplitudes and its palette. Each component is a Gaussian within the principal directions that
// all classes share. The package knows no privacy: it says what an image contributes to a round, a
// vector no longer than Norm, and updates the mixture from the sum. Clipping radii follow from the
// sums of earlier rounds. All results have the same bits on every machine.
//
// The format is frozen: its files do not hold the constants of their sampling, so a change to one would
// change what stored runs draw. A better mixture gets a new format, whose files carry their settings.
package latent

import (
	"cmp"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/method/mixture/pose"
)

const (
	// Rounds is the number of sums that a fit takes.
	Rounds = 11
	// Norm is the bound of a contribution's L2 norm.
	Norm = 1
)

// Limits of a Spec.
const (
	maxComponents  = 64
	maxFrequencies = 320
	maxDirections  = 64
	maxCells       = 7
	maxChannels    = 64
	maxSide        = 4096
	maxValues      = 1 << 24 // of a sum, and of an image
)

// Spec is the public shape of a mixture.
type Spec struct {
	Shape       [3]int `json:"shape"` // channels, height and width of an image, or of its latent
	Classes     int    `json:"classes"`
	Components  int    `json:"components"`  // of each class
	Frequencies int    `json:"frequencies"` // DCT coefficients among the features
	Cells       int    `json:"cells"`       // side of the grid of edge amplitudes
	Directions  int    `json:"directions"`  // principal ones, in which the components vary
	Latent      bool   `json:"latent"`      // its values have no bounds, unlike pixels
}

// Choose returns the largest mixture that so many units support, if each round's sum has noise of
// sigma. The rule was fitted to simulations on cells, satellite images, clothes and circuit boards.
// components is taken as it is, unless it is 0.
func Choose(shape device.Shape, classes, components, units int, sigma float64) Spec {
	signal := float64(units) / sigma
	s := Spec{Shape: [3]int{shape.C, shape.H, shape.W}, Classes: classes}
	affordable := min(int(signal/float64(classes)/200), 16)
	if affordable < 4 { // two or three gain less than k-means takes from the second moments
		affordable = 1
	}
	s.Components = cmp.Or(components, affordable)
	s.Frequencies = min(max(int(6.4*math.Sqrt(signal)), 48), maxFrequencies, shape.Len())
	s.Cells = min(max(int(math.Sqrt(signal/70)), 2), maxCells, max(min(shape.H, shape.W)/4, 1))
	directions := 2.2 * fmath.Exp(0.6*fmath.Log(signal/float64(classes*s.Components)))
	directions = min(directions, signal/35) // the others would be the noise's
	s.Directions = min(max(int(directions), 4), maxDirections, s.Frequencies)
	return s
}

func (s Spec) shape() device.Shape { return device.Shape{C: s.Shape[0], H: s.Shape[1], W: s.Shape[2]} }

// Validate reports the first impossible value.
func (s Spec) Validate() error {
	within := func(v, most int) bool { return v >= 1 && v <= most }
	switch i := s.shape(); {
	case !within(i.C, maxChannels), !within(i.H, maxSide), !within(i.W, maxSide), i.Len() > maxValues:
		return fmt.Errorf("a mixture cannot be of images of %dx%dx%d", i.C, i.H, i.W)
	case !within(s.Classes, 1<<16), !within(s.Components, maxComponents):
		return fmt.Errorf("a mixture cannot have %d classes of %d components", s.Classes, s.Components)
	case !within(s.Frequencies, min(maxFrequencies, i.Len())), !within(s.Directions, min(maxDirections, s.Frequencies)):
		return fmt.Errorf("a mixture cannot have %d frequencies and %d directions", s.Frequencies, s.Directions)
	case !within(s.Cells, maxCells):
		return fmt.Errorf("a mixture cannot have a grid of %d cells", s.Cells)
	case s.Dim() > maxValues:
		return fmt.Errorf("a mixture of %d classes with %d components each is too large: lower mixture.components", s.Classes, s.Components)
	}
	return nil
}

// total returns the number of components of all classes.
func (s Spec) total() int { return s.Classes * s.Components }

// A Mixture is being fitted, and is complete after Rounds updates.
type Mixture struct {
	Spec
	*spectrum
	edges     edges
	thumbnail *dct.Separable
	sigma     float32 // of the noise in a sum

	state []float32 // holds all that follows
	round []float32 // one value: the updates so far

	oriented []float32 // one value: 1 if images are rotated to their dominant orientation

	colours []float32 // [channel][channel]: the principal colours, as rows
	scales  []float32 // [feature]: the difference that a residual counts as 1
	weights []float32 // [component]: its number of units, and in the end its share of the class
	means   []float32 // [component][feature]
	radii   []float32 // [component]: the typical distance of its images' coefficients from its mean
	basis   []float32 // [feature][direction], of scaled features
	factors []float32 // [component][direction][direction]: rows that standard normal numbers weigh
	stretch []float32 // [component][gain, offset][quantile] of the brightness

	templates []float32 // [class][pixel of a thumbnail], to which images are registered
	variances []float32 // [direction]
	pending   []float32 // the sum of the rounds of a stage that takes several

	centres []float32 // [component][direction]: the means as nearest compares them
}

// New returns the mixture before its first round. The spec must be valid.
func New(s Spec, sigma float64) *Mixture {
	m := &Mixture{Spec: s, spectrum: newSpectrum(s), edges: newEdges(s), thumbnail: pose.NewThumbnail(s.Shape[1], s.Shape[2]), sigma: float32(sigma)}
	c, n, f, d := s.Shape[0], s.total(), s.features(), s.Directions
	parts := []struct {
		slice *[]float32
		size  int
	}{
		{&m.round, 1}, {&m.colours, c * c}, {&m.weights, n}, {&m.means, n * f}, {&m.radii, n}, {&m.basis, f * d}, {&m.factors, n * d * d},
		{&m.stretch, n * 2 * s.quantiles()}, {&m.scales, f}, {&m.variances, d}, {&m.pending, s.Dim()}, {&m.centres, n * d},
		{&m.templates, s.Classes * pose.ThumbnailArea}, {&m.oriented, 1},
	}
	size := 0
	for _, p := range parts {
		size += p.size
	}
	m.state = make([]float32, size)
	rest := m.state
	for _, p := range parts {
		*p.slice, rest = rest[:p.size:p.size], rest[p.size:]
	}
	for i := range m.colours {
		m.colours[i] = dct.Basis(i/c, i%c, c)
	}
	// Any image is about one unit from these means.
	radius := float32(0.8 * math.Sqrt(float64(s.area())))
	for g, size := range s.groupSizes() {
		root := linalg.Sqrt(float32(size))
		linalg.Fill(s.group(m.scales, g), [...]float32{layoutGroup: 1.2 * radius, bandGroup: 3 * root, edgeGroup: 2.5 * root, paletteGroup: 2.5 * root}[g])
	}
	linalg.Fill(m.radii, radius)
	for k := range n {
		linalg.Fill(s.group(m.mean(k), bandGroup), -2.5)
		linalg.Fill(s.group(m.mean(k), edgeGroup), -2.5)
	}
	return m
}

func (m *Mixture) mean(k int) []float32 { return m.means[k*m.features():][:m.features()] }

func (m *Mixture) factor(k int) []float32 {
	return m.factors[k*m.Directions*m.Directions:][:m.Directions*m.Directions]
}

// State returns all that the next round depends on.
func (m *Mixture) State() []byte { return floatbits.Append(nil, m.state) }

// SetState is the inverse of State.
func (m *Mixture) SetState(state []byte) error { return floatbits.Read(m.state, state) }
