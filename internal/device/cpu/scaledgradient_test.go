package cpu_test

import (
	"errors"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// In x + (2x + x), every sum shares its gradient's buffer with its terms. Only the branch in brackets may be scaled.
func TestScaleGradientSparesTheSkipConnection(t *testing.T) {
	for _, factor := range []float32{0, 0.25, 1} {
		b, number := device.NewBuilder(), device.Shape{C: 1, H: 1, W: 1}
		x := b.Input("x", number)
		y := b.Add(x, b.ScaleGradient(b.Add(b.Scale(x, 2), x), factor))
		b.Output("y", y)
		list, err := b.InputGradient("dx", y, x)
		if err != nil {
			t.Fatal(err)
		}
		exe, err := cpu.New().Compile(list)
		if err != nil {
			t.Fatal(err)
		}
		s, err := exe.NewStream()
		if err != nil {
			t.Fatal(err)
		}
		var got [2]float32
		err = errors.Join(s.SetInput("x", 0, []float32{5}), s.Run(), s.Output("y", 0, got[:1]), s.Output("dx", 0, got[1:]))
		if want := [2]float32{20, 1 + 3*factor}; err != nil || got != want {
			t.Errorf("with a factor of %v, value and gradient are %v, want %v (%v)", factor, got, want, err)
		}
	}
}
