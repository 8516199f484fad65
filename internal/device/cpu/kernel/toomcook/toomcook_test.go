package toomcook

import (
	"math"
	"math/rand/v2"
	"testing"
)

func apply(p Program, in []float64) (out []float64) {
	values := append([]float64(nil), in[:p.Inputs]...)
	for _, s := range p.Sums {
		sum := 0.0
		for _, t := range s {
			sum += float64(t.Factor) * values[t.Value]
		}
		values = append(values, sum)
	}
	for _, v := range p.Outputs {
		out = append(out, values[v])
	}
	return out
}

func times(a, b []float64) (products []float64) {
	for i := range a {
		products = append(products, a[i]*b[i])
	}
	return products
}

// TestProgramsFilter: they give a convolution and the gradient of its weights, but for the rounding
// of the weights' factors. The weights are transformed for the largest cut of the same points.
func TestProgramsFilter(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	draw := func(n int) (v []float64) {
		for range n {
			v = append(v, r.NormFloat64())
		}
		return v
	}
	for _, c := range Cuts {
		largest := Cut{c.Points, c.Points - 2}
		d, g, dy := draw(c.Pixels+2), draw(3), draw(c.Pixels)
		v := apply(Input.Program(c), d)
		y := apply(Output.Program(c), times(v, apply(Weights.Program(largest), g)[c.First():]))
		positions := make([]float64, c.Points)
		copy(positions[c.First():], times(v, apply(OutputGradient.Program(c), dy)))
		dg := apply(WeightGradient.Program(largest), positions)
		if len(v) != c.Positions() || len(y) != c.Pixels || len(dg) != 3 {
			t.Fatalf("%v: %d positions, %d pixels and %d taps", c, len(v), len(y), len(dg))
		}
		for i := range c.Pixels {
			for tap := range 3 {
				y[i] -= d[i+tap] * g[tap]
				dg[tap] -= d[i+tap] * dy[i]
			}
		}
		for i, e := range append(y, dg...) {
			if !(math.Abs(e) < 1e-5) {
				t.Errorf("%v: result %d is off by %g", c, i, e)
			}
		}
	}
}

func TestOneReachesEveryPixel(t *testing.T) {
	for _, c := range Cuts {
		positions := make([]float64, c.Positions())
		positions[One-c.First()] = 3
		for i, y := range apply(Output.Program(c), positions) {
			if y != 3 {
				t.Errorf("%v: pixel %d gets %g of 3", c, i, y)
			}
		}
	}
}
