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
	"github.com/dploda/dploda/internal/device/cpu/kernel"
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

// strip is the number of pixels that are weighed together.
const strip = kernel.Lanes

func padded(n int) int { return (n + strip - 1) / strip * strip }

// weighPortable applies the taps down a strip of rows that are a stride apart.
func (t taps) weighPortable(dst *[strip]float32, rows []float32, stride int) {
	for x := 0; x < strip; x += 4 { // so that the additions of four sums overlap
		var a, b, c, d float64
		for j, w := range t.weights {
			v := rows[(t.first+j)*stride+x:][:4]
			a += float64(w * float64(v[0]))
			b += float64(w * float64(v[1]))
			c += float64(w * float64(v[2]))
			d += float64(w * float64(v[3]))
		}
		dst[x], dst[x+1], dst[x+2], dst[x+3] = float32(a), float32(b), float32(c), float32(d)
	}
}

func convert[T uint8 | float32](dst []float32, pixels []T) {
	if floats, ok := any(pixels).([]float32); ok {
		copy(dst, floats)
		return
	}
	for i, p := range pixels {
		dst[i] = float32(p)
	}
}

// Scale sets dst [C][H][W] to the scaled pixels, which may overshoot their range.
func Scale[T uint8 | float32](r *Scaler, dst []float32, pixels []T) {
	from, to := r.From, r.To
	if from == to {
		convert(dst, pixels)
		return
	}
	in, out := padded(from.W), padded(to.W)
	rows, columns := make([]float32, strip*in), make([]float32, in*strip)
	scaled, between := make([]float32, out*strip), make([]float32, padded(from.H)*out)
	for c := range from.C {
		for first := 0; first < from.H; first += strip { // transposed, so that these taps too run down a strip
			for y := range min(strip, from.H-first) {
				convert(rows[y*in:], pixels[(c*from.H+first+y)*from.W:][:from.W])
			}
			kernel.Transpose(columns, rows, strip, in)
			for x, t := range r.columns {
				t.weigh((*[strip]float32)(scaled[x*strip:]), columns, strip)
			}
			kernel.Transpose(between[first*out:], scaled, out, strip)
		}
		for y, t := range r.rows {
			for x := 0; x < out; x += strip {
				t.weigh((*[strip]float32)(scaled[x:]), between[x:], out)
			}
			copy(dst[(c*to.H+y)*to.W:][:to.W], scaled)
		}
	}
}
