package latent

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A stage is what a round sums.
type stage int

const (
	colourStage    stage = iota // as classStage, and the second moments of the channels
	classStage                  // the residuals of each class, and how much of them poses explain
	scaleStage                  // the size of each feature's residuals, over all classes
	directionStage              // the second moments of all classes' residuals
	clusterStage                // the residuals of each component: a step of k-means
	momentStage                 // each component's second moments within the directions
)

// stage returns the stage of a round. Without k-means, more rounds are left for the second moments. Rotated images need
// one more for their means.
func (m *Mixture) stage(round int) stage {
	last := [...]int{colourStage: 0, classStage: 1, scaleStage: 2, directionStage: 3, clusterStage: 7}
	if m.Components == 1 {
		last = [...]int{colourStage: 0, classStage: 1, scaleStage: 2, directionStage: 5, clusterStage: 7}
	}
	if m.isOriented() {
		for st := classStage; st <= directionStage; st++ {
			last[st]++
		}
	}
	for st, end := range last {
		if round <= end {
			return stage(st)
		}
	}
	return momentStage
}

// How a contribution's norm is shared out. In the stages that sum residuals, the squares of the
// first three make up Norm.
const (
	residualWeight  = 0.92
	countWeight     = 0.26
	radiusWeight    = 0.27
	maxLogRadius    = 1.5 // by which a round can move a radius
	colourWeight    = 0.3 // on top of these; clipping scales all alike
	explainedWeight = 0.2 // likewise

	// The last coordinate of the vector whose outer product is summed in momentStage. It makes count
	// and mean part of the second moments.
	biasCoordinate = 0.4
)

// Dim returns the number of coordinates of a round's sum.
func (s Spec) Dim() int {
	return max(linalg.Triangle(s.features()), s.total()*max(s.residualBlock(), s.momentBlock()))
}

func (s Spec) residualBlock() int { return s.features() + 2 + linalg.Triangle(s.Shape[0]) }
func (s Spec) momentBlock() int   { return linalg.Triangle(s.Directions + 1) }

// Contribute adds an image's part of the next round to dst, which has Dim coordinates.
// values are its pixels from -1 to 1, or its latent.
func (m *Mixture) Contribute(dst *clip.Vector, values []float32, class int) {
	m.add(dst, m.observe(values, class), class)
}

// An observation is what rounds take of an image. After classStage they need only its features.
type observation struct {
	features, coefficients []float32
	explained              float32 // by its pose
}

func (m *Mixture) observe(values []float32, class int) (o observation) {
	planes := m.planesOf(values)
	placement, explained := m.register(planes, class)
	o.features, o.coefficients = m.featuresOf(planes, placement)
	o.explained = explained
	return o
}

// add adds an observation's part of the next round to dst. It does not change the observation.
func (m *Mixture) add(dst *clip.Vector, o observation, class int) {
	features, stage, k := o.features, m.stage(int(m.round[0])), class*m.Components
	if stage >= clusterStage {
		k = m.nearest(features, class)
	}
	r := m.residual(features, k)
	switch stage {
	case scaleStage:
		linalg.Clip(r, Norm)
		block := dst.Block(0, len(r))
		for j, v := range r {
			block[j] += linalg.Abs(v)
		}
		return
	case directionStage:
		linalg.Clip(r, Norm)
		linalg.AddOuter(dst.Block(0, linalg.Triangle(len(r))), r)
		return
	case momentStage:
		x := linalg.Combine(m.basis, r)
		for i, w := range m.whitening() {
			x[i] *= w
		}
		linalg.Clip(x, float32(math.Sqrt(Norm-biasCoordinate*biasCoordinate)))
		linalg.AddOuter(dst.Block(k*m.momentBlock(), (k+1)*m.momentBlock()), append(x, biasCoordinate))
		return
	}
	block := dst.Block(k*m.residualBlock(), (k+1)*m.residualBlock())
	low := slices.Clone(features[:m.Frequencies])
	linalg.AddScaled(low, -1, m.mean(k)[:m.Frequencies])
	logRadius := fmath.Log(float64(linalg.Sqrt(linalg.Dot(low, low))/m.radii[k]) + 1e-6)
	linalg.Clip(r, 1)
	for j, v := range r {
		block[j] += float32(residualWeight * v)
	}
	block[len(r)] += countWeight
	block[len(r)+1] += float32(radiusWeight * min(max(logRadius/maxLogRadius, -1), 1))
	switch stage {
	case colourStage:
		m.addColours(block[len(r)+2:], o.coefficients)
	case classStage:
		block[len(r)+2] += float32(explainedWeight * o.explained)
	}
}

// addColours adds the second moments of the channels around their means, at a fixed norm.
func (m *Mixture) addColours(dst, coefficients []float32) {
	c, area := m.Shape[0], m.area()
	var moments []float32 // packed
	for i := range c {
		plane := coefficients[i*area+1 : (i+1)*area]
		moments = append(moments, linalg.Dot(plane, plane))
		for j := i + 1; j < c; j++ {
			moments = append(moments, math.Sqrt2*linalg.Dot(plane, coefficients[j*area+1:]))
		}
	}
	factor := colourWeight / max(linalg.Sqrt(linalg.Dot(moments, moments)), 1e-6)
	for i, v := range moments {
		dst[i] += float32(factor * v)
	}
}

// residual returns the difference of features from component k's mean, divided by their scales. Its norm is about 1.
func (m *Mixture) residual(features []float32, k int) []float32 {
	r := make([]float32, len(features))
	for j, mean := range m.mean(k) {
		r[j] = (features[j] - mean) / m.scales[j]
	}
	return r
}

// move adds a residual to features.
func (m *Mixture) move(features, residual []float32) {
	for j, v := range residual {
		features[j] += float32(v * m.scales[j])
	}
}

// project returns the coordinates of features along the principal directions.
func (m *Mixture) project(features []float32) []float32 {
	scaled := make([]float32, len(features))
	for j, v := range features {
		scaled[j] = v / m.scales[j]
	}
	return linalg.Combine(m.basis, scaled)
}

// nearest returns the component of a class that is nearest to the features.
func (m *Mixture) nearest(features []float32, class int) int {
	x, first := m.project(features), class*m.Components
	best, least := first, float32(math.Inf(1))
	for k := first; k < first+m.Components; k++ {
		var distance float32
		for i, c := range m.centres[k*len(x):][:len(x)] {
			distance += float32((x[i] - c) * (x[i] - c))
		}
		if distance < least {
			best, least = k, distance
		}
	}
	return best
}

// whitening scales the directions toward equal variance, so that noise does not drown the weak
// ones, and all together to a norm that is seldom clipped.
func (m *Mixture) whitening() []float32 {
	weights := make([]float32, m.Directions)
	var total float32
	for i, v := range m.variances {
		weights[i] = 1 / linalg.Sqrt(linalg.Sqrt(v*linalg.Sqrt(v))) // v^(-3/8); -1/2 would give the strong ones too little
		total += float32(v * weights[i] * weights[i])
	}
	linalg.Scale(weights, 0.8/linalg.Sqrt(total))
	return weights
}
