package cpu

import (
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// splitNet has every op that is split, and some like them that are not.
func splitNet(w *wide) device.Value {
	x, time := w.inputs(device.Shape{C: 2, H: 31, W: 29})
	x = w.block(w.Concat(w.block(x, time), x), time)
	return w.loss(w.Add(w.conv(x, 3, device.Conv{Stride: 2, Top: 1, Left: 1, Bottom: 1, Right: 1}), w.conv(x, 1, device.Conv{Stride: 2})))
}

func TestSplitOpsKeepTheirBits(t *testing.T) {
	if kernel.Level() == "portable" {
		t.Skip("takes minutes on portable kernels")
	}
	for _, c := range []struct {
		mode device.GradMode
		all  bool
	}{{device.PerExample, false}, {device.PerExample, true}, {device.Summed, true}} {
		l := listOf(t, c.mode, func(n conformance.Net) device.Value { return splitNet(&wide{Net: n, rank: 3, all: c.all}) })
		for _, kind := range Kinds() {
			dev, err := OfKind(kind)
			if err != nil {
				t.Fatal(err)
			}
			s := readyStreamOn(t, dev, l)
			y := s.executable.outputs["y"]
			bits := func(threads int) [2]uint64 {
				s.Split(func() int { return threads })
				s.Poison()
				s.ZeroGradient()
				if err := s.Run(); err != nil {
					t.Fatal(err)
				}
				if n := s.team.size.Load(); n != 0 {
					t.Errorf("%d helpers outlive the run", n)
				}
				out := make([]float32, y.Len())
				y.store(s, 5, out)
				return [2]uint64{bitsHash(out), bitsHash(s.gradient)}
			}
			want := bits(1)
			for _, threads := range []int{2, 7} {
				if got := bits(threads); got != want {
					t.Errorf("%s, %+v: %d threads give the bits %x, one %x", kind, c, threads, got, want)
				}
			}
			if len(s.executable.spare.free) == 0 {
				t.Errorf("%s, %+v: no op was split", kind, c)
			}
		}
	}
}
