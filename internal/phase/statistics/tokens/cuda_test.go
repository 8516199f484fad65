//go:build cuda && linux

package tokens

import (
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

// The tolerances are those of the encoder's own gradient.
func TestTokensSteerAlikeOnCUDA(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	if err != nil {
		t.Fatal(err)
	}
	encoder := vit.Random(1)
	k, _ := checked(t, encoder)
	target, direction := make([]float32, k.settings.Map.Len()), make([]float32, k.Dim())
	statisticstest.Random(1).Normals(target)
	statisticstest.Random(2).Normals(direction)
	gradient := func(dev device.Device) []float32 {
		c := sampler.Cohort{Images: statisticstest.Images(image, 1), Targets: map[string][][]float32{tokenmap.Name: [][]float32{linalg.Scaled(0.1, target)}}, Random: statisticstest.Random(0)}
		return statisticstest.Gradient(t, dev, k, image, encoder, c, direction)
	}
	want := gradient(cpu.New())
	for precision, tolerance := range map[cuda.Precision]float32{cuda.Float32: 2e-4, cuda.BFloat16: 0.1} {
		dev, err := cuda.New(table, cuda.Options{Precision: precision, Lanes: 2})
		if err != nil {
			t.Fatal(err)
		}
		got := gradient(dev)
		if linalg.AddScaled(got, -1, want); !(linalg.Norm(got) < tolerance*linalg.Norm(want)) {
			t.Errorf("%v: the relative error is %v", precision, linalg.Norm(got)/linalg.Norm(want))
		}
	}
}
