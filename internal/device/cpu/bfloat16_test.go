package cpu

import (
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// bfloat16Devices are the emulation, the twin of AMX, and what the processor has.
func bfloat16Devices() (devices []processor) {
	for _, m := range append([]kernel.Multiplier{kernel.Emulation(), {Tiles: true}}, kernel.Multipliers()...) {
		devices = append(devices, deviceOf(m))
	}
	return devices
}

func deviceOf(m kernel.Multiplier) processor { return processor{bfloat16Kind(m)} }

// wideNet is just wide enough for bfloat16 in each op that can have it, which few cases of the
// suite are. Its rows are odd, then even.
func wideNet(n conformance.Net) device.Value {
	conv := func(name string, x device.Value, out, k int, c device.Conv) device.Value {
		return n.Conv2D(x, n.Param(name, true, out, n.Shape(x).C, k, k), n.Param(name+".bias", true, out), c)
	}
	x := conv("in", n.Input("image", device.Shape{C: 2, H: 5, W: 6}), 16, 1, device.Pad(0))
	x = n.Add(x, conv("3x3", n.SiLU(x), 16, 3, device.Pad(1)))
	q := n.Scale(conv("1x1", x, 16, 1, device.Pad(0)), 0.1)
	x = n.Add(x, n.Attention(q, x, x, 1))
	y := conv("down", x, 8, 3, device.Conv{Stride: 2, Bottom: 1, Right: 1})
	n.Output("y", y)
	return n.MSE(y, n.Input("target", n.Shape(y)), n.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
}

func wideList(t *testing.T) *device.OpList {
	t.Helper()
	b := device.NewBuilder()
	l, err := b.Gradient(wideNet(b), device.PerExample)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestBF16Conformance(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("only the slow twins run here; the golden bits are those that have passed")
	}
	full := testtier.Full(t)
	for _, dev := range bfloat16Devices() {
		t.Run(dev.Kind(), func(t *testing.T) {
			conformance.Check(t, dev, conformance.Case{Name: "wide", Build: wideNet}, conformance.BFloat16Products)
			if full {
				conformance.RunWithin(t, dev, conformance.BFloat16Products)
			}
		})
	}
}

// TestBF16GoldenBits: a kind's name stands for its bits, whatever computes them. Those of a
// kind with a fingerprint are not known, but are not float32's.
func TestBF16GoldenBits(t *testing.T) {
	golden := map[string]uint64{
		"cpu-bf16-2": 0x95d8ee8e871144b9, "cpu-bf16-amx-2": 0x2a3d32ea211aac6c,
	}
	l := wideList(t)
	bits := func(dev device.Device) uint64 {
		s := readyStreamOn(t, dev, l)
		if n := allocationsOfARun(t, s); n != 0 {
			t.Errorf("a run on %s allocates %v times", dev.Kind(), n)
		}
		return bitsHash(s.gradient)
	}
	exact := bits(New())
	for _, dev := range append(bfloat16Devices(), deviceOf(kernel.Multiplier{})) {
		if got, want := bits(dev), golden[dev.Kind()]; got == exact || dev.bf16.Fingerprint == "" && got != want {
			t.Errorf("%s by %+v gives bits %#x, want %#x", dev.Kind(), *dev.bf16, got, want)
		}
	}
}

// TestBF16Choices holds which ops are in bfloat16, at the sizes of a real network. It is part of
// a kind's bits: what changes it needs a new kind.
func TestBF16Choices(t *testing.T) {
	net := &benchNet{Builder: device.NewBuilder(), width: 32, rank: 8}
	_, loss := net.build()
	l, err := net.Gradient(loss, device.PerExample)
	if err != nil {
		t.Fatal(err)
	}
	choices := map[bool]map[string]int{ // by whether there are tiles
		false: {"Attention": 4, "AttentionBackward": 4, "Convolution": 47, "ConvolutionData": 28, "ConvolutionWeights": 20},
		true:  {"Convolution": 83, "ConvolutionData": 63},
	}
	for _, dev := range []processor{deviceOf(kernel.Multiplier{}), deviceOf(kernel.Multiplier{Tiles: true})} {
		m, want := *dev.bf16, choices[dev.bf16.Tiles]
		compiled, err := dev.Compile(l)
		if err != nil {
			t.Fatal(err)
		}
		e, got, inPairs := compiled.(*executable), map[string]int{}, int64(0)
		for i, op := range l.Ops {
			if name, flops := e.Algorithm(i); strings.Contains(name, "bfloat16") {
				got[reflect.TypeOf(op).Elem().Name()]++
				inPairs += flops
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%s takes %v, want %v", dev.Kind(), got, want)
		}
		// Odd rows of products stay in float32.
		if most := inPairs - inPairs/int64(m.Speedup()); e.Spared() > most || e.Spared() < most*8/10 {
			t.Errorf("%+v is said to spare %d of %d operations", m, e.Spared(), inPairs)
		}
	}
}

func TestBF16Kinds(t *testing.T) {
	t.Setenv(emulationVariable, "")
	kinds := func() []string { return slices.DeleteFunc(Kinds(), func(k string) bool { return k == int16Kind.kind }) }
	own := kinds()
	if own[0] != New().Kind() || len(own) != 1+len(kernel.Multipliers()) {
		t.Errorf("the kinds are %v, the multipliers %+v", own, kernel.Multipliers())
	}
	t.Setenv(emulationVariable, "emulated")
	if got, want := kinds(), ([]string{own[0], "cpu-bf16-2"}); !slices.Equal(got, want) {
		t.Errorf("with the emulation the kinds are %v, want %v", got, want)
	}
	if dev, err := OfKind("cpu-bf16-2"); err != nil || *dev.(processor).bf16 != kernel.Emulation() {
		t.Errorf("got %+v, %v for the emulation", dev, err)
	}
	if got := deviceOf(kernel.Multiplier{Tiles: true, Fingerprint: "0a1b2c3d"}).kind; got != "cpu-bf16-amx-0a1b2c3d-2" {
		t.Errorf("tiles that round otherwise are %s", got)
	}
}

func TestEnvironment(t *testing.T) {
	t.Setenv(emulationVariable, "yes")
	want := fmt.Sprintf("%s is \"yes\": set it to emulated, or leave it out", emulationVariable)
	if _, err := New().Compile(nil); err == nil || err.Error() != want {
		t.Error(err)
	}
}
