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

// weigh applies taps to four rows.
func weigh[T uint8 | float32](t taps, rows *[4][]T) [4]float64 {
	n := len(t.weights)
	a, b, c, d := rows[0][t.first:][:n], rows[1][t.first:][:n], rows[2][t.first:][:n], rows[3][t.first:][:n]
	var sumA, sumB, sumC, sumD float64
	for j, w := range t.weights {
		sumA += float64(w * float64(a[j]))
		sumB += float64(w * float64(b[j]))
		sumC += float64(w * float64(c[j]))
		sumD += float64(w * float64(d[j]))
	}
	return [4]float64{sumA, sumB, sumC, sumD}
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
	between, sums := make([]float32, (from.H+3)*to.W), make([]float64, to.W)
	for c := range from.C {
		for first := 0; first < from.H; first += 4 { // so that the additions of four sums overlap
			var in [4][]T
			for i := range in {
				in[i] = pixels[(c*from.H+min(first+i, from.H-1))*from.W:][:from.W]
			}
			for x, t := range r.columns {
				for i, sum := range weigh(t, &in) {
					between[(first+i)*to.W+x] = float32(sum)
				}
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
