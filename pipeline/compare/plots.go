package compare

import (
	"bytes"
	"cmp"
	"fmt"
	"image/color"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"
)

// plotPrefix begins the names of the plots' files.
const plotPrefix = "accuracy-by-"

// figure is accuracy over one axis of the grid, at one value of the other.
type figure struct {
	Name, Title, Axis string
	SVG               []byte // once it is drawn

	methods []string
	rows    []Row
	x       func(Row) float64
}

// figures are those that have something to show. An axis of one value gets none, unless both have one.
func (r *Results) figures() (all []figure) {
	methods := distinct(r.Rows, func(r Row) string { return r.Method })
	epsilons, shares := distinct(r.Rows, func(r Row) float64 { return r.Epsilon }), distinct(r.Rows, func(r Row) float64 { return r.Share })
	add := func(f figure, of func(Row) bool) {
		f.methods, f.rows = methods, slices.DeleteFunc(slices.Clone(r.Rows), func(r Row) bool { return !of(r) || r.Mean == nil })
		if len(f.rows) > 0 {
			all = append(all, f)
		}
	}
	for _, share := range shares {
		if len(epsilons) > 1 || len(shares) == 1 {
			add(figure{
				Name: fmt.Sprintf("%sepsilon-at-share-%g", plotPrefix, share), Title: fmt.Sprintf("%s, %d private %s", r.Name, r.nominal(share), r.Unit),
				Axis: "ε", x: func(r Row) float64 { return r.Epsilon },
			}, func(r Row) bool { return r.Share == share })
		}
	}
	for _, epsilon := range epsilons {
		if len(shares) > 1 {
			add(figure{
				Name: fmt.Sprintf("%ssize-at-epsilon-%g", plotPrefix, epsilon), Title: fmt.Sprintf("%s, ε = %g", r.Name, epsilon),
				Axis: "private " + r.Unit, x: func(r Row) float64 { return float64(r.Nominal) },
			}, func(r Row) bool { return r.Epsilon == epsilon })
		}
	}
	return all
}

// colours are Okabe and Ito's, which the colour-blind tell apart; marks do so in grey print.
var (
	colours = []color.RGBA{{0, 0, 0, 255}, {0, 114, 178, 255}, {213, 94, 0, 255}, {0, 158, 115, 255}, {204, 121, 167, 255}, {230, 159, 0, 255}, {86, 180, 233, 255}}
	marks   = []draw.GlyphDrawer{draw.CircleGlyph{}, draw.BoxGlyph{}, draw.PyramidGlyph{}, draw.RingGlyph{}, draw.SquareGlyph{}, draw.TriangleGlyph{}}
)

const (
	plotWidth, plotHeight = 340, 240 // in points, without the legend
	legendLine            = 14
	plotMargin            = 6
	dotsPerInch           = 192
)

// draw returns the figure's two files.
func (f *figure) draw() (png, svg []byte, err error) {
	p, legend, lines, err := f.plot()
	if err != nil {
		return nil, nil, err
	}
	below := vg.Length(lines * legendLine)
	pixels := vgimg.NewWith(vgimg.UseWH(plotWidth, plotHeight+below), vgimg.UseDPI(dotsPerInch))
	var files [2]bytes.Buffer
	for i, canvas := range []vg.CanvasWriterTo{vgimg.PngCanvas{Canvas: pixels}, vgsvg.New(plotWidth, plotHeight+below)} {
		whole := draw.New(canvas)
		whole.SetColor(color.White)
		whole.Fill(whole.Rectangle.Path())
		inner := draw.Crop(whole, plotMargin, -plotMargin, plotMargin, -plotMargin)
		p.Draw(draw.Crop(inner, 0, 0, below, 0))
		legend.Draw(inner) // below the plot, where it hides no point
		if _, err := canvas.WriteTo(&files[i]); err != nil {
			return nil, nil, err
		}
	}
	// The SVG file names its font and does not hold it; Arial's letters are as wide.
	return files[0].Bytes(), bytes.ReplaceAll(files[1].Bytes(), []byte("Liberation Sans;"), []byte("Liberation Sans,Arial,sans-serif;")), nil
}

// plot has a line through each method's means, with bars from its worst seed to its best.
func (f *figure) plot() (p *plot.Plot, legend plot.Legend, lines int, err error) {
	p, legend = plot.New(), plot.NewLegend()
	p.Title.Text, p.X.Label.Text, p.Y.Label.Text, legend.Left = f.Title, f.Axis, "accuracy, %", true
	legend.Padding = 2
	for _, style := range []*text.Style{&p.Title.TextStyle, &p.X.Label.TextStyle, &p.Y.Label.TextStyle, &p.X.Tick.Label, &p.Y.Tick.Label, &legend.TextStyle} {
		style.Font = font.Font{Typeface: "Liberation", Variant: "Sans", Size: 11}
	}
	grid := plotter.NewGrid()
	grid.Vertical.Color, grid.Horizontal.Color = color.Gray{Y: 225}, color.Gray{Y: 225}
	p.Add(grid)
	for i, method := range f.methods {
		s := f.series(method)
		if len(s.XYs) == 0 {
			continue
		}
		line, points, err := plotter.NewLinePoints(s.XYs)
		if err != nil {
			return nil, legend, 0, err
		}
		bars, err := plotter.NewYErrorBars(s)
		if err != nil {
			return nil, legend, 0, err
		}
		colour := colours[i%len(colours)]
		line.Color, points.Color, bars.Color, points.Shape, points.Radius = colour, colour, colour, marks[i%len(marks)], 3
		p.Add(line, bars, points)
		legend.Add(method, line, points)
		lines++
	}
	var ticks plot.ConstantTicks
	for _, x := range distinct(f.rows, f.x) {
		ticks = append(ticks, plot.Tick{Value: x, Label: fmt.Sprintf("%.8g", x)})
	}
	p.X.Scale, p.X.Tick.Marker, p.X.Min, p.X.Max = plot.LogScale{}, ticks, p.X.Min/1.3, p.X.Max*1.3
	p.Y.Min, p.Y.Max = 5*math.Ceil(p.Y.Min/5-1), 5*math.Floor(p.Y.Max/5+1)
	p.Y.Min, p.Y.Max = max(p.Y.Min, 0), min(p.Y.Max, 100)
	return p, legend, lines, nil
}

// series are a method's means in per cent, and how far its seeds lie below and above.
type series struct {
	plotter.XYs
	plotter.YErrors
}

func (f *figure) series(method string) (s series) {
	for _, r := range slices.SortedFunc(slices.Values(f.rows), func(a, b Row) int { return cmp.Compare(f.x(a), f.x(b)) }) {
		if all := r.accuracies(); r.Method == method {
			s.XYs = append(s.XYs, plotter.XY{X: f.x(r), Y: 100 * *r.Mean})
			s.YErrors = append(s.YErrors, struct{ Low, High float64 }{100 * (*r.Mean - slices.Min(all)), 100 * (slices.Max(all) - *r.Mean)})
		}
	}
	return s
}
