package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// pairProductCase is the gradient of 3x3 weights, of which so many right factors are taken.
type pairProductCase struct {
	left, right, rows, cols, stride int
	accumulate                      bool
}

var pairProductCases = []pairProductCase{
	{1, 1, 2, 1, 1, false},
	{5, 2, 3, 2, 1, true},
	{4, 3, 4, 3, 2, false},
	{7, 4, 5, 1, 2, true},
	{2, 5, 10, 14, 1, false}, // two blocks of terms
	{130, 6, 2, 1, 1, true},  // two panels
	{3, 20, 7, 2, 1, false},
}

func (c pairProductCase) build(value func(*rand.Rand) float32) (dst []float32, check func(*testing.T), a, b []float32, s *ProductSpec) {
	dst, check, left, right, s := weightGradient(c.left, (c.right+8)/9, c.rows, c.cols, c.stride, uint64(c.left), value)
	s.B, s.DstT = s.B[:c.right], s.DstT[:c.right]
	return dst, check, left.data, right.data, s
}

func (c pairProductCase) run(t *testing.T, m Multiplier, value func(*rand.Rand) float32) []float32 {
	dst, check, a, b, s := c.build(value)
	p := m.NewProduct(s)
	scratch, checkScratch := fenced(p.ScratchLen())
	p.Run(dst, a, b, scratch, c.accumulate)
	check(t)
	checkScratch(t)
	return dst
}

func TestBF16Product(t *testing.T) {
	for _, c := range pairProductCases {
		before, _, a, b, s := c.build(wide)
		want, size := make([]float64, len(before)), make([]float64, len(before))
		for i, v := range before {
			want[i] = float64(v)
		}
		aRounded, bRounded := rounded(a), rounded(b)
		for i := range c.left * c.right * Lanes {
			o, k, lane := i/Lanes/c.right, i/Lanes%c.right, i%Lanes
			at := int(s.DstO[o]+s.DstT[k]) + lane
			if !c.accumulate {
				want[at] = 0
			}
			size[at] = math.Abs(want[at])
			for y := range c.rows {
				a, b := a, b
				if y < c.rows&^1 {
					a, b = aRounded, bRounded
				}
				for x := range c.cols {
					term := float64(a[int(s.A[o])+y*s.ARow+x*s.APix+lane]) * float64(b[int(s.B[k])+y*s.BRow+x*s.BPix+lane])
					want[at], size[at] = want[at]+term, size[at]+math.Abs(term)
				}
			}
		}
		for _, m := range slices.DeleteFunc(multipliers(), func(m Multiplier) bool { return m.Tiles }) {
			for i, got := range c.run(t, m, wide) {
				nearSum(t, m, got, want[i], size[i], c.rows*c.cols)
			}
		}
	}
}

func TestBF16ProductHasTheTwinsBits(t *testing.T) {
	for _, m := range withTwins(t) {
		if m.Tiles {
			continue
		}
		for _, c := range pairProductCases {
			for _, value := range hardValues {
				sameBits(t, fmt.Sprintf("%+v, %+v", m, c), c.run(t, Multiplier{}, value), c.run(t, m, value))
			}
		}
	}
}
