package charts

import (
	"fmt"
	"strings"
	"testing"
)

func TestAxis(t *testing.T) {
	for _, tc := range []struct {
		low, high, from, step float64
		parts                 int
	}{{0, 10, 0, 2.5, 4}, {0, 0.31, 0, 0.1, 4}, {-0.02, 0.2, -0.1, 0.1, 3}, {0, 0, 0, 0.25, 4}, {0, 1.02, 0, 0.5, 3}} {
		from, step, parts := axis(tc.low, tc.high)
		if fmt.Sprintf("%.4g %.4g %d", from, step, parts) != fmt.Sprintf("%.4g %.4g %d", tc.from, tc.step, tc.parts) {
			t.Errorf("%g to %g: from %g by %g, %d parts", tc.low, tc.high, from, step, parts)
		}
	}
}

func number(y float64) string { return fmt.Sprint(y) }

// TestCurvesLieInTheirPlot: each point is where its value is, the values' ends stand as text, and
// the same chart is the same text.
func TestCurvesLieInTheirPlot(t *testing.T) {
	c := Chart{Name: "Loss <1>", Format: number, Curve: Curve{[]float64{5, 7, 9}, []float64{0, 10, 5}}, Behind: []Curve{{[]float64{5, 9}, []float64{10, 0}}}}
	figure, err := c.HTML()
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`class="curve" points="0.0,100.0 150.0,0.0 300.0,50.0"`, `class="behind" points="0.0,0.0 300.0,100.0"`,
		"Loss &lt;1&gt; <b>5</b>", "<span>step 5</span><span>9</span>", "<span>10</span><span>7.5</span>", `aria-label="Loss &lt;1&gt; by step: 0 at step 5, 5 at step 9"`,
	} {
		if !strings.Contains(string(figure), want) {
			t.Errorf("%q is not in %s", want, figure)
		}
	}
	if again, _ := c.HTML(); again != figure {
		t.Error("the same chart is drawn in two ways")
	}
	c.Curve = Curve{[]float64{1}, []float64{1}}
	if figure, err := c.HTML(); figure != "" || err != nil {
		t.Errorf("one point has a curve: %s, %v", figure, err)
	}
}

// TestLongCurvesAreThinned, and keep their end.
func TestLongCurvesAreThinned(t *testing.T) {
	for _, n := range []int{mostPoints, mostPoints + 1, 12345} {
		var c Curve
		for i := range n {
			c.X, c.Y = append(c.X, float64(i)), append(c.Y, float64(i))
		}
		points := strings.Fields(Chart{Format: number, Curve: c}.draw().Lines[0].Points)
		if len(points) > mostPoints || len(points) < mostPoints/2 || !strings.HasPrefix(points[len(points)-1], "300.0,") {
			t.Errorf("of %d points %d are drawn, the last at %s", n, len(points), points[len(points)-1])
		}
	}
}
