package latent

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Update takes the noised sum of a round.
func (m *Mixture) Update(round int, sum []float32) error {
	if round != int(m.round[0]) || round >= Rounds || len(sum) != m.Dim() {
		return fmt.Errorf("the mixture expects round %d of %d with %d coordinates, not round %d with %d", int(m.round[0]), Rounds, m.Dim(), round, len(sum))
	}
	m.round[0]++
	stage, repeats := m.stage(round), m.repeats(round)
	last := round == Rounds-1 || m.stage(round+1) != stage
	switch stage {
	case colourStage, classStage:
		for class := range m.Classes {
			m.updateMean(class*m.Components, sum, 1)
		}
		if stage == colourStage {
			m.findColours(sum)
			m.findTemplates()
		} else if repeats == 1 {
			m.chooseRegistration(sum)
		}
	case scaleStage:
		m.findScales(sum)
	case clusterStage:
		rate := float32(1)
		if m.Components == 1 { // the same images in every round, so the noise averages out
			rate /= float32(repeats)
		}
		for k := range m.total() {
			m.updateMean(k, sum, rate)
		}
		if m.stage(round+2) == clusterStage { // a new component needs two rounds
			m.replaceSmall(round)
		}
	default:
		linalg.AddScaled(m.pending, 1, sum)
		if !last {
			return nil
		}
	}
	if last {
		m.endStage(round)
	}
	if m.withoutPoses() {
		m.clearPoses()
	}
	if stage == directionStage || stage == clusterStage {
		for k := range m.total() {
			copy(m.centres[k*m.Directions:], m.project(m.mean(k)))
		}
	}
	return nil
}

// repeats returns how many rounds a round's stage has had up to that round.
func (m *Mixture) repeats(round int) int {
	n := 1
	for n <= round && m.stage(round-n) == m.stage(round) {
		n++
	}
	return n
}

// endStage does the work that follows a stage's last round.
func (m *Mixture) endStage(round int) {
	n := float32(m.repeats(round))
	linalg.Scale(m.pending, 1/n)
	switch m.stage(round) {
	case directionStage:
		m.findDirections(m.sigma / linalg.Sqrt(n))
	case clusterStage:
		m.shrinkMeans()
	case momentStage:
		m.findFactors(m.sigma / linalg.Sqrt(n))
	}
	clear(m.pending)
}

// MinUnits returns the size below which a component is lost in noise of sigma: three deviations of its count.
func MinUnits(sigma float64) float64 { return 3 * sigma / countWeight }

// count returns component k's noised count, bounded below so that dividing by it does not blow up a mean.
func (m *Mixture) count(k int) float32 {
	return max(m.weights[k], float32(MinUnits(float64(m.sigma))), 1)
}

// updateMean moves component k by a share of its mean residual, and its radius to the residuals' geometric mean.
func (m *Mixture) updateMean(k int, sum []float32, rate float32) {
	block, f := sum[k*m.residualBlock():], m.features()
	m.weights[k] = block[f] / countWeight
	step := slices.Clone(block[:f])
	linalg.Scale(step, 1/(residualWeight*m.count(k)))
	linalg.Clip(step, 1)
	linalg.Scale(step, rate)
	m.move(m.mean(k), step)
	m.radii[k] *= linalg.Exp(maxLogRadius * min(max(block[f+1]/(radiusWeight*m.count(k)), -1), 1))
	m.radii[k] = max(m.radii[k], minAmplitude*linalg.Sqrt(float32(m.Frequencies)))
}

// findColours turns the channels, and the means with them, to their principal colours.
func (m *Mixture) findColours(sum []float32) {
	c := m.Shape[0]
	moments := make([]float32, linalg.Triangle(c))
	for k := 0; k < m.total(); k += m.Components {
		linalg.AddScaled(moments, 1, sum[(k+1)*m.residualBlock()-len(moments):][:len(moments)])
	}
	_, vectors := linalg.Eigen(linalg.Unpack(moments, c), c)
	if vectors[0] < 0 { // brightness keeps its order
		linalg.Scale(vectors[:c], -1)
	}
	before := slices.Clone(m.colours)
	for i := range c {
		copy(m.colours[i*c:], linalg.Combine(before, vectors[i*c:][:c]))
	}
	turn := func(planes []float32) (turned []float32) {
		for row := range slices.Chunk(vectors, c) {
			turned = append(turned, linalg.Combine(planes, row)...)
		}
		return turned
	}
	var radius float32
	for k := 0; k < m.total(); k += m.Components {
		copy(m.mean(k), m.lowest(turn(m.scatter(m.mean(k)))))
		palette := m.group(m.mean(k), paletteGroup)
		copy(palette, turn(palette))
		m.radii[k] *= 0.6 // it was measured from zero, and is from the mean now
		radius += m.radii[k] / float32(m.Classes)
	}
	factor := 1.5 * radius / m.scales[0]
	linalg.Scale(m.group(m.scales, layoutGroup), factor)
	linalg.Scale(m.group(m.scales, paletteGroup), factor)
	linalg.Scale(m.group(m.scales, bandGroup), 0.7)
	linalg.Scale(m.group(m.scales, edgeGroup), 0.7)
}

// totalCount returns the noised count of all classes, before they are split.
func (m *Mixture) totalCount() (count float32) {
	for k := 0; k < m.total(); k += m.Components {
		count += m.count(k)
	}
	return count
}

// findScales gives each group of features its share of the norm. Within a group it evens the
// deviations out halfway: faint features, such as those of colour, would be lost in the noise, and
// full whitening would spend the norm on features that never vary.
func (m *Mixture) findScales(sum []float32) {
	const normal = 1.25 // a Gaussian's deviation over its mean absolute value
	count := m.totalCount()
	for g, share := range groupShares {
		scales := m.group(m.scales, g)
		var total float32
		for j, v := range m.group(sum, g) {
			deviation := normal * max(v, 2*m.sigma, 1e-4*count) / count
			scales[j] *= linalg.Sqrt(deviation)
			total += deviation
		}
		linalg.Scale(scales, linalg.Sqrt(total/share))
	}
}

// findDirections computes the principal directions, and splits each class along them.
func (m *Mixture) findDirections(sigma float32) {
	f, d, units := m.features(), m.Directions, m.totalCount()
	values, vectors := principal(linalg.Unpack(m.pending, f), f, d, sigma*linalg.Sqrt(float32(2*f)))
	for i := range d {
		m.variances[i] = max(values[i]/units, 1e-4)
		for j := range f {
			m.basis[j*d+i] = vectors[i*f+j]
		}
	}
	for class := range m.Classes {
		first := class * m.Components
		for k := first + 1; k < first+m.Components; k++ {
			m.split(k, first, 0)
		}
	}
}

// split makes component k a slightly moved copy of another, so that k-means divides its images.
func (m *Mixture) split(k, other, round int) {
	step := make([]float32, m.Directions)
	draws.New(draws.SeedKey(0, "mixture")).Stream(uint64(k), uint16(round), draws.Init).Normals(step)
	for i, v := range m.variances {
		step[i] *= 0.1 * linalg.Sqrt(v)
	}
	copy(m.mean(k), m.mean(other))
	m.radii[k] = m.radii[other]
	m.move(m.mean(k), linalg.Apply(m.basis, step))
}

// replaceSmall replaces each component with under a quarter of its fair share by a split of its class's largest.
func (m *Mixture) replaceSmall(round int) {
	for first := 0; first < m.total(); first += m.Components {
		counts := m.weights[first:][:m.Components]
		var total float32
		for _, n := range counts {
			total += n
		}
		for i := range counts {
			if largest := slices.Index(counts, slices.Max(counts)); counts[i] < total/float32(4*len(counts)) && largest != i {
				m.split(first+i, first+largest, round)
				counts[largest] /= 2
				counts[i] = counts[largest]
			}
		}
	}
}

// shrinkMeans moves each mean toward its class's outside the directions, where noise is most of
// the difference, by the James-Stein rule.
func (m *Mixture) shrinkMeans() {
	f := m.features()
	for first := 0; first < m.total(); first += m.Components {
		shares := make([]float32, m.Components)
		var total float32
		for i := range shares {
			shares[i] = m.count(first + i)
			total += shares[i]
		}
		linalg.Scale(shares, 1/total)
		classMean := linalg.Combine(m.means[first*f:][:m.Components*f], shares)
		for k := first; k < first+m.Components; k++ {
			outside := m.residual(classMean, k)
			linalg.AddScaled(outside, -1, linalg.Apply(m.basis, linalg.Combine(m.basis, outside)))
			noise := m.sigma / (residualWeight * m.count(k))
			linalg.Scale(outside, min(1, noise*noise*float32(f-m.Directions)/(linalg.Dot(outside, outside)+1e-12)))
			m.move(m.mean(k), outside)
		}
	}
}

// Clipping, the few directions and the borders between components lose variance. The factor was chosen
// by accuracy on digits and clothes.
const lostVariance = 1.44

// findFactors ends the fit. Each covariance is shrunk toward its class's, and that toward the one of all.
func (m *Mixture) findFactors(sigma float32) {
	d, whitening := m.Directions, m.whitening()
	scatters := make([][]float32, m.total()) // covariance times units
	for k := range scatters {
		moments := linalg.Unpack(m.pending[k*m.momentBlock():], d+1)
		m.weights[k] = moments[len(moments)-1] / (biasCoordinate * biasCoordinate)
		mean := moments[d*(d+1):][:d]
		linalg.Scale(mean, 1/(biasCoordinate*m.count(k)))
		scatters[k] = make([]float32, d*d)
		for i := range d {
			linalg.WeightedSum(scatters[k][i*d:][:d], 1, moments[i*(d+1):][:d], -m.count(k)*mean[i], mean)
		}
		for i, w := range whitening {
			mean[i] /= w
		}
		m.move(m.mean(k), linalg.Apply(m.basis, mean))
	}
	pooled := func(first, n int) (covariance []float32, noise float32) {
		covariance = make([]float32, d*d)
		var units float32
		for k := first; k < first+n; k++ {
			linalg.AddScaled(covariance, 1, scatters[k])
			units += m.count(k)
		}
		linalg.Scale(covariance, 1/units)
		return covariance, sigma * linalg.Sqrt(float32(n)) / units
	}
	ofAll, _ := pooled(0, m.total())
	for first := 0; first < m.total(); first += m.Components {
		covariance, noise := pooled(first, m.Components)
		ofClass := linalg.Shrink(covariance, ofAll, d, noise)
		for k := first; k < first+m.Components; k++ {
			covariance, noise = pooled(k, 1)
			values, vectors := linalg.Eigen(linalg.Shrink(covariance, ofClass, d, noise), d)
			for i, v := range vectors {
				m.factor(k)[i] = v * linalg.Sqrt(lostVariance*max(values[i/d], 0)) / whitening[i%d]
			}
			m.findStretch(k)
		}
		m.normaliseWeights(m.weights[first:][:m.Components])
	}
}

// normaliseWeights turns a class's counts into shares. Components that are lost in the noise get
// none, but for the largest.
func (m *Mixture) normaliseWeights(counts []float32) {
	largest := slices.Index(counts, slices.Max(counts))
	var total float32
	for i, n := range counts {
		switch {
		case i == largest:
			counts[i] = max(n, 1)
		case !(float64(n) > 2*MinUnits(float64(m.sigma))):
			counts[i] = 0
		}
		total += counts[i]
	}
	linalg.Scale(counts, 1/total)
}
