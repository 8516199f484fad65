package shrinkage

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// axes are orthonormal directions within one part of the symmetries, and the variances along them.
type axes struct {
	directions [][]float32
	variances  []float32
}

// Along returns a structure which also knows that true vectors vary about as some centred samples do. It takes up to n
// principal axes of these, divided between the parts of the symmetries. What the axes leave is denoised as without them.
func (s Structure) Along(samples [][]float32, n int) Structure {
	parts := make([][][]float32, len(s.Reflections)+1)
	for _, sample := range samples {
		for p, part := range s.split(sample) {
			parts[p] = append(parts[p], part)
		}
	}
	s.axes = nil
	for p, variances := range s.variances() {
		s.axes = append(s.axes, principal(parts[p], min(n/len(parts), len(samples)/2, int(linalg.Sum(variances))/2)))
	}
	return s
}

// principal gives all samples one length, so that a few outliers do not take the axes.
func principal(samples [][]float32, n int) (a axes) {
	const minVariance = 0.01 // where a sample's values have a mean square of 1; less is rounding
	dim := len(samples[0])
	padded := (dim + kernel.Lanes - 1) / kernel.Lanes * kernel.Lanes
	rows, length := make([]float32, len(samples)*padded), float32(0)
	for i, sample := range samples {
		norm := linalg.Norm(sample)
		kernel.AddScaled(rows[i*padded:][:dim], linalg.Sqrt(float32(dim))/norm, sample)
		length += norm / float32(len(samples))
	}
	directions := slices.Clone(rows[:n*padded])
	for i, variance := range linalg.PrincipalAxes(directions, rows, padded) {
		if variance < minVariance {
			break
		}
		a.directions, a.variances = append(a.directions, directions[i*padded:][:dim]), append(a.variances, variance*length*length/float32(dim))
	}
	return a
}

// remove takes a vector's coordinates out of it.
func (a axes) remove(x []float32) (coordinates []float32) {
	for _, direction := range a.directions {
		c := linalg.Inner(direction, x)
		kernel.AddScaled(x, -c, direction)
		coordinates = append(coordinates, c)
	}
	return coordinates
}

func (a axes) add(x, coordinates []float32) {
	for j, c := range coordinates {
		kernel.AddScaled(x, c, a.directions[j])
	}
}

// denoiseAlong is denoisePart for a part with axes. Each row has been divided by its noise.
func (s Structure) denoiseAlong(a axes, rows [][]float32, variances, noises []float32) [][]float32 {
	coordinates := make([][]float32, len(rows))
	for i, row := range rows {
		coordinates[i] = a.remove(row)
	}
	for _, direction := range a.directions {
		kernel.AddMultiplied(variances, linalg.Scaled(-1, direction), direction)
	}
	rows = s.denoisePart(rows, variances)
	for i, c := range kroneckerWiener(coordinates, linalg.Scaled(1/a.variances[0], a.variances), noises) {
		a.add(rows[i], c)
	}
	return rows
}

// kroneckerWiener returns the posterior means of values with noise of 1, if column j has the prior covariance spectrum[j]·R. It fits
// R by expectation maximisation, so that similar rows borrow from each other. Independent rows count as a few more columns.
func kroneckerWiener(rows [][]float32, spectrum, noises []float32) [][]float32 {
	const iterations, priorColumns = 10, 3
	n, independent := len(rows), likeliestVariances(rows, spectrum, noises)
	weights, covariance := make([]float32, len(spectrum)), make([]float32, n*n) // columns that noise hides would only slow the fit
	for i, v := range independent {
		covariance[i*n+i] = v
		kernel.AddScaled(weights, 1/float32(n), gains(v, spectrum))
	}
	total := linalg.Sum(weights) + priorColumns
	for iteration := 0; ; iteration++ {
		signals, basis := linalg.Eigen(covariance, n)
		components := multiply(basis, rows)
		clear(covariance)
		for k, component := range components {
			g, vector := gains(max(signals[k], 0), spectrum), basis[k*n:][:n]
			kernel.Multiply(component, component, g)
			uncertainty := float32(0)
			for j, w := range weights {
				uncertainty += float32(w * g[j] / spectrum[j])
			}
			for i, v := range vector {
				kernel.AddScaled(covariance[i*n:][:n], uncertainty*v, vector)
			}
		}
		means := multiply(transposed(basis, n), components)
		if iteration == iterations {
			return means
		}
		for i, mean := range means {
			weighted := make([]float32, len(mean))
			for j, w := range weights {
				weighted[j] = w * mean[j] / spectrum[j]
			}
			for k, other := range means {
				covariance[i*n+k] += linalg.Inner(weighted, other)
			}
			covariance[i*n+i] += float32(priorColumns * independent[i])
		}
		linalg.Scale(covariance, 1/total)
	}
}

// gains are Wiener's, for noise of 1.
func gains(signal float32, spectrum []float32) []float32 {
	g := linalg.Scaled(signal, spectrum)
	for j, v := range g {
		g[j] = v / (v + 1)
	}
	return g
}

// likeliestVariances returns the likeliest variance of each row in its first column, if all rows had the same before
// they were divided by their noises.
func likeliestVariances(rows [][]float32, spectrum, noises []float32) (best []float32) {
	const lowest, highest = 0x1p-7, 0x1p40
	least, relative := float32(0), make([]float32, len(rows))
	for i, noise := range noises {
		ratio := slices.Min(noises) / noise
		relative[i] = ratio * ratio
	}
	for scale := float32(lowest); scale <= highest; scale *= 2 {
		var deviance float32
		for i, row := range rows {
			for j, v := range row {
				variance := float32(scale*relative[i]*spectrum[j]) + 1
				deviance += float32(v*v/variance) + kernel.Log(variance)
			}
		}
		if best == nil || deviance < least {
			best, least = linalg.Scaled(scale, relative), deviance
		}
	}
	return best
}

// Whiten multiplies x by the inverse of the samples' covariance along the axes, to which a ridge is added in all directions.
func (s Structure) Whiten(x []float32, ridge float32) []float32 {
	y := slices.Clone(x)
	for _, a := range s.axes {
		coordinates := a.remove(y)
		for j, variance := range a.variances {
			coordinates[j] *= ridge / (variance + ridge)
		}
		a.add(y, coordinates)
	}
	return linalg.Scaled(1/ridge, y)
}
