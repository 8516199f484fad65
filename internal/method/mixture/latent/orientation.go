package latent

import (
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/nn/draws"
)

// A Gaussian over straight edges at all angles draws blobs. So where images have no upright, as those
// from above, each is rotated until its dominant edges are horizontal, and a sample is rotated back by a
// random angle. In the place of a pose stand cos 4θ, which says how often edges lie along the axes, and
// the image's rectilinearity.

const (
	// Poses that explain more than this show a centred object, which needs no rotation.
	maxExplained = 0.22
	// By how much a quarter turn may change a class's mean: its layout, as a share of its variance, and the
	// logarithms of its edge amplitudes, as a mean square. Noise counts as change, so doubt leaves images upright.
	maxLayoutChange, maxEdgeChange = 0.04, 0.04

	minOrientedSide   = 16  // a smaller image loses too much to interpolation
	orientationWindow = 0.7 // a Gaussian's deviation; an image reaches from -1 to 1
	// Measured angles scatter around the true ones, which lowers the mean of cos 4θ. The factor is a guess.
	axisGain = 2
	// Outlines have more high frequencies than a sample's, and noise in their place frays them.
	outlineSurplus = 3
)

func (m *Mixture) isOriented() bool { return m.oriented[0] != 0 }

// axisUnit turns cos 4θ into a feature.
func (s Spec) axisUnit() float32 { return linalg.Sqrt(float32(s.area())) / 32 }

// quarterTurn returns a square plane, rotated.
func quarterTurn(plane []float32, side int) []float32 {
	turned := make([]float32, side*side)
	for i := range turned {
		turned[i] = plane[i%side*side+side-1-i/side]
	}
	return turned
}

// isotropic says whether a quarter turn leaves the classes' means as they are.
func (m *Mixture) isotropic() bool {
	side, cells := m.Shape[1], m.Cells*m.Cells
	if m.Latent || side != m.Shape[2] || side < minOrientedSide {
		return false
	}
	var layoutChange, edgeChange, variance float32
	for k := 0; k < m.total(); k += m.Components {
		brightness := m.idct.Apply(m.scatter(m.mean(k))[:m.area()])
		linalg.AddScaled(brightness, -1, quarterTurn(brightness, side))
		layoutChange += linalg.Dot(brightness, brightness)
		variance += float32(m.radii[k] * m.radii[k])
		edges := m.group(m.mean(k), edgeGroup)
		for o := range orientations { // they change places in pairs
			change := quarterTurn(edges[o*cells:], m.Cells)
			linalg.AddScaled(change, -1, edges[(o^1)*cells:][:cells])
			edgeChange += linalg.Dot(change, change) / float32(orientations*cells*m.Classes)
		}
	}
	return layoutChange < maxLayoutChange*variance && edgeChange < maxEdgeChange
}

// rotation returns the map that turns the vertical into the direction (x, y), which need not be of unit length.
func rotation(x, y float32) pose.Affine {
	length := linalg.Sqrt(float32(x*x) + float32(y*y))
	if !(length > 0) {
		return pose.Affine{}
	}
	return pose.Affine{y/length - 1, x / length, 0, -x / length, y/length - 1, 0}
}

// orientationOf returns the rotation that makes a square plane's dominant edges horizontal, with their
// bright side below, and cos 4θ of its angle. They are found by the structure tensor.
func orientationOf(plane []float32, side int) (a pose.Affine, axial float32) {
	window := make([]float32, side)
	for i := range window {
		u := pose.Coordinate(i, side) / orientationWindow
		window[i] = linalg.Exp(-u * u / 2)
	}
	var cos2, sin2, slopeX, slopeY float32
	for y := 1; y < side-1; y++ {
		for x := 1; x < side-1; x++ {
			i, weight := y*side+x, float32(window[x]*window[y])
			dx, dy := plane[i+1]-plane[i-1], plane[i+side]-plane[i-side]
			cos2, sin2 = cos2+float32(weight*(dx+dy)*(dx-dy)), sin2+float32(weight*2*dx*dy)
			slopeX, slopeY = slopeX+float32(weight*dx), slopeY+float32(weight*dy)
		}
	}
	length := linalg.Sqrt(float32(cos2*cos2) + float32(sin2*sin2))
	if !(length > 1e-9) {
		return a, 0
	}
	cos2 /= length
	x, y := linalg.Sqrt(max(1+cos2, 0)), linalg.Sqrt(max(1-cos2, 0))
	if sin2 < 0 {
		y = -y
	}
	if float32(x*slopeX)+float32(y*slopeY) < 0 {
		x, y = -x, -y
	}
	return rotation(x, y), float32(2*cos2*cos2) - 1
}

// orientedFeatures returns the layout and the edge amplitudes of planes, which have these coefficients, after their rotation.
func (m *Mixture) orientedFeatures(planes, coefficients []float32) (layout, edges []float32) {
	side := m.Shape[1]
	a, axial := orientationOf(m.idct.Apply(m.scatter(m.lowest(coefficients))[:m.area()]), side)
	turned, placement := warped(a, planes, side, side), pose.Affine{axial * m.axisUnit(), rectilinearity(planes, side) * m.rectilinearityUnit()}
	return append(m.lowest(m.dct.Apply(turned)), placement[:]...), m.edgesAtLevel(turned, m.edges.appendFeatures(nil, planes[:m.area()]))
}

// edgesAtLevel returns the edge amplitudes of rotated planes. Interpolation blurs, so at each resolution they get the
// mean of the amplitudes from before the rotation.
func (m *Mixture) edgesAtLevel(turned, before []float32) []float32 {
	edges, fine := m.edges.appendFeatures(nil, turned[:m.area()]), m.edges.fine.features()
	for _, part := range [][2]int{{0, fine}, {fine, len(edges)}} {
		var lost float32
		for j := part[0]; j < part[1]; j++ {
			lost += (before[j] - edges[j]) / float32(part[1]-part[0])
		}
		for j := part[0]; j < part[1]; j++ {
			edges[j] += lost
		}
	}
	return edges
}

// outlined returns the coefficients of an oriented layout whose palette has given it outlines, with the amplitudes of its bands.
func (m *Mixture) outlined(features, palette []float32, random *draws.Stream) []float32 {
	coefficients, amplitudes := m.scatter(features), m.group(features, bandGroup)
	m.matchBands(coefficients, amplitudes, make([]float32, len(coefficients)), 1)
	planes := m.idct.Apply(coefficients)
	m.matchPalette(planes, palette)
	copy(coefficients, m.dct.Apply(planes[:m.area()]))
	m.matchBands(coefficients, amplitudes, normals(random, len(coefficients)), outlineSurplus)
	return coefficients
}

// drawRotation draws a rotation for component k: along the axes or the diagonals as often as its images are, and else
// at any angle.
func (m *Mixture) drawRotation(k int, random *draws.Stream) pose.Affine {
	z, axial := normals(random, 4), axisGain*m.mean(k)[m.Frequencies]/m.axisUnit()
	x, y := z[0], z[1]
	if uniform := linalg.Exp(-linalg.Dot(z[2:], z[2:]) / 2); uniform < linalg.Abs(axial) {
		switch {
		case axial < 0:
			x, y = x*linalg.Abs(y), y*linalg.Abs(x)
		case linalg.Abs(x) < linalg.Abs(y):
			x = 0
		default:
			y = 0
		}
	}
	return rotation(x, y)
}

// rotate turns a start, and the edge amplitudes toward which it guides.
func (s *Start) rotate(a pose.Affine) {
	m := s.mixture
	planes := warped(a, m.planesOf(s.Values), m.Shape[1], m.Shape[2])
	s.Edges = m.edgesAtLevel(planes, s.Edges)
	s.Values = s.match(planes, guideSteps, false)
}
