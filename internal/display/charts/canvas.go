package charts

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"math"

	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/goregular"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
	"golang.org/x/image/vector"
)

// canvas is a display list, so that a plot's SVG and PNG files show the same.
type canvas struct {
	width, height float64
	shapes        []path
	labels        []label // above all shapes
}

type vec struct{ x, y float64 }

// path is a polyline of some width or, of none, a filled polygon.
type path struct {
	colour color.RGBA
	width  float64
	points []vec
}

// anchor is the part of a label's baseline that lies at its place.
type anchor int

const (
	start anchor = iota
	middle
	end
)

type label struct {
	at       vec
	anchor   anchor
	text     string
	vertical bool // reads upwards
}

func (c *canvas) line(colour color.RGBA, width float64, points ...vec) {
	c.shapes = append(c.shapes, path{colour, width, points})
}

func (c *canvas) text(at vec, a anchor, text string) {
	c.labels = append(c.labels, label{at: at, anchor: a, text: text})
}

func (c *canvas) svg() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%gpt" height="%gpt" viewBox="0 0 %[1]g %[2]g" font-family="Liberation Sans,Arial,sans-serif" font-size="%g">`+"\n", c.width, c.height, fontSize)
	b.WriteString(`<rect width="100%" height="100%" fill="white"/>` + "\n")
	for _, s := range c.shapes {
		colour := fmt.Sprintf("#%02x%02x%02x", s.colour.R, s.colour.G, s.colour.B)
		if s.width > 0 {
			fmt.Fprintf(&b, `<polyline fill="none" stroke="%s" stroke-width="%g" points="`, colour, s.width)
		} else {
			fmt.Fprintf(&b, `<polygon fill="%s" points="`, colour)
		}
		for _, p := range s.points {
			fmt.Fprintf(&b, "%.2f,%.2f ", p.x, p.y)
		}
		b.WriteString("\"/>\n")
	}
	for _, l := range c.labels {
		turn := ""
		if l.vertical {
			turn = " rotate(-90)"
		}
		fmt.Fprintf(&b, `<text transform="translate(%.2f %.2f)%s" text-anchor="%s">`, l.at.x, l.at.y, turn, [...]string{"start", "middle", "end"}[l.anchor])
		_ = xml.EscapeText(&b, []byte(l.text)) // a buffer takes all
		b.WriteString("</text>\n")
	}
	b.WriteString("</svg>\n")
	return b.Bytes()
}

// png rasterizes the canvas at so many pixels a point.
func (c *canvas) png(scale float64) ([]byte, error) {
	typeface, err := opentype.Parse(goregular.TTF)
	if err != nil {
		return nil, err
	}
	face, err := opentype.NewFace(typeface, &opentype.FaceOptions{Size: fontSize, DPI: 72 * scale})
	if err != nil {
		return nil, err
	}
	defer face.Close()
	img := image.NewRGBA(image.Rect(0, 0, int(math.Round(c.width*scale)), int(math.Round(c.height*scale))))
	draw.Draw(img, img.Rect, image.White, image.Point{}, draw.Src)
	for _, s := range c.shapes {
		for _, polygon := range s.polygons() {
			fill(img, s.colour, polygon, scale)
		}
	}
	for _, l := range c.labels {
		l.rasterize(img, face, scale)
	}
	var b bytes.Buffer
	err = png.Encode(&b, img)
	return b.Bytes(), err
}

// polygons cover the path: itself, or a rectangle for each segment.
func (p path) polygons() (all [][]vec) {
	if p.width == 0 {
		return [][]vec{p.points}
	}
	for i := 1; i < len(p.points); i++ {
		a, b := p.points[i-1], p.points[i]
		if length := math.Hypot(b.x-a.x, b.y-a.y); length > 0 {
			n := vec{(a.y - b.y) / length * p.width / 2, (b.x - a.x) / length * p.width / 2}
			all = append(all, []vec{{a.x + n.x, a.y + n.y}, {b.x + n.x, b.y + n.y}, {b.x - n.x, b.y - n.y}, {a.x - n.x, a.y - n.y}})
		}
	}
	return all
}

func fill(img *image.RGBA, colour color.RGBA, polygon []vec, scale float64) {
	var box image.Rectangle
	for _, p := range polygon {
		corner := image.Pt(int(p.x*scale), int(p.y*scale))
		box = box.Union(image.Rectangle{corner, corner.Add(image.Pt(1, 1))})
	}
	if box = box.Intersect(img.Rect); box.Empty() {
		return
	}
	r := vector.NewRasterizer(box.Dx(), box.Dy())
	to := r.MoveTo
	for _, p := range polygon {
		to(float32(p.x*scale)-float32(box.Min.X), float32(p.y*scale)-float32(box.Min.Y))
		to = r.LineTo
	}
	r.ClosePath()
	r.Draw(img, box, image.NewUniform(colour), image.Point{})
}

func (l label) rasterize(img *image.RGBA, face font.Face, scale float64) {
	width, metrics := font.MeasureString(face, l.text).Ceil(), face.Metrics()
	from := -width * int(l.anchor) / 2
	mask := image.NewAlpha(image.Rect(from, -metrics.Ascent.Ceil(), from+width, metrics.Descent.Ceil()))
	(&font.Drawer{Dst: mask, Src: image.Opaque, Face: face, Dot: fixed.P(from, 0)}).DrawString(l.text)
	if l.vertical {
		flat, r := mask, mask.Rect
		mask = image.NewAlpha(image.Rect(r.Min.Y, 1-r.Max.X, r.Max.Y, 1-r.Min.X))
		for y := r.Min.Y; y < r.Max.Y; y++ {
			for x := r.Min.X; x < r.Max.X; x++ {
				mask.SetAlpha(y, -x, flat.AlphaAt(x, y))
			}
		}
	}
	at := image.Pt(int(l.at.x*scale), int(l.at.y*scale))
	draw.DrawMask(img, mask.Rect.Add(at), image.Black, image.Point{}, mask, mask.Rect.Min, draw.Over)
}
