package tokenmap

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
)

func TestACropOfAMapHasTheTokensAtItsPlaces(t *testing.T) {
	encoder, image := vit.Random(1), device.Shape{C: 3, H: 21, W: 32}
	s := ShapeOf(encoder, image)
	p, x := NewProjection(s, encoder.Width, s.Grid), statisticstest.Images(image, 1)
	if err := p.Fit(encoder, image, s.Grid, WholeBox); err != nil || s.Grid != [2]int{4, 6} {
		t.Fatal(s, err)
	}
	view := View{s.Layers, s.Grid, WholeBox, p.Project}
	tokens := statisticstest.Extract(t, view, image, encoder, x...)[0]
	view.Head = func(g *statistics.Graph, net *vit.Network) device.Value { return s.Transform(g, p.Project(g, net)) }
	got := dct.Interpolate(statisticstest.Extract(t, view, image, encoder, x...)[0], s.Grid, []float32{0.25, 0.5, 0.5, 0.5}, [2]int{2, 3})
	want := slices.Concat(tokens[9*s.Channels:12*s.Channels], tokens[15*s.Channels:18*s.Channels])
	if linalg.AddScaled(got, -1, want); !(linalg.Norm(got) < 1e-5*linalg.Norm(want)) {
		t.Errorf("tokens of norm %v are off by %v", linalg.Norm(want), linalg.Norm(got))
	}
}

// Stored runs fitted the whole image's view as any other, with a pass of the encoder of its own.
func TestTheWholeProjectionIsThatOfTheWholeBox(t *testing.T) {
	encoder, image := vit.Random(1), device.Shape{C: 1, H: 16, W: 21}
	for _, encoder.Int8 = range []bool{false, true} {
		s := ShapeOf(encoder, image)
		want := NewProjection(s, encoder.Width, s.Grid)
		got, err := WholeProjection(s, encoder, image)
		if err = errors.Join(err, want.Fit(encoder, image, s.Grid, WholeBox)); err != nil || !reflect.DeepEqual(got, want) || slices.Max(got.Offsets) == 0 {
			t.Errorf("in 8 bits %v, they differ or have no offsets: %v", encoder.Int8, err)
		}
	}
}
