package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestBandedAgainstFloat64(t *testing.T) {
	restore := active
	t.Cleanup(func() { active = restore })
	for _, sizes := range [][2][2]int{{{1, 1}, {1, 1}}, {{16, 32}, {16, 32}}, {{7, 19}, {7, 19}}, {{50, 17}, {25, 9}}, {{3, 18}, {17, 53}}, {{32, 32}, {8, 8}}, {{16, 6}, {8, 3}}} {
		in, out := sizes[0], sizes[1]
		weight := func(axis, to, from int) float32 {
			if d := from - to*in[axis]/out[axis]; d < -2 || d > 3 {
				return 0
			}
			return float32(math.Sin(float64(1 + axis + 3*to + 7*from)))
		}
		r, inArea, outArea := rand.New(rand.NewPCG(1, 2)), in[0]*in[1], out[0]*out[1]
		x, _ := fenced(2 * inArea)
		for i := range x {
			x[i] = normal(r)
		}
		var b *Banded
		var first []float32
		for _, level := range Levels() {
			use(t, level)
			b = NewBanded(in, out, weight)
			dst, check := fenced(2 * outArea)
			if b.Apply(dst, x); first == nil {
				first = slices.Clone(dst)
			}
			sameBits(t, level, first, dst)
			b.Add(dst, x)
			Combine(dst, 0.5, dst, 0, dst)
			sameBits(t, level+", added", first, dst)
			check(t)
		}
		for i, got := range first {
			var want float64
			for j, v := range x[i/outArea*inArea:][:inArea] {
				want += float64(weight(0, i%outArea/out[1], j/in[1])) * float64(v) * float64(weight(1, i%out[1], j%in[1]))
			}
			near(t, fmt.Sprint(sizes, i), want, got, 1e-5)
		}
		if in == out {
			sameBits(t, "in place", first, b.Apply(x, x))
		}
	}
}
