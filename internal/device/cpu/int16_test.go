package cpu

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// adaptedNet has a frozen convolution that is wide enough for int16. It shares its transforms with an
// adapter's, as rows forward and as columns backward.
func adaptedNet(n conformance.Net) device.Value {
	conv := func(name string, trainable bool, x device.Value, out, k int) device.Value {
		return n.Conv2D(x, n.Param(name, trainable, out, n.Shape(x).C, k, k), device.NoParam, device.Pad(k/2))
	}
	x := conv("in", true, n.Input("image", device.Shape{C: 2, H: 7, W: 6}), 36, 1)
	y, h := conv("frozen", false, x, 16, 3), conv("a", true, x, 3, 3)
	y = n.Add(y, conv("b", true, n.SiLU(h), 16, 1))
	n.Output("y", y)
	return n.MSE(y, n.Input("target", n.Shape(y)), n.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
}

// allTrained makes every parameter trainable.
type allTrained struct{ conformance.Net }

func (n allTrained) Param(name string, _ bool, dims ...int) device.ParamID {
	return n.Net.Param(name, true, dims...)
}

func adaptedList(t *testing.T, trainAll bool) *device.OpList {
	b := device.NewBuilder()
	var n conformance.Net = b
	if trainAll {
		n = allTrained{b}
	}
	l, err := b.Gradient(adaptedNet(n), device.PerExample)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestInt16Conformance(t *testing.T) {
	conformance.Check(t, processor{int16Kind}, conformance.Case{Name: "adapted", Build: adaptedNet}, conformance.Int16)
	if testtier.Full(t) && kernel.HasInt16() {
		conformance.RunWithin(t, processor{int16Kind}, conformance.Int16)
	}
}

// TestInt16GoldenBits: the kind has its own bits on every level, and float32's where all is trained.
func TestInt16GoldenBits(t *testing.T) {
	bits := func(dev device.Device, l *device.OpList) uint64 {
		s := readyStreamOn(t, dev, l)
		if n := allocationsOfARun(t, s); n != 0 {
			t.Errorf("a run on %s allocates %v times", dev.Kind(), n)
		}
		return bitsHash(s.gradient)
	}
	if l := adaptedList(t, true); bits(processor{int16Kind}, l) != bits(New(), l) {
		t.Error("trained weights are quantized")
	}
	l := adaptedList(t, false)
	before, exact := kernel.Level(), bits(New(), l)
	for _, level := range slices.Concat(kernel.Levels(), []string{before}) {
		if err := kernel.Use(level); err != nil {
			t.Fatal(err)
		}
		if got, want := bits(processor{int16Kind}, l), uint64(0xc717da9d2dca2633); got != want || got == exact {
			t.Errorf("%s gives bits %#x, want %#x; float32 has %#x", level, got, want, exact)
		}
	}
}
