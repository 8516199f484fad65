package dct

import (
	"sync"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Separable is a linear map of planes that acts on rows and columns apart: X becomes L X Rᵀ.
// Goroutines may share it.
type Separable struct {
	in, out     [2]int    // height and width
	left, right []float32 // L and Rᵀ, padded with zeros for the kernel
	memory      sync.Pool // of *[]float32, for Append, which never writes the input's padding
}

func padded(n int) int { return (n + kernel.Lanes - 1) / kernel.Lanes * kernel.Lanes }

// NewSeparable returns the map between planes of two sizes. weight gives L for axis 0, and R for axis 1.
func NewSeparable(in, out [2]int, weight func(axis, to, from int) float32) *Separable {
	s := &Separable{in: in, out: out, left: make([]float32, padded(out[0])*padded(in[0])), right: make([]float32, padded(in[1])*padded(out[1]))}
	for to := range out[0] {
		for from := range in[0] {
			s.left[to*padded(in[0])+from] = weight(0, to, from)
		}
	}
	for to := range out[1] {
		for from := range in[1] {
			s.right[from*padded(out[1])+to] = weight(1, to, from)
		}
	}
	return s
}

// Apply returns the images of one or more planes.
func (s *Separable) Apply(planes []float32) []float32 {
	return s.Append(make([]float32, 0, len(planes)/(s.in[0]*s.in[1])*s.out[0]*s.out[1]), planes)
}

// InPlace is Apply in the memory of planes. The map must not enlarge them.
func (s *Separable) InPlace(planes []float32) []float32 { return s.Append(planes[:0], planes) }

// Append appends their images to dst.
func (s *Separable) Append(dst, planes []float32) []float32 {
	h, w, m, n := padded(s.in[0]), padded(s.in[1]), padded(s.out[0]), padded(s.out[1])
	pooled, _ := s.memory.Get().(*[]float32)
	if pooled == nil {
		pooled = new(make([]float32, h*w+m*w+m*n+max(h, n)*w))
	}
	defer s.memory.Put(pooled)
	memory := *pooled
	x, half, y, scratch := memory[:h*w], memory[h*w:][:m*w], memory[(h+m)*w:][:m*n], memory[(h+m)*w+m*n:]
	for len(planes) > 0 {
		for row := range s.in[0] {
			planes = planes[copy(x[row*w:][:s.in[1]], planes):]
		}
		clear(half)
		clear(y)
		kernel.AddProduct(half, s.left, x, scratch[:h*w], m, h, w)
		kernel.AddProduct(y, half, s.right, scratch[:w*n], m, w, n)
		for row := range s.out[0] {
			dst = append(dst, y[row*n:][:s.out[1]]...)
		}
	}
	return dst
}
