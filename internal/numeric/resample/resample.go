// Package resample scales images by cubic convolution with a = -1/2 (Keys 1981, equation 15).
// Where it makes them smaller the kernel is as much wider, so that every pixel counts: PyTorch's
// interpolate does the same with mode="bicubic" and antialias=True.
//
// Products of two float32 are exact in float64, so that every processor gives the same
// bits, whether or not it fuses them with the sums.
package resample

import (
	"math"

	"github.com/dploda/dploda/internal/device"
)

// Scaler is a linear map between images of two sizes. Goroutines may share it.
type Scaler struct {
	From, To      device.Shape
	columns, rows []taps
}

// taps are the pixels that one pixel is made of, in one direction.
type taps struct {
	first   int
	weights []float64 // each a float32
}

// New keeps the channels of from.
func New(from device.Shape, height, width int) *Scaler {
	to := device.Shape{C: from.C, H: height, W: width}
	return &Scaler{From: from, To: to, columns: axis(from.W, to.W), rows: axis(from.H, to.H)}
}

// Adjoint is the transposed map, which takes the gradient of a scaled image to that of the image.
func (r *Scaler) Adjoint() *Scaler {
	return &Scaler{From: r.To, To: r.From, columns: transposed(r.columns, r.From.W), rows: transposed(r.rows, r.From.H)}
}

func transposed(all []taps, from int) []taps {
	back := make([]taps, from)
	for i, t := range all {
		for j, w := range t.weights {
			b := &back[t.first+j] // the pixels that it is part of follow one another
			b.first, b.weights = i-len(b.weights), append(b.weights, w)
		}
	}
	return back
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

// Scale sets dst [C][H][W] to the scaled pixels, which may overshoot their range.
func Scale[T uint8 | float32](r *Scaler, dst []float32, pixels []T) {
	from, to := r.From, r.To
	if from == to {
		for i, p := range pixels {
			dst[i] = float32(p)
		}
		return
	}
	between, sums := make([]float32, from.H*to.W), make([]float64, to.W)
	for c := range from.C {
		for row := range from.H {
			in, out := pixels[(c*from.H+row)*from.W:][:from.W], between[row*to.W:][:to.W]
			for x, t := range r.columns {
				var sum float64
				for j, p := range in[t.first:][:len(t.weights)] {
					sum += float64(t.weights[j] * float64(p))
				}
				out[x] = float32(sum)
			}
		}
		for y, t := range r.rows {
			clear(sums)
			for j, w := range t.weights {
				for x, v := range between[(t.first+j)*to.W:][:len(sums)] {
					sums[x] += float64(w * float64(v))
				}
			}
			for x, v := range sums {
				dst[(c*to.H+y)*to.W+x] = float32(v)
			}
		}
	}
}
