package tokens

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

var image = device.Shape{C: 1, H: 24, W: 32}

func checked(t *testing.T, encoder *vit.Model) (*Features, tokenmap.View) {
	e := pooled.NewSettings(encoder, image)
	k := New(NewSettings(encoder, image, e.Size), e, image)
	statisticstest.Check(t, k, image, encoder)
	return k, tokenmap.View{Layers: k.settings.Map.Layers, Grid: k.settings.Grid, Box: e.Box, Head: k.projection.Project}
}

func TestCovarianceAgainstFloat64(t *testing.T) {
	encoder, x := vit.Random(1), statisticstest.Images(image, 1)
	k, view := checked(t, encoder)
	got, channels := statisticstest.Extract(t, k, image, encoder, x...)[0][k.encoder.Dim():], k.settings.Map.Channels
	tokens := slices.Collect(slices.Chunk(statisticstest.Extract(t, view, image, encoder, x...)[0], channels))
	n, d := float64(len(tokens)), k.projection.Deviations
	for i := range channels {
		for j := i; j < channels; j, got = j+1, got[1:] {
			var a, b, product float64
			for _, token := range tokens {
				a, b, product = a+float64(token[i])/n, b+float64(token[j])/n, product+float64(token[i])*float64(token[j])/n
			}
			if want := (product - a*b) * channelGain * channelGain / math.Sqrt(float64((d[i]+minDeviation)*(d[j]+minDeviation))); math.Abs(float64(got[0])-want) > 1e-4 {
				t.Fatalf("channels %d and %d: %v, want %v", i, j, got[0], want)
			}
		}
	}
}

func TestTokensMoveTowardTheirOwnMap(t *testing.T) {
	encoder, x := vit.Random(1), statisticstest.Images(image, 1)
	k, view := checked(t, encoder)
	s, target := k.settings, make([]float32, k.settings.Map.Len())
	statisticstest.Random(1).Normals(target[s.Map.Channels:])
	wanted := dct.Interpolate(target, s.Map.Grid, k.encoder.Box(statisticstest.Random(0)), s.Grid)
	for _, sign := range []float32{1, -1} {
		c := sampler.Cohort{Images: x, Targets: map[string][][]float32{tokenmap.Name: [][]float32{linalg.Scaled(sign, target)}}, Random: statisticstest.Random(0)}
		gradient := statisticstest.Gradient(t, cpu.New(), k, image, encoder, c, make([]float32, k.Dim()))
		tokens := statisticstest.Extract(t, view, image, encoder, x[0], statisticstest.Moved(x[0], gradient, 1))
		moved := linalg.Combine(slices.Concat(tokens...), []float32{-1, 1})
		if cosine := sign * linalg.Inner(moved, wanted) / (linalg.Norm(moved) * linalg.Norm(wanted)); !(cosine > 0.25) {
			t.Errorf("the tokens move at a cosine of %v to their map", cosine)
		}
	}
}
