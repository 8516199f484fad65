//go:build cuda && linux

package cuda

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// TestNormsOfImages: the conformance suite's images are small. These take several
// blocks of a kernel, or are too large for a multiprocessor's shared memory.
func TestNormsOfImages(t *testing.T) {
	t.Run("H100", func(t *testing.T) { normsOfImages(t, emulated(t, Options{Precision: Float32, Lanes: 2})) })
	t.Run("T4", func(t *testing.T) { normsOfImages(t, t4(t, 2)) })
}

func normsOfImages(t *testing.T, gpu device.Device) {
	for _, c := range []struct {
		image  device.Shape
		groups int
	}{
		{device.Shape{C: 64, H: 32, W: 32}, 16},
		{device.Shape{C: 48, H: 20, W: 20}, 4}, // groups of a chunk and a half
		{device.Shape{C: 264, H: 3, W: 2}, 1},  // a thread for 33 chunks
		{device.Shape{C: 24, H: 64, W: 48}, 2},
		{device.Shape{C: 3, H: 48, W: 64}, 3},
	} {
		t.Run(fmt.Sprint(c.image, c.groups), func(t *testing.T) {
			b := device.NewBuilder()
			x := b.Linear(b.Input("x", device.Shape{C: 1, H: c.image.H, W: c.image.W}), b.Param("w", true, c.image.C, 1), b.Param("shift", true, c.image.C))
			y := b.GroupNorm(x, b.Param("gamma", true, c.image.C), b.Param("beta", true, c.image.C), c.groups, 1e-5, true)
			b.Output("y", y)
			l, err := b.Gradient(b.MSE(y, b.Input("target", c.image), b.Input("weight", device.Shape{C: 1, H: 1, W: 1})), device.PerExample)
			if err != nil {
				t.Fatal(err)
			}
			y1, g1 := results(t, gpu, l, c.image)
			y2, g2 := results(t, cpu.New(), l, c.image)
			near(t, "result", y1, y2)
			near(t, "gradient", g1, g2)
		})
	}
}

// results runs a list on random data and returns the output y and the gradient of the
// second example.
func results(t *testing.T, d device.Device, l *device.OpList, image device.Shape) (y, gradient []float32) {
	t.Helper()
	e, err := d.Compile(l)
	if err != nil {
		t.Fatal(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(n int, mean float32) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = mean + float32(random.NormFloat64())
		}
		return v
	}
	for _, p := range l.Params() {
		if err := e.SetParam(p.Name, draw(p.Len(), 1)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := e.NewStream()
	if err != nil {
		t.Fatal(err)
	}
	for _, in := range l.Inputs {
		if err := s.SetInput(in.Name, 1, draw(l.Shapes[in.Value].Len(), 1)); err != nil {
			t.Fatal(err)
		}
	}
	y, gradient = make([]float32, image.Len()), make([]float32, l.Trainable())
	if err := errors.Join(s.Run(), s.Output("y", 1, y), s.Gradient(1, gradient)); err != nil {
		t.Fatal(err)
	}
	return y, gradient
}

func near(t *testing.T, what string, got, want []float32) {
	t.Helper()
	largest := 0.0
	for _, w := range want {
		largest = max(largest, math.Abs(float64(w)))
	}
	for i, w := range want {
		if d := math.Abs(float64(got[i] - w)); !(d <= 1e-5*largest) {
			t.Fatalf("%s: element %d is %g, the CPU gives %g (largest %g)", what, i, got[i], w, largest)
		}
	}
}
