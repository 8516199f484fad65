package cpu

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// One more lane is set before each run: the earlier ones must stay, and the later ones be zero.
func TestInputsReachTheirLanesAndStay(t *testing.T) {
	for _, width := range []int{lanes - 1, lanes, lanes + 1, 3*lanes - 1} {
		shape, b := device.Shape{C: 2, H: 3, W: width}, device.NewBuilder()
		b.Output("y", b.ReLU(b.Input("x", shape)))
		list, err := b.Forward()
		if err != nil {
			t.Fatal(err)
		}
		exe, err := processor{float32Kind}.Compile(list)
		if err != nil {
			t.Fatal(err)
		}
		s, err := exe.NewStream()
		if err != nil {
			t.Fatal(err)
		}
		examples, got := slices.Collect(slices.Chunk(make([]float32, lanes*shape.Len()), shape.Len())), make([]float32, shape.Len())
		for last, example := range examples {
			for i := range example {
				example[i] = float32(1 + last + i*lanes)
			}
			if err := s.SetInput("x", last, example); err != nil {
				t.Fatal(err)
			}
			s.(*stream).Poison()
			if err := s.Run(); err != nil {
				t.Fatal(err)
			}
			for lane, want := range examples {
				if err := s.Output("y", lane, got); err != nil || !slices.Equal(got, want) {
					t.Fatalf("width %d, lane %d after %d were set: got %v (%v), want %v", width, lane, last+1, got, err, want)
				}
			}
		}
	}
}
