package plots

import (
	"bytes"
	"math"
	"testing"
)

func TestALongCurveIsDrawnByItsOutline(t *testing.T) {
	points := make([]Point, 20_000)
	for i := range points {
		points[i] = Point{X: float64(i), Y: math.Sin(float64(i))}
	}
	points[12_345].Y = 700
	picture, err := Plot{Series: []Series{{"loss", points}}, Curves: true}.SVG()
	if err != nil {
		t.Fatal(err)
	}
	if segments := bytes.Count(picture, []byte("L")); segments < width || segments > 3*width {
		t.Errorf("%d segments are drawn for a width of %d points", segments, width)
	}
	if !bytes.Contains(picture, []byte(">600<")) {
		t.Error("the axis does not reach the one high point")
	}
}
