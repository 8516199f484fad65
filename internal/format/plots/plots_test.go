package plots

import (
	"bytes"
	"encoding/xml"
	"image"
	"image/color"
	"image/png"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func labels(t *testing.T, p Plot) []string {
	t.Helper()
	var svg struct {
		Text   []string `xml:"g>text"`
		Turned []string `xml:"g>g>text"`
	}
	file, err := p.SVG()
	if err == nil {
		err = xml.Unmarshal(file, &svg)
	}
	if err != nil {
		t.Fatal(err)
	}
	return append(svg.Text, svg.Turned...)
}

// extent returns the box around a series' pixels above the legend.
func extent(t *testing.T, p Plot, series int) (box image.Rectangle) {
	t.Helper()
	file, err := p.PNG()
	if err != nil {
		t.Fatal(err)
	}
	m, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	for y := range m.Bounds().Dx() * plotHeight / width {
		for x := range m.Bounds().Dx() {
			if color.RGBAModel.Convert(m.At(x, y)) == colours[series] {
				box = box.Union(image.Rect(x, y, x+1, y+1))
			}
		}
	}
	return box
}

func TestMeasurementsLieOverALogarithmicAxis(t *testing.T) {
	const name = "<b> & ε"
	p := Plot{Title: "title", XLabel: "images", YLabel: "accuracy, %", Series: []Series{
		{Name: "absent"},
		{Name: name, Points: []Point{{10, 45, 40, 50}, {1000, 70, 65, 80}, {1001, 70, 70, 70}}},
		{Name: "middle", Points: []Point{{100, 60, 60, 60}}},
	}}
	got := labels(t, p)
	for label, want := range map[string]bool{"title": true, "images": true, "accuracy, %": true, "10": true, "100": true, "1000": true, name: true, "1001": false, "absent": false} {
		if slices.Contains(got, label) != want {
			t.Errorf("%q among the labels %q: want %v", label, got, want)
		}
	}
	outer, inner := extent(t, p, 1), extent(t, p, 2)
	if off := outer.Min.Add(outer.Max).Sub(inner.Min.Add(inner.Max)); inner.Empty() || !off.In(image.Rect(-6, -6, 6, 6)) {
		t.Errorf("the point (100, 60) at %v is not in the middle of %v", inner, outer)
	}
}

// A released loss may fall below zero by its noise, and an ε may be infinite.
func TestCurvesShowWhatIsFinite(t *testing.T) {
	p := Plot{Curves: true, Series: []Series{
		{}, {Points: []Point{{X: 0, Y: 0}, {X: 100, Y: 2}}}, {Points: []Point{{X: 0, Y: 0}, {X: 50, Y: math.NaN()}, {X: 100, Y: -2}}},
		{Points: []Point{{X: 0, Y: math.Inf(1)}}},
	}}
	up, down := extent(t, p, 1), extent(t, p, 2)
	if up.Dy() < 150 || down.Dy() < 150 || down.Max.Y < up.Max.Y+150 || !extent(t, p, 3).Empty() {
		t.Errorf("the rising curve is at %v, and the falling one at %v", up, down)
	}
	for _, curves := range []bool{false, true} {
		extent(t, Plot{Curves: curves}, 0)
		extent(t, Plot{Curves: curves, Series: []Series{{Points: []Point{{X: 1}}}}}, 0)
	}
}

func TestUpdateReplacesOnlyAPlot(t *testing.T) {
	path, p := filepath.Join(t.TempDir(), "cost.png"), Plot{Curves: true}
	for range 2 {
		if err := p.Update(path); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(path, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := p.Update(path); err == nil {
		t.Error("another file was replaced")
	}
}
