package pooled

import (
	"errors"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
)

func TestSteeringAndEncodingEachChooseTheirArithmetic(t *testing.T) {
	encoder, shape := vit.Random(1), device.Shape{C: 3, H: 24, W: 32}
	image := statisticstest.Images(shape, 1)[0]
	steered := func(inInt8 bool) []float32 {
		s, g := NewSettings(encoder, shape), statistics.NewGraph(shape, encoder)
		s.Int8, g.Steers = inInt8, true
		k, values := New(s), make([]float32, s.Dim())
		g.Output("features", k.Record(g))
		p, err := g.Compile(cpu.New())
		if err == nil {
			err = p.WithStream(func(s device.Stream) error {
				return errors.Join(s.SetInput(statistics.ImageName, 0, image), k.Augment(s, 0, statistics.Example{Random: statisticstest.Random(0)}), s.Run(), s.Output("features", 0, values))
			})
		}
		if err != nil {
			t.Fatal(err)
		}
		return values
	}
	want, fast := steered(false), NewSettings(encoder, shape)
	if fast.Int8 = true; !slices.Equal(statisticstest.Extract(t, New(fast), shape, encoder, image)[0], want) {
		t.Error("the statistics of a private image are not those of float32")
	}
	got := steered(true)
	encoder.Int8 = true
	if !slices.Equal(statisticstest.Extract(t, New(NewSettings(encoder, shape)), shape, encoder, image)[0], got) {
		t.Error("an encoder in 8 bits does not give a private image the statistics that steering sees")
	}
	if !slices.Equal(steered(false), want) {
		t.Error("an encoder in 8 bits changes steering in float32")
	}
	if linalg.AddScaled(got, -1, want); !(linalg.Norm(got) > 0 && linalg.Norm(got) < 0.1*linalg.Norm(want)) {
		t.Errorf("steering is off by %v of float32's features", linalg.Norm(got)/linalg.Norm(want))
	}
}
