package vit_test

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
)

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		check(t, err)
		return v
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pass computes features, and the gradient of their mean squared distance from a target.
type pass struct {
	device.Stream
	list             *device.OpList
	memory           device.Memory
	pixels, features int
}

// withInt8 marks a device for which newPass asks for products in 8 bits.
type withInt8 struct{ device.Device }

func (d withInt8) Kind() string { return d.Device.Kind() + "+int8" }

func newPass(t testing.TB, dev device.Device, m *vit.Model, shape device.Shape, layers []int) pass {
	t.Helper()
	b := device.NewBuilder()
	net, image := m.On(b), b.Input("image", shape)
	_, net.Int8 = dev.(withInt8)
	features := must(net.Features(image, layers))(t)
	b.Output("features", features)
	loss := b.MSE(features, b.Input("target", b.Shape(features)), b.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
	list := must(b.InputGradient("gradient", loss, image))(t)
	e := must(dev.Compile(list))(t)
	check(t, net.SetParams(e))
	return pass{must(e.NewStream())(t), list, e.Memory(), shape.Len(), b.Shape(features).Len()}
}

func (p pass) set(t testing.TB, lane int, image, target []float32) {
	t.Helper()
	check(t, p.SetInput("image", lane, image))
	check(t, p.SetInput("target", lane, target))
	check(t, p.SetInput("weight", lane, []float32{1}))
}

func (p pass) results(t testing.TB, lane int) (features, gradient []float32) {
	t.Helper()
	features, gradient = make([]float32, p.features), make([]float32, p.pixels)
	check(t, p.Output("features", lane, features))
	check(t, p.Output("gradient", lane, gradient))
	return features, gradient
}

// relativeError is the norm of the difference over that of want.
func relativeError(got, want []float32) float64 {
	var off, size float64
	for i, w := range want {
		off, size = math.Hypot(off, float64(got[i]-w)), math.Hypot(size, float64(w))
	}
	return off / size
}

// tolerance is the relative error that features and gradients may have.
type tolerance struct{ features, gradient float64 }

var (
	inFloat32 = tolerance{2e-5, 2e-4}
	inInt16   = tolerance{2e-3, 2e-2}
	inInt8    = tolerance{0.1, 0.5}
)

// compareWithGolden compares with the file that tools/golden_vit.py has left in a model's folder.
func compareWithGolden(t *testing.T, dev device.Device, folder string, within tolerance) {
	t.Helper()
	m := must(vit.Load(folder))(t)
	all, metadata, err := safetensors.Read(filepath.Join(folder, "golden.safetensors"))
	check(t, err)
	var layers []int
	check(t, json.Unmarshal([]byte(metadata["layers"]), &layers))
	golden := map[string]safetensors.Tensor{}
	for _, tensor := range all {
		golden[tensor.Name] = tensor
	}
	for i := range 3 {
		of := func(name string) safetensors.Tensor { return golden[fmt.Sprint(name, " ", i)] }
		shape := device.Shape{C: of("image").Dims[0], H: of("image").Dims[1], W: of("image").Dims[2]}
		p := newPass(t, dev, m, shape, layers)
		p.set(t, dev.Lanes()-1, of("image").Data, of("target").Data)
		check(t, p.Run())
		features, gradient := p.results(t, dev.Lanes()-1)
		off := tolerance{relativeError(features, of("features").Data), relativeError(gradient, of("gradient").Data)}
		t.Logf("%s, %s, %v: relative errors %.2g", dev.Kind(), filepath.Base(folder), shape, off)
		if !(off.features <= within.features && off.gradient <= within.gradient) {
			t.Errorf("the tolerance is %g", within)
		}
	}
}

const int16Kind = "cpu-i16-1"

func compareOnProcessor(t *testing.T, folder string) {
	compareWithGolden(t, cpu.New(), folder, inFloat32)
	compareWithGolden(t, withInt8{cpu.New()}, folder, inInt8)
	if slices.Contains(cpu.Kinds(), int16Kind) {
		compareWithGolden(t, must(cpu.OfKind(int16Kind))(t), folder, inInt16)
	}
}

func TestEqualsTransformers(t *testing.T) {
	compareOnProcessor(t, filepath.Join("testdata", "plain"))
	compareOnProcessor(t, filepath.Join("testdata", "giant"))
}

// published downloads facebook/dinov2-small, and has transformers compute with it.
func published(t *testing.T) string {
	python, folder := os.Getenv("DPLODA_PYTHON"), t.TempDir()
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with transformers and torch, and a way to the hub, to run this test")
	}
	script := filepath.Join("..", "..", "..", "tools", "golden_vit.py")
	if output, err := exec.Command(python, script, "--published", "facebook/dinov2-small", folder).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	if m := must(vit.Load(folder))(t); m.Hash != vit.DefaultHash || !strings.HasSuffix(vit.Default, "#sha256="+m.Hash[:16]) {
		t.Errorf("%s is not pinned to the hash %s", vit.Default, m.Hash)
	}
	return folder
}

func TestPublishedModels(t *testing.T) { compareOnProcessor(t, published(t)) }

func wave(n int, frequency float64) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(math.Sin(frequency * float64(i)))
	}
	return v
}

// TestSameBits: an image has the same features and gradient in any lane, beside NaN, on any number of
// threads and with any instruction set.
func TestSameBits(t *testing.T) {
	m, shape := must(vit.Load(vittest.Write(t, 1)))(t), device.Shape{C: 3, H: 28, W: 70}
	defer func(level string) { check(t, kernel.Use(level)) }(kernel.Level())
	devices := []device.Device{withInt8{cpu.New()}}
	for _, kind := range cpu.Kinds() {
		devices = append(devices, must(cpu.OfKind(kind))(t))
	}
	for _, dev := range devices {
		var first []float32
		kind := dev.Kind()
		for i, level := range slices.Backward(kernel.Levels()) {
			if !strings.HasPrefix(kind, cpu.New().Kind()) && kind != int16Kind && level != kernel.Levels()[len(kernel.Levels())-1] {
				continue
			}
			check(t, kernel.Use(level))
			for threads, lane := range map[int]int{1: i, 3: 15 - i} {
				p := newPass(t, dev, m, shape, []int{0, 2})
				p.Stream.(device.Splitter).Split(func() int { return threads })
				for other := range dev.Lanes() {
					p.set(t, other, wave(p.pixels, []float64{math.NaN(), 0.1}[(other+threads/2)%2]), wave(p.features, 1))
				}
				p.set(t, lane, wave(p.pixels, 0.3), wave(p.features, 2))
				check(t, p.Run())
				got := slices.Concat(p.results(t, lane))
				if first == nil {
					first = got
				}
				if !slices.Equal(got, first) {
					t.Errorf("%s has other bits with %s in lane %d on %d threads", kind, level, lane, threads)
				}
			}
		}
		check(t, kernel.Use(kernel.Levels()[len(kernel.Levels())-1]))
	}
}

func TestLaterLayersAreNotComputed(t *testing.T) {
	m, shape := must(vit.Load(vittest.Write(t, 1)))(t), device.Shape{C: 3, H: 28, W: 28}
	flops := func(layers ...int) int64 { return newPass(t, cpu.New(), m, shape, layers).list.FLOPs() }
	if block := flops(1) - flops(0); block <= 0 || flops(1, 3) != flops(0)+3*block {
		t.Errorf("0, 1 and 3 layers take %d, %d and %d operations", flops(0), flops(1), flops(1, 3))
	}
}

// TestTwoImagesInOneList: they share the weights, and each has the features that it has alone.
func TestTwoImagesInOneList(t *testing.T) {
	m, b, layers := must(vit.Load(vittest.Write(t, 1)))(t), device.NewBuilder(), []int{1, 2}
	net, shapes := m.On(b), map[string]device.Shape{"small": {C: 1, H: 14, W: 28}, "large": {C: 3, H: 42, W: 28}}
	for name, shape := range shapes {
		b.Output(name, must(net.Features(b.Input(name, shape), layers))(t))
	}
	e := must(cpu.New().Compile(must(b.Forward())(t)))(t)
	check(t, net.SetParams(e))
	s := must(e.NewStream())(t)
	for name, shape := range shapes {
		alone := newPass(t, cpu.New(), m, shape, layers)
		alone.set(t, 0, wave(shape.Len(), 0.3), make([]float32, alone.features))
		check(t, alone.Run())
		want, _ := alone.results(t, 0)
		got := make([]float32, len(want))
		check(t, s.SetInput(name, 0, wave(shape.Len(), 0.3)))
		check(t, s.Run())
		check(t, s.Output(name, 0, got))
		if !slices.Equal(got, want) {
			t.Errorf("the %s image has other features", name)
		}
	}
}
