package pose

import (
	"math"
	"math/rand/v2"
	"testing"
)

// keys is the bicubic kernel as published, with a = -0.75.
func keys(d float64) float64 {
	const a = -0.75
	if d = math.Abs(d); d < 1 {
		return (a+2)*d*d*d - (a+3)*d*d + 1
	}
	return a * (d*d*d - 5*d*d + 8*d - 4)
}

// interpolate is a plane's value at a position, with clamped indices.
func interpolate(plane []float32, h, w int, y, x float64) (sum float64) {
	for i := range 16 {
		row, column := math.Floor(y)+float64(i/4-1), math.Floor(x)+float64(i%4-1)
		sum += keys(y-row) * keys(x-column) * float64(plane[min(max(int(row), 0), h-1)*w+min(max(int(column), 0), w-1)])
	}
	return sum
}

// The maps reach far beyond the padding, and some planes are narrower than the kernel.
func TestWarpAgreesWithFloat64(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		h, w := 1+r.IntN(16), 1+r.IntN(16)
		planes, a := make([]float32, 2*h*w), Affine{}
		for _, values := range [][]float32{planes, a[:]} {
			for i := range values {
				values[i] = 2*r.Float32() - 1
			}
		}
		warped := make([]float32, len(planes))
		a.WarpTo(warped, planes, h, w)
		for i, got := range warped {
			y, x := float64(i/w%h), float64(i%w)
			u, v := (2*x+1)/float64(w)-1, (2*y+1)/float64(h)-1
			x += (float64(a[0])*u + float64(a[1])*v + float64(a[2])) * float64(w) / 2
			y += (float64(a[3])*u + float64(a[4])*v + float64(a[5])) * float64(h) / 2
			if want := interpolate(planes[i-i%(h*w):], h, w, y, x); !(math.Abs(float64(got)-want) < 2e-5) {
				t.Fatalf("%dx%d by %v: value %d is %v, want %v", h, w, a, i, got, want)
			}
		}
	}
}
