//go:build cuda && linux

package cuda

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// TestConvolutionsOfImages: in the conformance suite every block has one tile. On a GPU with one multiprocessor a block
// has many, which must change no bit. The layers are as wide as the published networks'.
func TestConvolutionsOfImages(t *testing.T) {
	for _, c := range []struct {
		in        device.Shape
		out, side int
		conv      device.Conv
	}{
		{device.Shape{C: 128, H: 16, W: 18}, 256, 3, device.Pad(1)},
		{device.Shape{C: 384, H: 12, W: 16}, 128, 1, device.Pad(0)},
		{device.Shape{C: 24, H: 32, W: 32}, 24, 3, device.Pad(1)},
		{device.Shape{C: 48, H: 28, W: 28}, 48, 3, device.Conv{Stride: 2, Top: 1, Left: 1, Bottom: 1, Right: 1}},
		{device.Shape{C: 8, H: 3, W: 256}, 8, 3, device.Pad(1)},
	} {
		t.Run(fmt.Sprint(c.in, c.out, c.side), func(t *testing.T) {
			const rank = 8
			b := device.NewBuilder()
			x := b.Linear(b.Input("x", device.Shape{C: 2, H: c.in.H, W: c.in.W}), b.Param("mix", true, c.in.C, 2), device.NoParam)
			y := b.Conv2D(x, b.Param("w", false, c.out, c.in.C, c.side, c.side), b.Param("bias", false, c.out), c.conv)
			h := b.SiLU(b.Conv2D(x, b.Param("down", true, rank, c.in.C, c.side, c.side), device.NoParam, c.conv))
			y = b.Scale(b.Add(y, b.Conv2D(h, b.Param("up", true, c.out, rank, 1, 1), device.NoParam, device.Pad(0))), 1)
			b.Output("y", y)
			out := b.Shape(y)
			l := made(b.Gradient(b.MSE(y, b.Input("target", out), b.Input("weight", device.Shape{C: 1, H: 1, W: 1})), device.PerExample))

			many := emulated(t, Options{Precision: BFloat16, Lanes: 2}).(*gpu)
			one := *many
			one.about.Multiprocessors = 1
			gotY, gotGradient := results(t, &one, l, out)
			if y, gradient := results(t, many, l, out); !slices.Equal(y, gotY) || !slices.Equal(gradient, gotGradient) {
				t.Error("the number of multiprocessors changes bits")
			}
			wantY, wantGradient := results(t, cpu.New(), l, out)
			nearInBFloat16(t, "y", gotY, wantY)
			for _, p := range l.Params() {
				if p.Trainable {
					nearInBFloat16(t, p.Name, gotGradient[p.Offset:][:p.Len()], wantGradient[p.Offset:][:p.Len()])
				}
			}
		})
	}
}

// nearInBFloat16 allows a few roundings of 2⁻⁸, relative to the norm.
func nearInBFloat16(t *testing.T, what string, got, want []float32) {
	t.Helper()
	if e := relativeError(got, want); !(e < 0.02) {
		t.Errorf("%s differs from the processor's by %.2g of its norm", what, e)
	}
}
