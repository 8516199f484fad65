package cpu

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// TestAttentionByExampleHasTheBitsOfLanes: the conformance suite holds products of lanes to the
// reference, and a halo around the queries leaves only those.
func TestAttentionByExampleHasTheBitsOfLanes(t *testing.T) {
	for _, c := range []struct {
		shape   device.Shape
		heads   int
		trained string
	}{
		{device.Shape{C: 48, H: 8, W: 8}, 1, "qkv"},
		{device.Shape{C: 32, H: 12, W: 11}, 2, "qkv"}, // the last pixels are no whole group
		{device.Shape{C: 64, H: 13, W: 11}, 4, "qkv"}, // the list would compute the probabilities again
		{device.Shape{C: 48, H: 15, W: 14}, 3, "qkv"}, // and so does the device
		{device.Shape{C: 16, H: 3, W: 43}, 1, "k"},
		{device.Shape{C: 16, H: 8, W: 10}, 1, "qv"},
		{device.Shape{C: 16, H: 12, W: 11}, 1, ""},
	} {
		run := func(halo bool) (outputs, gradient uint64) {
			b := device.NewBuilder()
			x := b.Input("x", device.Shape{C: 3, H: c.shape.H, W: c.shape.W})
			source := func(name string) device.Value {
				return b.Linear(x, b.Param(name, strings.Contains(c.trained, name), c.shape.C, 3), device.NoParam)
			}
			q := source("q")
			y := b.Attention(q, source("k"), source("v"), c.heads)
			b.Output("y", y)
			if halo {
				b.Output("beside", b.Conv2D(q, b.Param("w", false, 1, c.shape.C, 3, 3), device.NoParam, device.Pad(1)))
			}
			loss := b.MSE(y, b.Input("target", c.shape), b.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
			l, err := b.Forward()
			if c.trained != "" {
				l, err = b.Gradient(loss, device.PerExample)
			}
			if err != nil {
				t.Fatal(err)
			}
			if compiled, _ := newCompiler(l, rewrite(l, float32Kind), float32Kind); (len(compiled.byExample) == 0) != halo {
				t.Fatalf("%v: with halo %t, %d ops are computed by example", c, halo, len(compiled.byExample))
			}
			s := readyStream(t, l)
			s.Poison()
			if err := s.Run(); err != nil {
				t.Fatal(err)
			}
			all := make([]float32, lanes*c.shape.Len())
			for lane := range lanes {
				if err := s.Output("y", lane, all[lane*c.shape.Len():][:c.shape.Len()]); err != nil {
					t.Fatal(err)
				}
			}
			return bitsHash(all), bitsHash(s.gradient)
		}
		if want, got := fmt.Sprint(run(true)), fmt.Sprint(run(false)); got != want {
			t.Errorf("%v: outputs and gradient have the bits %s, by lanes %s", c, got, want)
		}
	}
}
