package conformance

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

func warpCases() (cases []Float32Case) {
	for _, shape := range []device.Shape{{C: 3, H: 7, W: 5}, {C: 1, H: 1, W: 6}, {C: 3, H: 12, W: 23}} {
		name := fmt.Sprintf("warp %dx%dx%d", shape.C, shape.H, shape.W)
		cases = append(cases, Float32Case{name, func(t T, dev device.Device, within Tolerances) { checkWarp(t, dev, name, shape, within) }})
	}
	return cases
}

func checkWarp(t T, dev device.Device, name string, shape device.Shape, within Tolerances) {
	f := recorded(t, dev, name, func(b *device.Builder) {
		m := b.Input("map", device.Shape{C: 4, H: 1, W: 1})
		b.Output("alone", b.WarpedInput("pixels", shape, m))
		b.Output("rectified", b.ReLU(b.WarpedInput("same pixels", shape, m))) // in the layout of a network
	})
	maps := [][]float32{{0.9, 0.2, 1.3, -0.4}, {1, 0, 0, 0}, {-1.4, 0.7, -3, 2}, {0, 0, 0, 0}}
	s, g, images := f.compile(t, f.list), newGenerator(name), make([][]uint8, dev.Lanes())
	for lane := range images {
		pixels := make([]uint8, lane+shape.Len())[lane:] // at any alignment
		for i := range pixels {
			pixels[i] = uint8(g.Uint32())
		}
		copy(pixels, []uint8{1, 0, 0x80, 0x7f}) // a signalling NaN, which arithmetic would change
		images[lane] = pixels
		must(t, s.SetInput("map", lane, maps[lane%len(maps)]))
		must(t, device.SetBytes(s, "pixels", lane, pixels))
		must(t, device.SetBytes(s, "same pixels", lane, pixels))
	}
	poison(s)
	must(t, s.Run())
	for lane, pixels := range images {
		what, want := fmt.Sprintf("lane %d", lane), warped(pixels, shape, maps[lane%len(maps)])
		compare(t, what, f.output(t, s, "alone", lane), want, Float32.Forward)
		compare(t, what, f.output(t, s, "rectified", lane), vector(len(want), func(i int) float64 { return max(want[i], 0) }), within.Forward)
	}
}

// warped takes points as complex numbers, and weighs all pixels by a tent.
func warped(pixels []uint8, s device.Shape, m []float32) []float64 {
	area, last := s.H*s.W, complex(float64(s.W-1), float64(s.H-1))
	point := func(p int) complex128 { return complex(float64(p%s.W), float64(p/s.W)) }
	tent := func(at, last, pixel float64) float64 { return max(1-math.Abs(min(max(at, 0), last)-pixel), 0) }
	return vector(s.Len(), func(i int) (sum float64) {
		from := complex128(complex(m[0], -m[1]))*(point(i%area)-last/2-complex128(complex(m[2], m[3]))) + last/2
		for p, v := range pixels[i-i%area:][:area] {
			sum += tent(real(from), real(last), real(point(p))) * tent(imag(from), imag(last), imag(point(p))) * (float64(v)/127.5 - 1)
		}
		return sum
	})
}
