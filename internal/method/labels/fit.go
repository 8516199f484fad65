package labels

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Source: trials, which `go test -bench Table` measures.
const (
	allComponents = 256 // of the classes together
	minComponents = 8   // of each
	iterations    = 400
	learningRate  = 0.2
	meansWeight   = 2    // in the loss, against that of the covariances
	negligible    = 1e-3 // of a value's frequency: a smaller probability in a component is rounded to zero
)

// fit returns a model with these means and, by least squares, these covariances between attributes.
// No distribution has negative probabilities, so the fit also removes some of their noise.
func fit(l layout, sizes, means, covariance []float32) *model {
	if !slices.ContainsFunc(covariance, func(c float32) bool { return c != 0 }) {
		return &model{layout: l, components: 1, sizes: sizes, probabilities: means}
	}
	m := newModel(l, max(minComponents, allComponents/len(sizes)))
	copy(m.sizes, sizes)
	var centres []float32 // the means, for each component
	for k := range sizes {
		centres = append(centres, slices.Repeat(l.row(means, k), m.components)...)
	}
	random := draws.New(draws.SeedKey(0, name)).Stream(0, 0, draws.Init)
	for i, mean := range centres {
		m.probabilities[i] = mean * float32(random.Uniform(0.5, 1.5))
	}
	m.normalize()
	m.descend(centres, covariance)
	for i, p := range m.probabilities {
		if p < negligible*centres[i] {
			m.probabilities[i] = 0
		}
	}
	for range 20 { // iterative proportional fitting restores the means
		for k := range sizes {
			has := m.mean(m.probabilities, k)
			for i := k * m.components * l.width; i < (k+1)*m.components*l.width; i++ {
				m.probabilities[i] *= centres[i] / max(has[i%l.width], 1e-20)
			}
		}
		m.normalize()
	}
	return m
}

// descend is Adam on the logits. It multiplies the probabilities, so zeros stay.
func (m *model) descend(centres, covariance []float32) {
	first, second := make([]float32, len(centres)), make([]float32, len(centres))
	for t := range iterations {
		rate := learningRate * min(1, float32(4*(iterations-t))/iterations)
		for i, g := range m.gradient(centres, covariance) {
			first[i] += float32(0.1 * (g - first[i]))
			second[i] += float32(0.05 * (square(g) + 1e-16 - second[i]))
			step := rate * first[i] / linalg.Sqrt(second[i])
			// The Padé approximant of exp(-step). The floor lets a probability come back.
			m.probabilities[i] = max(m.probabilities[i]*(2-step)/(2+step), negligible/10*centres[i])
		}
		m.normalize()
	}
}

// gradient returns the gradient of the loss with respect to the logits, up to a factor for each class.
func (m *model) gradient(centres, covariance []float32) []float32 {
	centred, gradient := make([]float32, len(centres)), make([]float32, len(centres))
	linalg.WeightedSum(centred, 1, m.probabilities, -1, centres)
	residual, column := linalg.Scaled(-1, covariance), make([]float32, len(m.sizes)*m.components)
	weights := linalg.Scaled(1/(linalg.Sum(m.sizes)*float32(m.components)), m.sizes)
	for j, first := range m.first {
		for a := first; a < first+len(m.Schema[j].Values); a++ {
			for c := range column {
				column[c] = weights[c/m.components] * centred[c*m.width+a]
			}
			linalg.AddRows(m.row(residual, a), column, centred)
			clear(m.values(m.row(residual, a), j))
		}
	}
	for k := range m.sizes {
		drift := linalg.Scaled(meansWeight, m.mean(centred, k))
		for c := k * m.components; c < (k+1)*m.components; c++ {
			copy(m.row(gradient, c), drift)
			linalg.AddRows(m.row(gradient, c), m.row(centred, c), residual)
			for j := range m.Schema {
				g, p := m.values(m.row(gradient, c), j), m.values(m.row(m.probabilities, c), j)
				mean := linalg.Dot(g, p)
				for v := range g {
					g[v] = p[v] * (g[v] - mean)
				}
			}
		}
	}
	return gradient
}

func (m *model) normalize() {
	for component := range slices.Chunk(m.probabilities, m.width) {
		for j := range m.Schema {
			normalize(m.values(component, j))
		}
	}
}

// mean averages the rows of a class's components.
func (m *model) mean(rows []float32, class int) []float32 {
	mean := make([]float32, m.width)
	for c := range m.components {
		linalg.AddScaled(mean, 1/float32(m.components), m.row(rows, class*m.components+c))
	}
	return mean
}
