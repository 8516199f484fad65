package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// pairs prepares the convolution in bfloat16. The check of dst is also that of the scratch.
func (c convCase) pairs(m Multiplier, seed uint64, value func(*rand.Rand) float32) (run func(), dst buffer) {
	dst, x, w, bias, _, taps := c.build(seed, value)
	conv := m.NewConv(ConvGeometry{
		Cin: c.cin, Cout: c.cout, Taps: grid(0, c.kernel, x.rowStride(), c.kernel, Lanes), Rows: c.rows, Cols: c.cols,
		XChan: x.chanStride(), XRow: c.stride * x.rowStride(), XPix: c.stride * Lanes,
		DstBase: dst.base(), DstChan: dst.chanStride(), DstRow: dst.rowStride(), DstPix: Lanes,
	})
	packed := make([]float32, PackedPairsLen(c.cout, c.cin, len(taps)))
	PackPairs(packed, w, c.cout, c.cin, taps, len(taps), false)
	scratch, check := fenced(conv.ScratchLen())
	checkDst := dst.check
	dst.check = func(t *testing.T) { checkDst(t); check(t) }
	return func() { conv.Run(dst.data, x.data, packed, bias, scratch, c.accumulate) }, dst
}

// pairCases have every width of a tile and every way to cut the work, and are small enough
// for an emulated processor.
var pairCases = []convCase{
	{cin: 2, cout: 4, kernel: 1, stride: 1, rows: 1, cols: 1},
	{cin: 6, cout: 8, kernel: 3, stride: 1, rows: 1, cols: 2, bias: true},
	{cin: 32, cout: 32, kernel: 1, stride: 1, rows: 3, cols: 1, accumulate: true}, // whole tiles
	{cin: 48, cout: 36, kernel: 1, stride: 2, rows: 2, cols: 2, bias: true},       // three of 12 x 12
	{cin: 8, cout: 16, kernel: 3, stride: 2, rows: 1, cols: 5, accumulate: true},
	{cin: 4, cout: 132, kernel: 1, stride: 1, rows: 2, cols: 3, bias: true},      // two panels
	{cin: 128, cout: 4, kernel: 3, stride: 1, rows: 1, cols: 1, bias: true},      // two blocks of terms
	{cin: 16, cout: 4, kernel: 3, stride: 8, rows: 5, cols: 3, accumulate: true}, // two bands
}

func TestBF16Conv(t *testing.T) {
	for i, c := range pairCases {
		seed := uint64(i)
		before, x, w, bias, _, _ := c.build(seed, wide)
		x.data, w = rounded(x.data), rounded(w)
		results := map[Multiplier]buffer{}
		for _, m := range multipliers() {
			run, dst := c.pairs(m, seed, wide)
			run()
			dst.haloIntact(t)
			results[m] = dst
		}
		before.each(func(o, y, xx, lane int, _ *float32) {
			want, size := c.exact(x, before, before.data, w, bias, o, y, xx, lane)
			for m, dst := range results {
				nearSum(t, m, *dst.at(o, y, xx, lane), want, size, c.cin*c.kernel*c.kernel)
			}
		})
	}
}

func TestBF16ConvHasTheTwinsBits(t *testing.T) {
	for _, m := range withTwins(t) {
		for i, c := range pairCases {
			for _, value := range hardValues {
				run, got := c.pairs(m, uint64(i), value)
				twin, want := c.pairs(Multiplier{Tiles: m.Tiles}, uint64(i), value)
				run()
				twin()
				sameBits(t, fmt.Sprintf("%+v, %v", m, c), want.data, got.data)
			}
		}
	}
}

func TestPackPairsTransposed(t *testing.T) {
	const cout, cin, kernel = 4, 6, 3
	w, transposed := make([]float32, cout*cin*kernel), make([]float32, cout*cin*kernel)
	for i := range w {
		o, c, k := i/(cin*kernel), i/kernel%cin, i%kernel
		w[i], transposed[(c*cout+o)*kernel+k] = float32(i), float32(i)
	}
	taps := []int32{2, 0}
	want, got := make([]float32, PackedPairsLen(cout, cin, 2)), make([]float32, PackedPairsLen(cout, cin, 2))
	PackPairs(want, w, cout, cin, taps, kernel, false)
	PackPairs(got, transposed, cout, cin, taps, kernel, true)
	if !slices.Equal(got, want) || got[0] != pairOf(2, 5) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPackPairsRoundsEveryKindOfNumber(t *testing.T) {
	kinds := []uint32{0, 1, 1<<23 - 1, 1 << 23, 0x3f808000, 0x3f818000, 0x7f7fffff, 0x7f800000, 0x7f800001, 0x7fffffff}
	for _, first := range kinds {
		for _, second := range kinds {
			a, b, got := math.Float32frombits(first), math.Float32frombits(second|signBit), make([]float32, PackedPairsLen(4, 2, 1))
			PackPairs(got, slices.Repeat([]float32{a, b}, 4), 4, 2, []int32{0}, 1, false)
			if got, want := math.Float32bits(got[0]), math.Float32bits(pairOf(a, b)); got != want {
				t.Errorf("%#x and %#x give %#x, not %#x", first, second|signBit, got, want)
			}
		}
	}
}
