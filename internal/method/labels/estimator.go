package labels

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
)

// estimator turns the released sums into moments. Its sums count units, and are averages over their steps.
type estimator struct {
	*query
	phase.Fields
	mechanism plan.Mechanism
	sigma     float32   // of a released sum
	counts    []float32 // [class][indicator, and then the class itself]
	known     []float32 // packed [attribute][attribute]
	products  []float32 // packed [indicator][indicator]
}

func newEstimator(l layout, m plan.Mechanism) *estimator {
	e := &estimator{
		query: newQuery(l), mechanism: m, sigma: float32(phase.Sigma(m)), counts: make([]float32, len(l.Classes)*(l.width+1)),
		known: make([]float32, linalg.Triangle(len(l.Schema))), products: make([]float32, linalg.Triangle(l.width)),
	}
	e.Fields = append(e.fields(), e.counts, e.known, e.products)
	e.estimateMeans()
	return e
}

// Update implements phase.Estimator.
func (e *estimator) Update(step int, sum []float32) error {
	if err := phase.CheckStep(e.mechanism, int(e.step), step, sum); err != nil {
		return err
	}
	average := func(mean, sum []float32, scale float32, n int) {
		linalg.WeightedSum(mean, float32(n-1)/float32(n), mean, scale/float32(n), sum[:len(mean)])
	}
	switch e.step++; {
	case step < countSteps:
		average(e.counts, sum, e.countNorm(), step+1)
		e.estimateMeans()
	case step == radiusStep:
		average(e.known, sum[bins:], math.Sqrt2*float32(len(e.Schema)), 1)
		e.chooseRadius(sum[:bins])
	default:
		average(e.products, sum, e.radius, step-radiusStep)
	}
	return nil
}

func (e *estimator) productSteps() int { return max(0, int(e.step)-radiusStep-1) }

// Finish implements phase.Finisher: without a covariance, later phases cannot tell the labels' effects apart.
func (e *estimator) Finish() (usable bool) { return e.productSteps() > 0 }

// chooseRadius clips only as many units as the histogram's noise hides.
func (e *estimator) chooseRadius(histogram []float32) {
	var tail float32
	for bin, count := range histogram {
		if tail += count; tail > 3*e.sigma*linalg.Sqrt(float32(bin+1)) {
			e.radius = e.edge(bin)
			return
		}
	}
}

func (e *estimator) countNoise() float32 {
	return e.sigma * e.countNorm() / linalg.Sqrt(float32(min(max(e.step, 1), countSteps)))
}

func (e *estimator) countsOf(class int) []float32 { return e.counts[class*(e.width+1):][:e.width+1] }

// sizes returns the estimated size of each class. None is empty, since the owner has declared them.
func (e *estimator) sizes() (sizes []float32) {
	for k := range e.Classes {
		sizes = append(sizes, max(e.countsOf(k)[e.width], e.countNoise()/2, 1e-3))
	}
	return sizes
}

// estimateMeans shrinks each class's frequencies toward the pooled ones, by empirical Bayes. Where a value
// clearly depends on the class, a count that noise explains is taken for a combination that never occurs.
func (e *estimator) estimateMeans() {
	sigma, classes := e.countNoise(), float32(len(e.Classes))
	for j, a := range e.Schema {
		pooled, known := make([]float32, len(a.Values)), make([]float32, len(e.Classes))
		for k := range known {
			linalg.AddScaled(pooled, 1, e.values(e.countsOf(k), j))
			known[k] = max(linalg.Sum(e.values(e.countsOf(k), j)), sigma, 1e-3)
		}
		threshold := sigma * linalg.Sqrt(classes)
		for v, count := range pooled {
			if linalg.Sum(known) < 3*threshold*float32(len(pooled)) { // too few to tell rare values from common ones
				pooled[v] = max(count, threshold/2, 1e-6)
			} else if count < threshold {
				pooled[v] = 0
			}
		}
		normalize(pooled)
		for v, p := range pooled {
			excess := make([]float32, len(known))
			for k, n := range known {
				excess[k] = e.values(e.countsOf(k), j)[v] - float32(n*p)
			}
			between := max(0, linalg.Dot(excess, excess)-square(threshold)) / linalg.Dot(known, known)
			for k, n := range known {
				signal := float32(between * square(n))
				trust := signal / (signal + square(sigma))
				mean := max(0, p+trust*excess[k]/n)
				if trust > 0.75 && e.values(e.countsOf(k), j)[v] < min(2*sigma, n/float32(2*len(pooled))) {
					mean = 0
				}
				e.values(e.row(e.means, k), j)[v] = mean
			}
		}
		for k := range known {
			normalize(e.values(e.row(e.means, k), j))
		}
	}
}

// Moments implements phase.AttributeLearner.
func (e *estimator) Moments() attributes.Moments {
	m := attributes.Moments{Means: slices.Clone(e.means), Covariance: linalg.Unpack(e.products, e.width), Noise: 1}
	if e.productSteps() == 0 {
		return m
	}
	units := linalg.Sum(e.sizes())
	m.Noise = e.sigma * e.radius / linalg.Sqrt(float32(2*e.productSteps())) / units
	// A centred attribute sums to zero, so whatever else its rows and columns sum to is noise.
	for range 2 {
		transposed := make([]float32, len(m.Covariance))
		for a := range e.width {
			for j, first := range e.first {
				values := e.values(e.row(m.Covariance, a), j)
				mean := linalg.Sum(values) / float32(len(values))
				for v, value := range values {
					e.row(transposed, first+v)[a] = value - mean
				}
			}
		}
		m.Covariance = transposed
	}
	linalg.Scale(m.Covariance, 1/units)
	return m
}

// knownTogether is the fraction of the units in which two attributes are both known.
func (e *estimator) knownTogether() []float32 {
	n, units := len(e.Schema), linalg.Sum(e.sizes())
	alone := make([]float32, n)
	for j, a := range e.Schema {
		var known float32
		for k := range e.Classes {
			known += linalg.Sum(e.values(e.countsOf(k), j))
		}
		if alone[j] = 1; units-known > 3*e.countNoise()*linalg.Sqrt(float32(len(e.Classes)*(len(a.Values)+1))) {
			alone[j] = max(0, known/units)
		}
	}
	together := linalg.Unpack(e.known, n)
	for i, count := range together {
		a, b := alone[i/n], alone[i%n]
		together[i] = min(max(count/units, a+b-1, 0), a, b) // Fréchet's bounds
	}
	return together
}

// relations are the covariances between different attributes, as if all cells were known.
// Each pair's are shrunk by the share of them that noise explains.
func (e *estimator) relations() []float32 {
	m, together := e.Moments(), e.knownTogether()
	for j, a := range e.Schema {
		for l, b := range e.Schema {
			var energy, factor float32
			for v := range a.Values {
				values := e.values(e.row(m.Covariance, e.first[j]+v), l)
				energy += linalg.Dot(values, values)
			}
			freedom, known := float32((len(a.Values)-1)*(len(b.Values)-1)), together[j*len(e.Schema)+l]
			noise := float32(square(m.Noise) * (freedom + linalg.Sqrt(2*freedom)))
			if energy = min(energy, square(known/2)); j != l && energy > noise { // no covariance has more
				factor = (1 - noise/energy) / known
			}
			for v := range a.Values {
				linalg.Scale(e.values(e.row(m.Covariance, e.first[j]+v), l), factor)
			}
		}
	}
	return m.Covariance
}

// Encode implements phase.Estimator.
func (e *estimator) Encode() ([]byte, error) {
	rate := float32(e.mechanism.SampleRate())
	m := fit(e.layout, linalg.Scaled(1/rate, e.sizes()), e.means, e.relations())
	return container.Encode(settings{e.Table, m.components, e.countNoise() / rate}, m.tensors())
}

func square(x float32) float32 { return float32(x * x) }

// normalize makes probabilities of weights, and equal ones if all are zero.
func normalize(weights []float32) {
	var total float32
	for _, w := range weights {
		total += w
	}
	if total == 0 {
		linalg.Fill(weights, 1/float32(len(weights)))
		return
	}
	for i := range weights {
		weights[i] /= total
	}
}
