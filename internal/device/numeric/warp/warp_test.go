package warp

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

type interpolation struct {
	warp      func(dst, planes []float32, h, w int, from Map)
	weight    func(distance float64) float64
	tolerance float64
}

var interpolations = map[string]interpolation{
	"bilinear": {Bilinear, func(d float64) float64 { return max(1-d, 0) }, 1e-6},
	"bicubic": {Bicubic, func(d float64) float64 { // Keys 1981, equation 4
		const a = -0.75
		if d < 1 {
			return (a+2)*d*d*d - (a+3)*d*d + 1
		}
		return a * (d*d*d - 5*d*d + 8*d - 4)
	}, 3e-6},
}

// at is a plane's value at a position, in float64 and with clamped indices.
func (k interpolation) at(plane []float32, h, w int, y, x float64) (sum float64) {
	for i := range 16 {
		row, column := math.Floor(y)+float64(i/4-1), math.Floor(x)+float64(i%4-1)
		sum += k.weight(math.Abs(y-row)) * k.weight(math.Abs(x-column)) * float64(plane[min(max(int(row), 0), h-1)*w+min(max(int(column), 0), w-1)])
	}
	return sum
}

// The points reach far beyond the padding, some are whole numbers, and some planes are narrower than the kernel.
func TestLevelsAgreeWithEachOtherAndFloat64(t *testing.T) {
	defer kernel.Use(kernel.Level())
	r := rand.New(rand.NewPCG(1, 2))
	random := func(n int, low, high float32) []float32 {
		x := make([]float32, n)
		for i := range x {
			if x[i] = low + (high-low)*r.Float32(); r.IntN(8) == 0 {
				x[i] = float32(int(x[i]))
			}
		}
		return x
	}
	for range 200 {
		h, w := 1+r.IntN(16), 1+r.IntN(16)
		planes, xs, ys := random((1+r.IntN(3))*h*w, -1, 1), random(h*w, -7, float32(w+7)), random(h*w, -7, float32(h+7))
		for name, k := range interpolations {
			var portable []float32
			for _, level := range kernel.Levels() {
				if err := kernel.Use(level); err != nil {
					t.Fatal(err)
				}
				got := make([]float32, len(planes))
				k.warp(got, planes, h, w, func(y int, rowXs, rowYs []float32) {
					copy(rowXs, xs[y*w:])
					copy(rowYs, ys[y*w:])
				})
				if portable == nil {
					portable = got
				}
				for i, v := range got {
					point := i % (h * w)
					want := k.at(planes[i-point:], h, w, float64(ys[point]), float64(xs[point]))
					if math.Float32bits(v) != math.Float32bits(portable[i]) || !(math.Abs(float64(v)-want) < k.tolerance) {
						t.Fatalf("%s, %s, %dx%d: value %d is %v, portably %v, exactly %v", name, level, h, w, i, v, portable[i], want)
					}
				}
			}
		}
	}
}

func TestWildPointsStayWithinThePlane(t *testing.T) {
	wild := []float32{float32(math.NaN()), float32(math.Inf(1)), float32(math.Inf(-1)), 3e9, -3e9, math.MaxInt32, 1e7, -1e7}
	for name, k := range interpolations {
		got := make([]float32, len(wild))
		k.warp(got, []float32{1, 1, 1, 1, 1, 1, 1, 1}, 1, len(wild), func(_ int, xs, ys []float32) {
			copy(xs, wild)
			copy(ys, wild)
		})
		for i, v := range got[3:] {
			if v != 1 {
				t.Errorf("%s at %v is %v", name, wild[3+i], v)
			}
		}
	}
}
