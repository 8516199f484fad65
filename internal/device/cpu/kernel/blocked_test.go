package kernel

import (
	"math"
	"runtime"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// largeLevels is fastLevels for a test of large layers.
func largeLevels(t *testing.T) []string {
	if runtime.GOARCH != "amd64" {
		testtier.Need(t, "takes long where the processor is emulated")
	}
	return fastLevels(t)
}

// TestBlockedConv compares with a TiledConv, on several groups of tiles and several blocks of channels both ways.
func TestBlockedConv(t *testing.T) {
	levels := largeLevels(t)
	for _, c := range []convCase{
		{cin: 180, cout: 5, kernel: 3, stride: 1, rows: 19, cols: 31, bias: true},
		{cin: 131, cout: 50, kernel: 3, stride: 1, rows: 4, cols: 7, accumulate: true},
	} {
		for _, backward := range []bool{false, true} {
			want, x, w, bias, _, _ := c.build(1, normal)
			start, conv := want.clone(), NewBlockedConv(c.cin, c.cout, c.rows, c.cols)
			c.tiled(t, want, x, w, bias, backward)
			inputs, layers := []TiledInput{x.taps(15)}, []TiledLayer{{TiledPart{Cout: c.cout, Cin: c.cin, Backward: backward}, slices.Clip(w)}}
			run := func(threads int) buffer {
				dst := start.clone()
				y := TiledResult{View: dst.view(), Channels: c.cout, Bias: bias, Addend: choose(c.accumulate, dst.view(), View{})}
				for i := range threads {
					scratch, check := fenced(conv.ScratchLen())
					conv.Run([]TiledResult{y}, inputs, layers, scratch, Share{i, threads})
					check(t)
				}
				dst.haloIntact(t)
				return dst
			}
			got := run(1)
			var noise, signal float64
			got.each(func(o, row, col, lane int, v *float32) {
				exact := float64(*want.at(o, row, col, lane))
				noise, signal = noise+(float64(*v)-exact)*(float64(*v)-exact), signal+exact*exact
			})
			if rms := math.Sqrt(noise / signal); !(rms < 1e-5) {
				t.Errorf("%v, backward %v: off by %.1e of the root mean square", c, backward, rms)
			}
			for _, level := range levels {
				use(t, level)
				sameBits(t, level+" in 3 shares", got.data, run(3).data)
			}
		}
	}
}
