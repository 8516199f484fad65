package dct

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
)

// Cosines returns the basis of a plane with so many frequencies, at the centres of a grid within a box: [point][frequency].
// The box is a top, left, height and width, as fractions of the plane's sides.
func Cosines(frequencies [2]int, box []float32, grid [2]int) []float32 {
	var axes [2][]float32 // [point along the axis][frequency]
	for axis, n := range frequencies {
		for i := range grid[axis] {
			at := float64(box[axis] + box[2+axis]*(float32(i)+0.5)/float32(grid[axis]))
			for k := range n {
				norm := float32(math.Sqrt(float64(float32(min(k+1, 2)) / float32(n))))
				axes[axis] = append(axes[axis], float32(fmath.Cos(math.Pi*float64(k)*at))*norm)
			}
		}
	}
	matrix := make([]float32, 0, len(axes[0])*len(axes[1]))
	for down := range slices.Chunk(axes[0], frequencies[0]) {
		for across := range slices.Chunk(axes[1], frequencies[1]) {
			for _, v := range down {
				for _, u := range across {
					matrix = append(matrix, v*u)
				}
			}
		}
	}
	return matrix
}

// Interpolate returns the values [point][channel] of coefficients [frequency][channel], at the points of Cosines.
func Interpolate(coefficients []float32, frequencies [2]int, box []float32, grid [2]int) []float32 {
	cosines, n := Cosines(frequencies, box, grid), frequencies[0]*frequencies[1]
	channels := len(coefficients) / n
	values := make([]float32, grid[0]*grid[1]*channels)
	for i := range grid[0] * grid[1] {
		kernel.AddRows(values[i*channels:][:channels], cosines[i*n:][:n], coefficients)
	}
	return values
}
