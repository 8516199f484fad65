package linalg

import "github.com/dploda/dploda/internal/device/cpu/kernel"

// These round every product and sum, so all machines find the same bits. dst may be one of the operands.

// AddScaled adds a·x to dst.
func AddScaled(dst []float32, a float32, x []float32) { kernel.AddScaled(dst, a, x) }

// WeightedSum sets dst to a·x + b·y.
func WeightedSum(dst []float32, a float32, x []float32, b float32, y []float32) {
	kernel.Combine(dst, a, x, b, y)
}

// AddRows adds the rows of a matrix to dst, each times its weight.
func AddRows(dst, weights, matrix []float32) { kernel.AddRows(dst, weights, matrix) }

// Multiply sets dst[i] to x[i]·y[i].
func Multiply(dst, x, y []float32) { kernel.Multiply(dst, x, y) }

// AddMultiplied adds x[i]·y[i] to dst[i].
func AddMultiplied(dst, x, y []float32) { kernel.AddMultiplied(dst, x, y) }

// InverseSqrt sets dst[i] to 1/√x[i].
func InverseSqrt(dst, x []float32) { kernel.InverseSqrt(dst, 1, x, 0) }

// Rectify replaces each value by its absolute value.
func Rectify(x []float32) { kernel.MultiplySign(x, x, x) }

// Clamp limits x to [-limit, limit], and reports whether every value was a number. NaN stays.
func Clamp(x []float32, limit float32) bool { return kernel.Clamp(x, limit) }

// Log is the natural logarithm of a positive number.
func Log(x float32) float32 { return kernel.Log(x) }
