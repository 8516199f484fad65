//go:build cuda && linux

package cuda

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
)

// TestAdaptersOnAnRTX has every convolution kernel of mma.sync.
func TestAdaptersOnAnRTX(t *testing.T) {
	t.Setenv("DPLODA_EMULATION_CAPABILITY", "89")
	d := emulated(t, Options{Precision: BFloat16, Lanes: 4})
	for _, c := range slices.Concat(conformance.Cases(), conformance.GPUCases()) {
		if strings.HasPrefix(c.Name, "adapted") || strings.HasPrefix(c.Name, "attention of width 256") {
			t.Run(c.Name, func(t *testing.T) { conformance.Check(t, d, c, conformance.BFloat16) })
		}
	}
}

// TestConvolutionsOfImages: in the conformance suite every block has one tile. On a GPU with one multiprocessor a block
// has many, which must change no bit. The layers are as wide as the published networks'.
// An RTX card (capability 8.9) multiplies by mma.sync, and has room only for narrower patches and tiles.
func TestConvolutionsOfImages(t *testing.T) {
	halved := device.Conv{Stride: 2, Top: 1, Left: 1, Bottom: 1, Right: 1}
	for _, c := range []struct {
		capability      string
		in              device.Shape
		out, side, rank int
		conv            device.Conv
	}{
		{"90", device.Shape{C: 128, H: 16, W: 18}, 256, 3, 8, device.Pad(1)},
		{"90", device.Shape{C: 384, H: 12, W: 16}, 128, 1, 8, device.Pad(0)},
		{"90", device.Shape{C: 24, H: 32, W: 32}, 24, 3, 8, device.Pad(1)},
		{"90", device.Shape{C: 48, H: 28, W: 28}, 48, 3, 8, halved},
		{"90", device.Shape{C: 64, H: 2, W: 256}, 8, 3, 8, device.Pad(1)},
		{"80", device.Shape{C: 72, H: 9, W: 16}, 128, 3, 16, device.Pad(1)},
		{"89", device.Shape{C: 72, H: 5, W: 32}, 136, 3, 32, device.Pad(1)},
		{"89", device.Shape{C: 200, H: 12, W: 16}, 128, 1, 24, device.Pad(0)},
		{"89", device.Shape{C: 24, H: 14, W: 14}, 48, 3, 8, halved},
		{"89", device.Shape{C: 40, H: 2, W: 256}, 8, 3, 8, device.Pad(1)},
	} {
		t.Run(fmt.Sprint(c.capability, c.in, c.out, c.side), func(t *testing.T) {
			t.Setenv("DPLODA_EMULATION_CAPABILITY", c.capability)
			b := device.NewBuilder()
			x := b.Linear(b.Input("x", device.Shape{C: 2, H: c.in.H, W: c.in.W}), b.Param("mix", true, c.in.C, 2), device.NoParam)
			y := b.Conv2D(x, b.Param("w", false, c.out, c.in.C, c.side, c.side), b.Param("bias", false, c.out), c.conv)
			h := b.SiLU(b.Conv2D(x, b.Param("down", true, c.rank, c.in.C, c.side, c.side), device.NoParam, c.conv))
			y = b.Scale(b.Add(y, b.Conv2D(h, b.Param("up", true, c.out, c.rank, 1, 1), device.NoParam, device.Pad(0))), 1)
			b.Output("y", y)
			out := b.Shape(y)
			l := made(b.Gradient(b.MSE(y, b.Input("target", out), b.Input("weight", device.Shape{C: 1, H: 1, W: 1})), device.PerExample))

			many := emulated(t, Options{Precision: BFloat16, Lanes: 2}).(*gpu)
			for _, op := range many.fuse(l, many.formats(l)).Ops {
				if _, alone := op.(*device.SiLU); alone {
					t.Error("the adapter is not fused")
				}
			}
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
