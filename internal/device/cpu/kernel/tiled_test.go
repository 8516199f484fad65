package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// tiledPlanes have every cut in each direction, and blocks of tiles of several shapes.
var tiledPlanes = [][2]int{{3, 3}, {4, 5}, {6, 7}, {7, 6}, {9, 11}, {11, 9}, {5, 4}, {14, 13}}

func tiledCases() (cases []convCase) {
	for n, plane := range tiledPlanes {
		cases = append(cases, convCase{
			cin: 1 + n*n%19, cout: 1 + n*5%13, kernel: 3, stride: 1, rows: plane[0], cols: plane[1], bias: n%3 == 1, accumulate: n%3 == 2,
		})
	}
	return append(cases, convCase{cin: longestChain + 3, cout: 1, kernel: 3, stride: 1, rows: 3, cols: 3})
}

// taps is a buffer with a halo of one pixel as an input. The sides whose bits are set in madeUp are
// left to the transforms, and hold NaN.
func (b buffer) taps(madeUp int) TiledInput {
	x := TiledInput{Channels: b.e.C, Border: Border{madeUp & 1, madeUp >> 1 & 1, madeUp >> 2 & 1, madeUp >> 3 & 1}}
	data := slices.Clone(b.data)
	for i := range data {
		row, col := i%b.chanStride()/b.rowStride(), i%b.chanStride()%b.rowStride()/Lanes
		if row < x.Top || col < x.Left || row > b.e.H+1-x.Bottom || col > b.e.W+1-x.Right {
			data[i] = float32(math.NaN())
		}
	}
	x.View = View{Data: data[x.Top*b.rowStride()+x.Left*Lanes:], Chan: b.chanStride(), Row: b.rowStride()}
	return x
}

// madeUp varies from case to case.
func (c convCase) madeUp() int { return 15 &^ (c.rows * c.cout % 16 & c.cin) }

// tiled computes a case from buffers made for Conv.
func (c convCase) tiled(t *testing.T, dst, x buffer, w, bias []float32, backward bool) {
	t.Helper()
	conv := TiledConv{NewTiling(c.rows, c.cols, c.cin*c.cout), c.cin, c.cout, c.quantized}
	packed, checkPacked := fenced(conv.PackedLen()) // of NaN
	conv.Pack(packed, slices.Clip(w), TiledPart{Cout: c.cout, Cin: c.cin, Backward: backward})
	scratch, checkScratch := fenced(conv.ScratchLen())
	y := TiledResult{View: dst.view(), Channels: c.cout, Bias: bias}
	if c.accumulate {
		y.Addend = y.View
	}
	conv.Run([]TiledResult{y}, []TiledInput{x.taps(c.madeUp())}, packed, scratch, Share{})
	checkPacked(t)
	checkScratch(t)
}

func TestTiledLevelsAgree(t *testing.T) { tiledLevelsAgree(t, tiledCases()) }

func tiledLevelsAgree(t *testing.T, cases []convCase) {
	levels := fastLevels(t)
	for i, c := range cases {
		value := choose(i%4 == 3, special, normal)
		run := func(level string) buffer {
			use(t, level)
			dst, x, w, bias, _, _ := c.build(uint64(i), value)
			c.tiled(t, dst, x, w, bias, i%2 == 0)
			return dst
		}
		want := run("portable")
		for _, level := range levels {
			got := run(level)
			sameBits(t, fmt.Sprintf("%s, %v", level, c), want.data, got.data)
			got.check(t)
			if i%4 != 3 {
				got.haloIntact(t)
			}
		}
	}
}

// TestTiledReference holds the error against the sum in float64 to 5e-6 of the
// root mean square, up to the most channels that tiles are used for.
func TestTiledReference(t *testing.T) {
	cases := append(tiledCases(),
		convCase{cin: longestChain, cout: 4, kernel: 3, stride: 1, rows: 12, cols: 12, bias: true},
		convCase{cin: mostTiledInputs, cout: 4, kernel: 3, stride: 1, rows: 6, cols: 6},
		convCase{cin: mostTiledInputs, cout: 4, kernel: 3, stride: 1, rows: 8, cols: 8},
		convCase{cin: 1, cout: 1030, kernel: 3, stride: 1, rows: 6, cols: 11}) // not fewWeights
	for i, c := range cases {
		if rms := c.tiledError(t, uint64(i)); !(rms <= 5e-6) {
			t.Errorf("%v: relative RMS error %.1e", c, rms)
		}
	}
}

func (c convCase) tiledError(t *testing.T, seed uint64) float64 {
	return c.rmsError(t, seed, func(t *testing.T, dst, x buffer, w, bias []float32) { c.tiled(t, dst, x, w, bias, false) })
}

// rmsError returns an algorithm's root mean square error, relative to the sum in float64.
func (c convCase) rmsError(t *testing.T, seed uint64, run func(t *testing.T, dst, x buffer, w, bias []float32)) float64 {
	dst, x, w, bias, _, _ := c.build(seed, normal)
	before := slices.Clone(dst.data)
	run(t, dst, x, w, bias)
	var noise, signal float64
	dst.each(func(o, y, xx, l int, got *float32) {
		sum, _ := c.exact(x, dst, before, w, bias, o, y, xx, l)
		noise += (float64(*got) - sum) * (float64(*got) - sum)
		signal += sum * sum
	})
	rms := math.Sqrt(noise / signal)
	t.Logf("%v: relative RMS error %.1e", c, rms)
	return rms
}

// TestTiledBackward compares with the direct convolution of the reversed taps.
func TestTiledBackward(t *testing.T) {
	c := convCase{cin: 35, cout: 3, kernel: 3, stride: 1, rows: 6, cols: 7}
	want, x, w, _, direct, _ := c.build(1, normal)
	packed := make([]float32, PackedLen(c.cout, c.cin, 9))
	PackConv(packed, w, c.cout, c.cin, []int32{8, 7, 6, 5, 4, 3, 2, 1, 0}, 9, true)
	Conv(want.data, x.data, packed, nil, direct, false)
	got := newBuffer(want.e, want.halo)
	c.tiled(t, got, x, w, nil, true)
	got.each(func(o, y, xx, l int, v *float32) { near(t, "result", float64(*want.at(o, y, xx, l)), *v, 1e-3) })
}

// TestTilesCover: each pixel once, by as many positions as are counted, and those that have a
// position follow each other.
func TestTilesCover(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		rows, cols := leastTile+r.IntN(40), leastTile+r.IntN(20)
		pairs := r.IntN(2 * manyPairs)
		tiling, covered, positions := NewTiling(rows, cols, pairs), make([]int, rows*cols), 0
		for block := range slices.Chunk(tiling.tiles, 1+rows%tiledBlock) {
			tiling.eachPosition(block, func(p, first, n int) {
				has := func(s side, p int) bool { return p >= s.First() && p < s.First()+s.Positions() }
				for _, tile := range block[first:][:n] {
					if across := tiling.across.Positions(); has(tile.down, p/across) && has(tile.across, p%across) {
						positions++
					}
				}
			})
			for _, tile := range block {
				for i := range tile.down.Pixels * tile.across.Pixels {
					covered[(tile.down.start+i/tile.across.Pixels)*cols+tile.across.start+i%tile.across.Pixels]++
				}
			}
		}
		if want := tiledPositions(rows, cols, pairs); slices.Min(covered) != 1 || slices.Max(covered) != 1 || positions != want {
			t.Errorf("%dx%d: pixels are covered %d to %d times, by %d of %d positions", rows, cols, slices.Min(covered), slices.Max(covered), positions, want)
		}
	}
}

func TestTiledMisusePanics(t *testing.T) {
	c := convCase{cin: 2, cout: 3, kernel: 3, stride: 1, rows: 4, cols: 4, bias: true}
	dst, x, w, bias, _, _ := c.build(1, normal)
	conv := TiledConv{NewTiling(4, 4, 6), 2, 3, 0}
	packed, scratch := make([]float32, conv.PackedLen()), make([]float32, conv.ScratchLen())
	short := View{Data: dst.data[:Lanes], Chan: dst.chanStride(), Row: dst.rowStride()}
	run := func(y TiledResult, x TiledInput, packed, scratch []float32) func() {
		return func() { conv.Run([]TiledResult{y}, []TiledInput{x}, packed, scratch, Share{}) }
	}
	good := TiledResult{View: dst.view(), Channels: 3}
	for name, f := range map[string]func(){
		"short x":        run(good, TiledInput{View: x.view(), Channels: 2}, packed, scratch),
		"wide border":    run(good, TiledInput{x.view(), 2, Border{2, 2, 2, 2}}, packed, scratch),
		"short w":        run(good, x.taps(0), packed[1:], scratch),
		"short scratch":  run(good, x.taps(0), packed, scratch[1:]),
		"short dst":      run(TiledResult{View: short, Channels: 3}, x.taps(0), packed, scratch),
		"few channels":   run(TiledResult{View: dst.view(), Channels: 2}, x.taps(0), packed, scratch),
		"short bias":     run(TiledResult{View: dst.view(), Channels: 3, Bias: bias[1:]}, x.taps(0), packed, scratch),
		"short vector":   run(TiledResult{View: dst.view(), Channels: 3, Vector: short}, x.taps(0), packed, scratch),
		"short addend":   run(TiledResult{View: dst.view(), Channels: 3, Addend: short}, x.taps(0), packed, scratch),
		"narrow plane":   func() { NewTiling(2, 9, 6) },
		"few weights":    func() { conv.Pack(packed, w[1:], TiledPart{Cout: 3, Cin: 2}) },
		"part beyond":    func() { conv.Pack(packed, w, TiledPart{Row: 1, Cout: 3, Cin: 2}) },
		"part unaligned": func() { conv.Pack(packed, w, TiledPart{Column: 1, Cout: 3, Cin: 1}) },
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Fatal("no panic")
				}
			}()
			f()
		})
	}
}
