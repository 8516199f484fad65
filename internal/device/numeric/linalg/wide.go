package linalg

import "math"

// WideDot is summed in float64. It runs over a, which b may exceed.
func WideDot(a, b []float32) (sum float64) {
	b = b[:len(a)]
	for i, v := range a {
		sum += float64(float64(v) * float64(b[i]))
	}
	return sum
}

// WideScale multiplies in float64.
func WideScale(x []float32, factor float64) {
	for i, v := range x {
		x[i] = float32(float64(v) * factor)
	}
}

// Stretch gives x a length, unless it has none.
func Stretch(x []float32, length float64) {
	if square := WideDot(x, x); square != 0 {
		WideScale(x, length/math.Sqrt(square))
	}
}
