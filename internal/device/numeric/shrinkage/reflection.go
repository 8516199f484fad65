package shrinkage

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A Reflection is a signed permutation that is its own inverse. It has a Source for each value of its result.
type Reflection []Source

// A Source is a value of a vector, times 1 or -1.
type Source struct {
	Index int
	Sign  float32
}

// Identity leaves n values as they are.
func Identity(n int) Reflection {
	r := make(Reflection, n)
	for i := range r {
		r[i] = Source{i, 1}
	}
	return r
}

// Apply returns the reflected vector.
func (r Reflection) Apply(x []float32) []float32 {
	y := make([]float32, len(r))
	for i, s := range r {
		y[i] = s.Sign * x[s.Index]
	}
	return y
}

// Abs reflects absolute values as r reflects signed ones.
func (r Reflection) Abs() Reflection {
	r = slices.Clone(r)
	for i := range r {
		r[i].Sign = 1
	}
	return r
}

// Outer reflects the packed outer product of a vector with itself.
func (r Reflection) Outer() (outer Reflection) {
	for i, a := range r {
		for _, b := range r[i:] {
			row, column := min(a.Index, b.Index), max(a.Index, b.Index)
			outer = append(outer, Source{linalg.Triangle(len(r)) - linalg.Triangle(len(r)-row) + column - row, a.Sign * b.Sign})
		}
	}
	return outer
}

// Concat reflects the concatenation of vectors.
func Concat(parts ...Reflection) (r Reflection) {
	for _, part := range parts {
		offset := len(r)
		for _, s := range part {
			r = append(r, Source{offset + s.Index, s.Sign})
		}
	}
	return r
}

// Symmetric returns the part of x that all reflections fix.
func (s Structure) Symmetric(x []float32) []float32 { return s.split(x)[len(s.Reflections)] }

// Equalise averages, in place, the magnitudes that reflections exchange. Scaling by the result commutes with them.
func (s Structure) Equalise(magnitudes []float32) {
	for _, r := range s.Reflections {
		kernel.Combine(magnitudes, 0.5, magnitudes, 0.5, r.Abs().Apply(magnitudes))
	}
}

// split returns orthogonal parts that sum to x: for each reflection, what it negates of what the earlier ones fix; and the rest.
func (s Structure) split(x []float32) (parts [][]float32) {
	even := slices.Clone(x)
	for _, r := range s.Reflections {
		odd := r.Apply(even)
		kernel.Combine(odd, 0.5, even, -0.5, odd)
		kernel.AddScaled(even, -1, odd)
		parts = append(parts, odd)
	}
	return append(parts, even)
}

// variances returns the variances of white noise in each part: the diagonals of their projections.
func (s Structure) variances() (parts [][]float32) {
	n := s.Ends[len(s.Ends)-1]
	group, even := []Reflection{Identity(n)}, slices.Repeat([]float32{1}, n)
	for _, r := range s.Reflections {
		odd, weight := linalg.Scaled(0.5, even), 0.5/float32(len(group))
		for _, g := range group {
			product := make(Reflection, n)
			for i, source := range r {
				if product[i] = (Source{g[source.Index].Index, g[source.Index].Sign * source.Sign}); product[i].Index == i {
					odd[i] -= float32(weight * product[i].Sign)
				}
			}
			group = append(group, product)
		}
		kernel.AddScaled(even, -1, odd)
		parts = append(parts, odd)
	}
	return append(parts, even)
}
