package charts

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"image/color"
	"image/png"
	"slices"
	"strings"
	"testing"
)

// TestAPlotsFilesShowItsPoints: on axes from 40 to 80 and from 10/1.3 to 1000·1.3, the point (100, 60)
// lies in the middle.
func TestAPlotsFilesShowItsPoints(t *testing.T) {
	const name = "<b> & ε"
	p := Plot{Title: "title", XLabel: "images", YLabel: "accuracy, %", Series: []Series{
		{Name: "absent"}, {Name: name, Points: []Point{{10, 45, 42, 50}, {100, 60, 60, 60}, {1000, 70, 65, 78}}},
	}}
	centre := vec{(left + right) / 2, (top + bottom) / 2}

	var svg struct {
		Text []string `xml:"text"`
	}
	if err := xml.Unmarshal(p.SVG(), &svg); err != nil {
		t.Fatal(err)
	}
	if want := []string{"title", "images", "accuracy, %", "10", "100", "1000", "40", "50", "60", "70", "80", name}; !slices.Equal(svg.Text, want) {
		t.Errorf("the labels are %q, want %q", svg.Text, want)
	}
	if !strings.Contains(string(p.SVG()), fmt.Sprintf(" %.2f,%.2f ", centre.x, centre.y)) {
		t.Error("the SVG's line misses the middle")
	}

	file, err := p.PNG()
	if err != nil {
		t.Fatal(err)
	}
	img, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	scale := float64(img.Bounds().Dx()) / figureWidth
	if got := color.RGBAModel.Convert(img.At(int(centre.x*scale), int(centre.y*scale))); got != colours[1] {
		t.Errorf("the PNG's middle is %v, want the second colour", got)
	}
}
