package kernel

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestDense at sizes of several blocks, chains and groups of tokens: against float64, and with the
// same bits on every level and in shares.
func TestDense(t *testing.T) {
	defer func(level int) { active = level }(active)
	r := rand.New(rand.NewPCG(1, 2))
	normal := func(n int) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = float32(r.NormFloat64())
		}
		return v
	}
	for _, c := range []struct {
		Dense
		tokens     int
		transposed bool
	}{{Dense{400, 16, false}, 4, false}, {Dense{16, 208, false}, 7, true}, {Dense{400, 16, true}, 5, true}, {Dense{48, 208, true}, 3, false}} {
		x, w, bias, addend := normal(c.tokens*c.In*Lanes), normal(c.In*c.Out), normal(c.Out), normal(c.tokens*c.Out*Lanes)
		var first []float32
		for active = portable; active <= bestLevel(); active++ {
			packed, y := make([]float32, c.PackedLen()), slices.Clone(addend)
			c.Pack(packed, w, c.transposed)
			for i := range active + 1 {
				c.Run(DenseResult{y, bias, y}, x, packed, make([]float32, c.ScratchLen()), Share{i, active + 1})
			}
			if first == nil {
				first = y
			}
			if !slices.Equal(y, first) {
				t.Errorf("%+v: %s has other bits", c, Level())
			}
		}
		for i, got := range first {
			token, o, lane := i/Lanes/c.Out, i/Lanes%c.Out, i%Lanes
			want := float64(addend[i]) + float64(bias[o])
			for k := range c.In {
				want += float64(w[choose(c.transposed, k*c.Out+o, o*c.In+k)]) * float64(x[(token*c.In+k)*Lanes+lane])
			}
			if !(math.Abs(float64(got)-want) <= choose(c.Int16, 1e-3, 2e-6)*math.Sqrt(float64(c.In))) {
				t.Fatalf("%+v: element %d is %g, want %g", c, i, got, want)
			}
		}
	}
}

func TestGELUIsWithinItsBound(t *testing.T) {
	for x := float32(-12); x < 12; x += 1.0 / 256 {
		v := float64(x)
		below := math.Erfc(-v/math.Sqrt2) / 2
		slope := below + v*math.Exp(-v*v/2)/math.Sqrt(2*math.Pi)
		if !(math.Abs(float64(gelu(x))-v*below) <= 2.2e-6 && math.Abs(float64(geluSlope(x))-slope) <= 2.2e-6) {
			t.Fatalf("at %g: %g and %g, want %g and %g", x, gelu(x), geluSlope(x), v*below, slope)
		}
	}
}
