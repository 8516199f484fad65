package encoder

import (
	"math"

	"github.com/dploda/dploda/internal/device"
)

// resampler scales images of one size to another, by cubic convolution with a = -1/2
// (Keys 1981, equation 15). Where it makes them smaller the kernel is as much wider, so
// that every pixel counts: PyTorch's interpolate does the same with mode="bicubic" and
// antialias=True.
//
// Products of two float32 are exact in float64, so that every processor gives the same
// bits, whether or not it fuses them with the sums.
type resampler struct {
	from, to      device.Shape
	columns, rows []taps
}

// taps are the pixels that one pixel is made of, in one direction.
type taps struct {
	first   int
	weights []float64 // each a float32
}

// newResampler keeps the channels of from.
func newResampler(from device.Shape, height, width int) *resampler {
	to := device.Shape{C: from.C, H: height, W: width}
	return &resampler{from: from, to: to, columns: axis(from.W, to.W), rows: axis(from.H, to.H)}
}

func axis(from, to int) []taps {
	scale := float64(from) / float64(to)
	wider := math.Max(scale, 1)
	all := make([]taps, to)
	for i := range all {
		center := float64(scale * (float64(i) + 0.5))
		first := max(0, int(center-2*wider+0.5))
		last := min(from, int(center+2*wider+0.5))
		t := taps{first: first, weights: make([]float64, last-first)}
		var sum float64
		for j := range t.weights {
			t.weights[j] = cubic((float64(first+j) - center + 0.5) / wider)
			sum += t.weights[j]
		}
		for j, w := range t.weights {
			t.weights[j] = float64(float32(w / sum))
		}
		all[i] = t
	}
	return all
}

// cubic is the kernel. The conversions keep the compiler from fusing.
func cubic(x float64) float64 {
	const a = -0.5
	x = math.Abs(x)
	switch {
	case x < 1:
		return float64(float64(float64((a+2)*x)-(a+3))*float64(x*x)) + 1
	case x < 2:
		return float64(a * (float64((float64((x-5)*x)+8)*x) - 4))
	}
	return 0
}

// scaled sets dst [C][H][W] to the scaled pixels, which may lie beyond [0, 255]. between
// is scratch of scratchLen.
func (r *resampler) scaled(dst, between []float32, pixels []uint8) {
	if r.from == r.to {
		for i, p := range pixels {
			dst[i] = float32(p)
		}
		return
	}
	for row := range r.from.C * r.from.H {
		in, out := pixels[row*r.from.W:][:r.from.W], between[row*r.to.W:][:r.to.W]
		for x, t := range r.columns {
			var sum float64
			for j, p := range in[t.first:][:len(t.weights)] {
				sum += float64(t.weights[j] * float64(p))
			}
			out[x] = float32(sum)
		}
	}
	sums := make([]float64, r.to.W)
	for c := range r.to.C {
		for y, t := range r.rows {
			clear(sums)
			for j, w := range t.weights {
				for x, v := range between[(c*r.from.H+t.first+j)*r.to.W:][:r.to.W] {
					sums[x] += float64(w * float64(v))
				}
			}
			for x, v := range sums {
				dst[(c*r.to.H+y)*r.to.W+x] = float32(v)
			}
		}
	}
}

func (r *resampler) scratchLen() int { return r.from.C * r.from.H * r.to.W }
