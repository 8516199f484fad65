package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

type summedCase struct {
	convCase
	tiled bool
}

// summedCases have every tile of rows, groups that overlap, several blocks, and last tiles of
// every size.
func summedCases() (cases []summedCase) {
	for n := range 7 {
		cases = append(cases, summedCase{convCase: convCase{
			cin: 1 + n, cout: 16 + n*n, kernel: 1 + n%2*2, stride: 1 + n/2%2, rows: 1 + n%2, cols: 1 + n*3%10,
		}})
	}
	for n, plane := range tiledPlanes {
		cases = append(cases, summedCase{tiled: true, convCase: convCase{
			cin: 1 + n%7, cout: 16 + n%3*9, kernel: 3, stride: 1, rows: plane[0], cols: plane[1],
		}})
	}
	return append(cases,
		summedCase{convCase: convCase{cin: 19, cout: 32, kernel: 1, stride: 1, rows: 2, cols: 2}},
		summedCase{convCase: convCase{cin: 2, cout: 16, kernel: 3, stride: 1, rows: 10, cols: 11}})
}

// run returns the factors, and the gradient before and after; with tiles, the bias's follows.
func (c summedCase) run(t *testing.T, seed uint64, value func(*rand.Rand) float32) (dy, x buffer, before, after []float32) {
	t.Helper()
	dy, x, before, _, _, _ = c.build(seed, value)
	var taps []int32
	for tap := range c.kernel * c.kernel {
		taps = append(taps, int32(tap/c.kernel*x.rowStride()+tap%c.kernel*Lanes))
	}
	s := NewSummedSpec(SummedGeometry{
		Cin: c.cin, Cout: c.cout, Taps: taps, Rows: c.rows, Cols: c.cols,
		XChan: x.chanStride(), XRow: c.stride * x.rowStride(), XPix: c.stride * Lanes, // the first tap lies in the halo
		DYBase: dy.base(), DYChan: dy.chanStride(), DYRow: dy.rowStride(),
	})
	after, checkResult := fenced(len(before))
	copy(after, before)
	defer checkResult(t)
	if c.tiled {
		g := NewTiledGradient(c.cin, c.cout, c.rows, c.cols)
		scratch, checkScratch := fenced(g.ScratchLen())
		bias := make([]float32, c.cout)
		g.Run(after, bias, dy.view(), x.taps(c.madeUp()), scratch)
		checkScratch(t)
		return dy, x, before, append(slices.Clip(after), bias...)
	}
	scratch, checkScratch := fenced(s.ScratchLen()) // of NaN
	SummedGradient(after, dy.data, x.data, scratch, s)
	checkScratch(t)
	return dy, x, before, after
}

func TestSummedLevelsAgree(t *testing.T) {
	levels := fastLevels(t)
	for i, c := range summedCases() {
		value := normal
		if i%5 == 4 {
			value = special
		}
		use(t, "portable")
		_, _, _, want := c.run(t, uint64(i), value)
		for _, level := range levels {
			use(t, level)
			_, _, _, got := c.run(t, uint64(i), value)
			sameBits(t, fmt.Sprintf("%s, %v", level, c), want, got)
		}
	}
}

// TestSummedReference holds the error against the sum in float64 to 1e-6 of the root mean
// square, and with transforms, as theirs, to 5e-6.
func TestSummedReference(t *testing.T) {
	large := convCase{cin: 2, cout: 16, kernel: 3, stride: 1, rows: 32, cols: 32}
	for i, c := range append(summedCases(), summedCase{large, false}, summedCase{large, true}) {
		dy, x, before, after := c.run(t, uint64(i), normal)
		after, bias := cut(after, len(before))
		for o, got := range bias {
			want := 0.0
			for y := range c.rows {
				for _, g := range dy.row(o, y) {
					want += float64(g)
				}
			}
			if size := math.Sqrt(float64(c.rows * c.cols * Lanes)); !(math.Abs(float64(got)-want) <= 1e-6*size) {
				t.Errorf("%v: the gradient of bias %d is %g, want %g", c.convCase, o, got, want)
			}
		}
		var errors, squares float64
		for n, got := range after {
			taps := c.kernel * c.kernel
			o, channel, tap := n/taps/c.cin, n/taps%c.cin, n%taps
			want := float64(before[n])
			for y := range c.rows {
				for j, g := range dy.row(o, y) {
					want += float64(g) * float64(*x.at(channel, y*c.stride+tap/c.kernel-c.kernel/2, j/Lanes*c.stride+tap%c.kernel-c.kernel/2, j%Lanes))
				}
			}
			errors, squares = errors+math.Pow(float64(got)-want, 2), squares+want*want
		}
		limit := 1e-6
		if c.tiled {
			limit = 5e-6
		}
		if e := math.Sqrt(errors / squares); !(e <= limit) || slices.Equal(before, after) {
			t.Errorf("%v, tiles %v: the error is %.2g of the root mean square", c.convCase, c.tiled, e)
		}
	}
}
