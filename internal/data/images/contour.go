package images

import (
	"fmt"
	"image"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/regions"
)

// contours are the polygons along the outer edges of a component's pixels: its own, and then those of its holes.
func contours(a regions.Annotation, component []int32) (polygons [][]image.Point) {
	// By heading, clockwise from east: a step, and the pixel that lies ahead of a corner on the right.
	steps, ahead := [4]image.Point{{1, 0}, {0, 1}, {-1, 0}, {0, -1}}, [4]image.Point{{0, 0}, {-1, 0}, {-1, -1}, {0, -1}}
	kind, passed := a.Mask[component[0]], map[image.Point]bool{}
	inside := func(p image.Point) bool { return p.In(image.Rect(0, 0, a.W, a.H)) && a.Mask[p.Y*a.W+p.X] == kind }
	for _, pixel := range component {
		at, heading := image.Pt(int(pixel)%a.W, int(pixel)/a.W), 0
		if passed[at] || inside(at.Add(steps[3])) {
			continue
		}
		var polygon []image.Point
		for heading != 0 || !passed[at] {
			if heading == 0 {
				passed[at] = true
			}
			at = at.Add(steps[heading])
			switch left := (heading + 3) % 4; {
			case inside(at.Add(ahead[left])):
				heading, polygon = left, append(polygon, at)
			case !inside(at.Add(ahead[heading])):
				heading, polygon = (heading+1)%4, append(polygon, at)
			}
		}
		polygons = append(polygons, polygon)
	}
	return polygons
}

// outlines are the polygons of each object.
func (r *Regions) outlines(a regions.Annotation) (objects [][][]image.Point) {
	if !r.Boxes {
		for _, component := range a.Components() {
			objects = append(objects, contours(a, component))
		}
		return objects
	}
	for _, o := range a.Objects {
		top, left, bottom, right := o.Pixels(a.H, a.W)
		objects = append(objects, [][]image.Point{{{left, top}, {right, top}, {right, bottom}, {left, bottom}}})
	}
	return objects
}

// KindColour returns the CSS colour in which a kind of region is outlined.
func KindColour(kind int) string {
	c := kindColours[kind]
	return fmt.Sprintf("#%02x%02x%02x", c.R, c.G, c.B)
}

// SVG is an element that a page lays over image i, with the outlines of its regions.
func (r *Regions) SVG(i int) string {
	var b strings.Builder
	a := r.Annotation(i)
	fmt.Fprintf(&b, `<svg viewBox="0 0 %d %d">`, a.W, a.H)
	for j, polygons := range r.outlines(a) {
		fmt.Fprintf(&b, `<path stroke="%s" d="`, KindColour(a.Objects[j].Kind))
		for _, polygon := range polygons {
			fmt.Fprintf(&b, "M%d %d", polygon[0].X, polygon[0].Y)
			for k, p := range polygon[1:] {
				if p.Y == polygon[k].Y {
					fmt.Fprintf(&b, "H%d", p.X)
				} else {
					fmt.Fprintf(&b, "V%d", p.Y)
				}
			}
			b.WriteByte('Z')
		}
		b.WriteString(`"/>`)
	}
	return b.String() + "</svg>"
}

// Outlined is a copy of image i in which the outermost pixels of each region have its kind's colour. Without Regions it is m.
func (r *Regions) Outlined(i int, m Image) Image {
	if r == nil {
		return m
	}
	a, out := r.Annotation(i), Image{3, m.H, m.W, slices.Repeat(m.Pix, 3/m.C)}
	for j, polygons := range r.outlines(a) {
		c := kindColours[a.Objects[j].Kind]
		for _, polygon := range polygons {
			for k, from := range polygon {
				to := polygon[(k+1)%len(polygon)]
				edge := image.Rectangle{from, to}.Canon() // it is widened to its right, where the region lies
				switch {
				case to.X > from.X:
					edge.Max.Y++
				case to.X < from.X:
					edge.Min.Y--
				case to.Y > from.Y:
					edge.Min.X--
				default:
					edge.Max.X++
				}
				for y := edge.Min.Y; y < edge.Max.Y; y++ {
					for at := y*m.W + edge.Min.X; at < y*m.W+edge.Max.X; at++ {
						out.Pix[at], out.Pix[m.H*m.W+at], out.Pix[2*m.H*m.W+at] = c.R, c.G, c.B
					}
				}
			}
		}
	}
	return out
}
