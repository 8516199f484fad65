// Package charts draws small curves for pages: lines that a page stretches and colours by its
// style, with their marks beside them as text.
package charts

import (
	_ "embed"
	"fmt"
	"html/template"
	"math"
	"strconv"
	"strings"
)

// Curve is a line through points of rising X. X and Y have one length.
type Curve struct{ X, Y []float64 }

// Chart is a picture of curves over the steps of a training. Its vertical axis holds zero.
type Chart struct {
	Name string
	Note string // what a reader should know; may be empty
	// Format writes a value of the curve.
	Format func(float64) string
	Curve  Curve
	// Behind are curves that are drawn paler.
	Behind []Curve
}

// The plot's size in its own units.
const plotWidth, plotHeight = 300., 100.

// mostPoints is how many a line has: more than can be told apart.
const mostPoints = 1000

//go:embed chart.html
var text string

var figure = template.Must(template.New("chart").Parse(text))

// drawn is a chart as the template needs it.
type drawn struct {
	Chart
	Latest   string
	Words    string   // what is to be seen, for those who do not see it
	Marks    []string // of the vertical axis, from the top, at equal distances
	Grid     []string // where they are in the plot
	From, To string   // of the horizontal one
	Lines    []line
}

// line is the points of an SVG polyline.
type line struct{ Class, Points string }

// HTML is the chart as a figure; "" of a curve with less than two points.
func (c Chart) HTML() (template.HTML, error) {
	if len(c.Curve.X) < 2 {
		return "", nil
	}
	var b strings.Builder
	err := figure.Execute(&b, c.draw())
	return template.HTML(b.String()), err
}

func (c Chart) draw() drawn {
	n := len(c.Curve.X)
	first, last := c.Curve.X[0], c.Curve.X[n-1]
	all := append(append([]Curve{}, c.Behind...), c.Curve)
	var low, high float64
	for _, curve := range all {
		for _, y := range curve.Y {
			low, high = math.Min(low, y), math.Max(high, y)
		}
	}
	low, step, parts := axis(low, high)
	d := drawn{Chart: c, Latest: c.Format(c.Curve.Y[n-1]), From: fmt.Sprintf("step %.0f", first), To: fmt.Sprintf("%.0f", last)}
	d.Words = fmt.Sprintf("%s by step: %s at step %.0f, %s at step %.0f", c.Name, c.Format(c.Curve.Y[0]), first, d.Latest, last)
	for i := parts; i >= 0; i-- {
		d.Marks = append(d.Marks, strconv.FormatFloat(low+float64(i)*step, 'g', 3, 64))
		d.Grid = append(d.Grid, fmt.Sprintf("%.1f", plotHeight*float64(parts-i)/float64(parts)))
	}
	for i, curve := range all {
		var points []string
		every := (len(curve.X) + mostPoints - 1) / mostPoints
		for k := (len(curve.X) - 1) % max(every, 1); k < len(curve.X); k += every { // the last one among them
			x := (curve.X[k] - first) / (last - first)
			if x >= 0 && x <= 1 {
				points = append(points, fmt.Sprintf("%.1f,%.1f", x*plotWidth, plotHeight-(curve.Y[k]-low)/(float64(parts)*step)*plotHeight))
			}
		}
		class := "behind"
		if i == len(all)-1 {
			class = "curve"
		}
		d.Lines = append(d.Lines, line{class, strings.Join(points, " ")})
	}
	return d
}

// axis divides what lies from low to high into at most 4 parts of a round length.
func axis(low, high float64) (from, step float64, parts int) {
	if high <= low {
		high = low + 1
	}
	power := math.Pow(10, math.Floor(math.Log10(high-low))-1)
	for _, round := range []float64{2, 2.5, 5, 10, 20, 25, 50, 100} {
		step = round * power
		from = math.Floor(low/step) * step
		if parts = int(math.Ceil((high-from)/step - 1e-9)); parts <= 4 {
			break
		}
	}
	return from, step, parts
}
