// Package shrinkage removes Gaussian noise from estimates by empirical Bayes. It learns from the noisy
// values alone which rows resemble each other, which columns matter and which symmetries hold, so it costs no
// privacy and assumes none of them. All results have the same bits on every machine.
package shrinkage

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Structure is what is known of vectors beforehand.
type Structure struct {
	// Ends divide the columns into blocks, each with a distribution of scales. The last is the vectors' length.
	Ends []int
	// Reflections may leave the true vectors nearly unchanged. Each must map the vectors that all
	// earlier ones fix to such vectors, as a transposition does after both mirrors.
	Reflections []Reflection

	axes []axes // of each part; see Along
}

// maxRows are denoised together, since the time grows with their square.
const maxRows = 128

// Denoise replaces rows by their posterior means under a prior around zero. noises are the standard
// deviations in each row's values.
func (s Structure) Denoise(rows [][]float32, noises []float32) {
	if half := len(rows) / 2; len(rows) > maxRows {
		s.Denoise(rows[:half], noises[:half])
		s.Denoise(rows[half:], noises[half:])
		return
	}
	noises, parts := slices.Clone(noises), make([][][]float32, len(s.Reflections)+1)
	for i, row := range rows {
		noises[i] = max(noises[i], 1e-5*linalg.Norm(row)) // less is rounding, and its inverse could overflow
		for p, part := range s.split(linalg.Scaled(1/noises[i], row)) {
			parts[p] = append(parts[p], part)
		}
		clear(row)
	}
	for p, variances := range s.variances() {
		if linalg.Sum(variances) == 0 {
			continue
		}
		if s.axes == nil || s.axes[p].directions == nil {
			parts[p] = s.denoisePart(parts[p], variances)
		} else {
			parts[p] = s.denoiseAlong(s.axes[p], parts[p], variances, noises)
		}
		for i, part := range parts[p] {
			kernel.AddScaled(rows[i], noises[i], part)
		}
	}
}

// denoisePart takes rows whose noise has the given variance in each column. In the basis of their
// principal components, a value's prior variance is its component's signal times its column's scale.
func (s Structure) denoisePart(rows [][]float32, variances []float32) [][]float32 {
	n, freedom := len(rows), linalg.Sum(variances)
	covariance := make([]float32, n*n)
	for i := range n {
		for j := range i + 1 {
			v := linalg.Inner(rows[i], rows[j]) / freedom
			covariance[i*n+j], covariance[j*n+i] = v, v
		}
	}
	signals, basis := linalg.Eigen(covariance, n)
	for i, value := range signals {
		signals[i] = signal(value, float32(n)/freedom)
	}
	components, from := multiply(basis, rows), 0
	for _, to := range s.Ends {
		block := make([][]float32, n)
		for i, component := range components {
			block[i] = component[from:to]
		}
		wiener(block, signals, variances[from:to])
		from = to
	}
	return multiply(transposed(basis, n), components)
}

func transposed(matrix []float32, n int) []float32 {
	t := make([]float32, n*n)
	for i, v := range matrix {
		t[i%n*n+i/n] = v
	}
	return t
}

// signal is the variance that an eigenvalue shows beyond the Marchenko-Pastur law of unit noise, for a ratio of
// rows to columns. It is never zero, since a few strong columns hardly move an eigenvalue.
func signal(eigenvalue, ratio float32) float32 {
	excess := max(eigenvalue-1-ratio, 0)
	return linalg.Sqrt(max(float32(excess*excess)-float32(4*ratio), 0)) + float32(linalg.Sqrt(ratio)/4)
}

func multiply(matrix []float32, rows [][]float32) (product [][]float32) {
	all := slices.Concat(rows...)
	for weights := range slices.Chunk(matrix, len(rows)) {
		product = append(product, linalg.Combine(all, weights))
	}
	return product
}
