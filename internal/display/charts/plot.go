package charts

import (
	"fmt"
	"image/color"
	"math"
	"slices"
)

// Plot is a figure that stands alone in a file: percentages with error bars, over a logarithmic
// axis that has a tick at each X.
type Plot struct {
	Title, XLabel, YLabel string
	Series                []Series // one without points keeps its colour, and is not drawn
}

// Series is a line through points of rising X.
type Series struct {
	Name   string
	Points []Point
}

// Point is a value Y with a bar from Low to High. X is positive.
type Point struct{ X, Y, Low, High float64 }

// colours are Okabe and Ito's, which the colour-blind tell apart; markers do so in grey print.
var colours = []color.RGBA{{0, 0, 0, 255}, {0, 114, 178, 255}, {213, 94, 0, 255}, {0, 158, 115, 255}, {204, 121, 167, 255}, {230, 159, 0, 255}, {86, 180, 233, 255}}

var (
	black = color.RGBA{0, 0, 0, 255}
	white = color.RGBA{255, 255, 255, 255}
	grey  = color.RGBA{225, 225, 225, 255}
)

// The layout, in points from the top left. The legend lies below the figure's height.
const (
	figureWidth, figureHeight = 340., 240.
	left, right, top, bottom  = 44., 328., 26., 202.
	legendLine                = 14.
	fontSize                  = 11.
)

// SVG is the plot as a vector image.
func (p Plot) SVG() []byte { return p.draw().svg() }

// PNG is the plot at 192 dots an inch.
func (p Plot) PNG() ([]byte, error) { return p.draw().png(192. / 72) }

func (p Plot) draw() *canvas {
	var all []Point
	for _, s := range p.Series {
		all = append(all, s.Points...)
	}
	c := &canvas{width: figureWidth, height: figureHeight}
	c.text(vec{figureWidth / 2, 16}, middle, p.Title)
	c.text(vec{(left + right) / 2, bottom + 30}, middle, p.XLabel)
	c.labels = append(c.labels, label{at: vec{14, (top + bottom) / 2}, anchor: middle, text: p.YLabel, vertical: true})
	if len(all) == 0 {
		return c
	}
	x, y := c.horizontalAxis(all), c.verticalAxis(all)
	c.line(black, 0.6, vec{left, top}, vec{left, bottom}, vec{right, bottom})
	for i, s := range p.Series {
		if len(s.Points) == 0 {
			continue
		}
		colour := colours[i%len(colours)]
		var path []vec
		for _, point := range s.Points {
			at, low, high := x(point.X), y(point.Low), y(point.High)
			path = append(path, vec{at, y(point.Y)})
			c.line(colour, 1, vec{at, low}, vec{at, high})
			c.line(colour, 1, vec{at - 2.5, low}, vec{at + 2.5, low})
			c.line(colour, 1, vec{at - 2.5, high}, vec{at + 2.5, high})
		}
		key := vec{20, c.height + legendLine/2 - 3}
		c.height += legendLine
		c.line(colour, 1, path...)
		c.line(colour, 1, vec{key.x - 10, key.y}, vec{key.x + 10, key.y})
		c.text(vec{key.x + 16, key.y + 4}, start, s.Name)
		for _, at := range append(path, key) {
			c.marker(i, colour, at)
		}
	}
	return c
}

// horizontalAxis draws the grid and the ticks, and returns where a value lies.
func (c *canvas) horizontalAxis(points []Point) func(float64) float64 {
	var ticks []float64
	for _, p := range points {
		ticks = append(ticks, p.X)
	}
	slices.Sort(ticks)
	const margin = 1.3
	low, high := math.Log(ticks[0]/margin), math.Log(ticks[len(ticks)-1]*margin)
	place := func(x float64) float64 { return left + (math.Log(x)-low)/(high-low)*(right-left) }
	free := 0. // from where on a label overlaps none
	for _, tick := range slices.Compact(ticks) {
		at, text := place(tick), fmt.Sprintf("%.8g", tick)
		c.line(grey, 0.6, vec{at, top}, vec{at, bottom})
		if half := 0.3 * fontSize * float64(len(text)); at-half >= free {
			c.text(vec{at, bottom + 14}, middle, text)
			free = at + half + 2
		}
	}
	return place
}

// verticalAxis is horizontalAxis for percentages. A noisy one may lie outside 0 to 100.
func (c *canvas) verticalAxis(points []Point) func(float64) float64 {
	low, high := math.Inf(1), math.Inf(-1)
	for _, p := range points {
		low, high = min(low, p.Low), max(high, p.High)
	}
	from, step, parts := axis(min(low, max(low-1, 0)), max(high, min(high+1, 100)))
	place := func(y float64) float64 { return bottom - (y-from)/(float64(parts)*step)*(bottom-top) }
	for i := range parts + 1 {
		tick := from + float64(i)*step
		c.line(grey, 0.6, vec{left, place(tick)}, vec{right, place(tick)})
		c.text(vec{left - 4, place(tick) + 4}, end, fmt.Sprintf("%.4g", tick))
	}
	return place
}

// marker draws a series' circle, square or triangle: filled for the first three, then hollow.
func (c *canvas) marker(series int, colour color.RGBA, at vec) {
	shape := []struct {
		corners      int
		radius, turn float64
	}{{20, 3, 0}, {4, 3.8, 1. / 8}, {3, 4.2, -1. / 4}}[series%3]
	polygon := func(radius float64) (corners []vec) {
		for i := range shape.corners {
			sin, cos := math.Sincos(2 * math.Pi * (shape.turn + float64(i)/float64(shape.corners)))
			corners = append(corners, vec{at.x + radius*cos, at.y + radius*sin})
		}
		return corners
	}
	c.shapes = append(c.shapes, path{colour: colour, points: polygon(shape.radius)})
	if series/3%2 == 1 {
		c.shapes = append(c.shapes, path{colour: white, points: polygon(0.6 * shape.radius)})
	}
}
