//go:build amd64 || arm64

package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// eachInt8Kernel selects each of this machine's in turn, portable Go first.
func eachInt8Kernel(t *testing.T, f func(name string)) {
	defer func(level int, dots bool) { active, hasDotProducts = level, dots }(active, hasDotProducts)
	for active = portable; active < bestLevel(); active++ {
		f(Level())
	}
	if hasDotProducts {
		t.Logf("%s has dot products", Level())
		f(Level() + " with dot products")
	}
	hasDotProducts = false
	f(Level())
}

func drawn(r *rand.Rand, n int, value func(*rand.Rand) float32) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = value(r)
	}
	return v
}

// multiplyInInt8 checks that all kernels give the same bits, within their buffers.
func multiplyInInt8(t *testing.T, d Int8Dense, x, w, bias, addend []float32, transposed bool) (first []float32) {
	eachInt8Kernel(t, func(name string) {
		y, checkY := fenced(len(x) / d.In * d.Out)
		packed, checkPacked := fenced(d.PackedLen())
		scratch, checkScratch := fenced(d.ScratchLen())
		d.Pack(packed, w, transposed)
		d.Run(DenseResult{y, bias, y[:copy(y, addend)]}, x, packed, scratch, w)
		checkY(t)
		checkPacked(t)
		checkScratch(t)
		if first == nil {
			first = y
		}
		sameBits(t, fmt.Sprintf("%+v on %s", d, name), first, y)
	})
	return first
}

func TestInt8DenseIsNearFloat64(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i, d := range []Int8Dense{{16, 16, 128}, {384, 32, 128}, {768, 16, 384}, {80, 48, 64}, {400, 16, 128}, {32, 16, 16}} {
		tokens, transposed := 1+i%Int8Tokens, i%2 == 1
		x, w := drawn(r, tokens*d.In*Lanes, normal), drawn(r, d.In*d.Out, normal)
		bias, addend := drawn(r, d.Out, normal), drawn(r, tokens*d.Out*Lanes, normal)
		y := multiplyInInt8(t, d, x, w, choose(i%4 < 2, bias, nil), choose(i < 3, addend, nil), transposed)
		var off float64
		for at, got := range y {
			token, o, lane := at/Lanes/d.Out, at/Lanes%d.Out, at%Lanes
			want := float64(choose(i%4 < 2, bias[o], 0)) + float64(choose(i < 3, addend[at], 0))
			for k := range d.In {
				want += float64(w[choose(transposed, k*d.Out+o, o*d.In+k)]) * float64(x[(token*d.In+k)*Lanes+lane])
			}
			off = math.Hypot(off, float64(got)-want)
		}
		// Rounding errs by 1/√12 of a step, and the inputs' root mean square is 127/√(chain/2) steps. That of
		// the weights is about 30 steps, or more.
		if bound := 1.25 * math.Hypot(math.Sqrt(float64(d.chain())/2)/int8Norm, 1.0/30) / math.Sqrt(12); !(off/math.Sqrt(float64(len(y)*d.In)) < bound) {
			t.Errorf("%+v: the relative error is %g, more than %g", d, off/math.Sqrt(float64(len(y)*d.In)), bound)
		}
	}
}

// The sums are largest where the inputs are parallel to the weights, and pairs where two weights are all.
func TestInt8SumsNeverOverflow(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for _, chain := range []int{16, 128, 384} {
		for n := 1; n <= chain; n += 1 + n/8 {
			d := Int8Dense{chain, Lanes, chain}
			w, x := make([]float32, chain*Lanes), make([]float32, chain*Lanes)
			for lane := range Lanes {
				for k := range n {
					v := choose(lane < 2, float32(2*lane-1), float32(2*r.IntN(2)-1))
					w[lane*chain+k], x[k*Lanes+lane] = v, v
				}
			}
			y := multiplyInInt8(t, d, x, w, nil, nil, false)
			for lane := range Lanes {
				if got := y[lane*Lanes+lane] / float32(n); !(got > 0.9 && got < 1.1) {
					t.Fatalf("%d ones in a chain of %d: the product is %g of theirs", n, chain, got)
				}
			}
		}
	}
}

func TestInt8KeepsLanesApart(t *testing.T) {
	r, d := rand.New(rand.NewPCG(5, 6)), Int8Dense{64, 16, 32}
	x, w := drawn(r, d.In*Lanes, normal), drawn(r, d.In*d.Out, normal)
	want, spoilt := multiplyInInt8(t, d, x, w, nil, nil, false), slices.Clone(x)
	for i := range d.In {
		spoilt[i*Lanes] = 0
		for lane := 8; lane < Lanes; lane++ {
			spoilt[i*Lanes+lane] = special(r)
		}
	}
	spoilt[1], spoilt[2*Lanes+2], spoilt[3] = float32(math.NaN()), float32(math.NaN()), float32(math.Inf(1))
	for i, got := range multiplyInInt8(t, d, spoilt, w, nil, nil, false) {
		if lane := i % Lanes; lane == 0 && got != 0 || lane >= 1 && lane < 4 && !math.IsNaN(float64(got)) || lane >= 4 && lane < 8 && got != want[i] {
			t.Fatalf("lane %d has %g", lane, got)
		}
	}
}
