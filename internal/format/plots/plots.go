// Package plots draws figures that stand alone in a PNG or SVG file.
package plots

import (
	"bytes"
	"cmp"
	"image"
	"image/color"
	"image/png"
	"io"
	"math"
	"os"
	"slices"
	"strconv"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"

	"github.com/dploda/dploda/internal/system/disk"
)

// Plot is a figure of lines, with their legend below it.
type Plot struct {
	Title, XLabel, YLabel string
	Series                []Series // one without points keeps its colour, and is not drawn
	// Curves draws plain lines over axes that include zero. Otherwise points are measurements with
	// markers and error bars, over a logarithmic axis that has a tick at each X.
	Curves bool
}

// Series is a line through points of rising X.
type Series struct {
	Name   string
	Points []Point
}

// Point is a value Y, with a bar from Low to High if it is a measurement. A Y that is not finite is left out.
type Point struct{ X, Y, Low, High float64 }

// colours are Okabe and Ito's, which the colour-blind tell apart; markers do so in grey print.
var (
	colours = []color.RGBA{{0, 0, 0, 255}, {0, 114, 178, 255}, {213, 94, 0, 255}, {0, 158, 115, 255}, {204, 121, 167, 255}, {230, 159, 0, 255}, {86, 180, 233, 255}}
	markers = []draw.GlyphDrawer{draw.CircleGlyph{}, draw.BoxGlyph{}, draw.PyramidGlyph{}, draw.RingGlyph{}, draw.SquareGlyph{}, draw.TriangleGlyph{}}
)

// The layout, in points.
const width, plotHeight, legendLine, margin = 340, 240, 16, 6

func (p Plot) height() vg.Length { return plotHeight + legendLine*vg.Length(len(p.Series)) }

// SVG returns the plot as a vector image.
func (p Plot) SVG() ([]byte, error) { return p.encode(vgsvg.New(width, p.height())) }

// PNG returns the plot at 192 dots an inch.
func (p Plot) PNG() ([]byte, error) { return p.encode(p.raster()) }

func (p Plot) raster() vgimg.PngCanvas {
	return vgimg.PngCanvas{Canvas: vgimg.NewWith(vgimg.UseWH(width, p.height()), vgimg.UseDPI(192))}
}

// Write stores the plot as a PNG file.
func (p Plot) Write(path string) error {
	picture, err := p.PNG()
	if err != nil {
		return err
	}
	return disk.Stream(path, func(w io.Writer) error {
		_, err := w.Write(picture)
		return err
	})
}

// Update is Write that replaces nothing but such a plot, which it knows by its size.
func (p Plot) Update(path string) error {
	if old, _ := os.ReadFile(path); len(old) > 0 {
		if c, _ := png.DecodeConfig(bytes.NewReader(old)); image.Pt(c.Width, c.Height) != p.raster().Image().Bounds().Size() {
			return disk.InTheWay(path)
		}
	}
	return p.Write(path)
}

func (p Plot) encode(to vg.CanvasWriterTo) ([]byte, error) {
	figure, legend, err := p.layOut()
	if err != nil {
		return nil, err
	}
	all := draw.New(to)
	all.SetColor(color.White)
	all.Fill(all.Rectangle.Path())
	figure.Draw(draw.Crop(all, margin, -2*margin, p.height()-plotHeight+margin, -margin))
	legend.Draw(draw.Crop(all, margin, 0, 0, -plotHeight))
	var b bytes.Buffer
	_, err = to.WriteTo(&b)
	return b.Bytes(), err
}

func (p Plot) layOut() (*plot.Plot, plot.Legend, error) {
	figure, legend, grid := plot.New(), plot.NewLegend(), plotter.NewGrid()
	figure.Title.Text, figure.X.Label.Text, figure.Y.Label.Text = p.Title, p.XLabel, p.YLabel
	legend.Left, legend.Top, legend.Padding = true, true, 4
	grid.Vertical.Color, grid.Horizontal.Color = color.Gray{225}, color.Gray{225}
	figure.Add(grid)
	var measured []float64
	for i, s := range p.Series {
		var drawn struct {
			plotter.XYs
			plotter.YErrors
		}
		for _, at := range s.Points {
			if !math.IsNaN(at.Y) && !math.IsInf(at.Y, 0) {
				drawn.XYs = append(drawn.XYs, plotter.XY{X: at.X, Y: at.Y})
				drawn.YErrors = append(drawn.YErrors, struct{ Low, High float64 }{at.Y - at.Low, at.High - at.Y})
				measured = append(measured, at.X)
			}
		}
		if drawn.XYs == nil {
			continue
		}
		if p.Curves {
			drawn.XYs = outline(drawn.XYs)
		}
		line, points, err := plotter.NewLinePoints(drawn)
		if err != nil {
			return nil, legend, err
		}
		line.Color = colours[i%len(colours)]
		if figure.Add(line); p.Curves {
			legend.Add(s.Name, line)
			continue
		}
		bars, err := plotter.NewYErrorBars(drawn)
		if err != nil {
			return nil, legend, err
		}
		points.Color, points.Shape, bars.Color = line.Color, markers[i%len(markers)], line.Color
		figure.Add(bars, points)
		legend.Add(s.Name, line, points)
	}
	if p.Curves {
		figure.X.Min, figure.Y.Min, figure.Y.Max = 0, min(figure.Y.Min, 0), max(figure.Y.Max, 0)
	} else if measured != nil {
		logarithmic(&figure.X, measured)
		figure.Y.Min, figure.Y.Max = figure.Y.Min-1, figure.Y.Max+1
	}
	return figure, legend, nil
}

// outline keeps a long curve's ends, and the lowest and the highest point of each stretch that is as wide as the line.
// The picture stays the same, while stroking 20,000 noisy points would take most of a minute.
func outline(curve plotter.XYs) plotter.XYs {
	if len(curve) <= 2*width {
		return curve
	}
	kept := plotter.XYs{curve[0]}
	byY := func(a, b plotter.XY) int { return cmp.Compare(a.Y, b.Y) }
	for stretch := range slices.Chunk(curve, (len(curve)+width-1)/width) {
		first, second := slices.MinFunc(stretch, byY), slices.MaxFunc(stretch, byY)
		if first.X > second.X {
			first, second = second, first
		}
		kept = append(kept, first, second)
	}
	return append(kept, curve[len(curve)-1])
}

// logarithmic gives an axis a tick at each value, with a label where that overlaps no other.
func logarithmic(axis *plot.Axis, values []float64) {
	const room = 1.3 // a factor, beyond the first and the last value
	axis.Scale, axis.Min, axis.Max = plot.LogScale{}, axis.Min/room, axis.Max*room
	var ticks plot.ConstantTicks
	free := vg.Length(math.Inf(-1))
	slices.Sort(values)
	for _, x := range slices.Compact(values) {
		tick := plot.Tick{Value: x}
		label, at := strconv.FormatFloat(x, 'g', 8, 64), vg.Length(axis.Norm(x))*width*3/4
		if half := axis.Tick.Label.Width(label) / 2; at-half >= free {
			tick.Label, free = label, at+half
		}
		ticks = append(ticks, tick)
	}
	axis.Tick.Marker = ticks
}
