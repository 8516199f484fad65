package annotation

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/regions"
)

// Marks are an image's annotation as its files have it.
type Marks struct {
	File string // the last one that was read
	// Slices are those of a volume that its masks have chosen, and that were read of them; nil: evenly spaced ones.
	Slices []int
	h, w   int // of the image, as the files state it; 0: they do not
	// relative says that coordinates are fractions of the image's sides.
	relative bool
	shapes   []shape
	vertices int
	masks    []mask

	// For a survey alone:
	poses   []int // the lengths of YOLO's lines that are likePose
	rotated bool  // a box is
}

// A shape is one object. Without polygons and runs, it is its box.
type shape struct {
	value    string      // its category
	box      [4]float32  // left, top, right, bottom
	polygons [][]float32 // x, y, x, y and so on
	runs     []uint32    // COCO's: down the columns, outside first
	degrees  float32     // by which the box is rotated about its centre, clockwise
	// cornersByArea tells a survey that its stated area is that of its numbers taken for corners.
	cornersByArea bool
}

func (s *shape) outlined() bool { return s.polygons != nil || s.runs != nil }

func (m *Marks) fault(err error) error {
	return fmt.Errorf("has its annotation in %s, which %w", m.File, err)
}

var (
	errOutside  = problem.BadBox.New("has an object outside them")
	errObjects  = problem.ManyObjects.Errorf("gives it more than %d objects: cut the image into tiles", regions.MaxObjects)
	errVertices = problem.ManyObjects.Errorf("gives it more than %d vertices: simplify the outlines, or export masks", MaxVertices)
)

// add takes a shape within the limits. Polygons decide its box.
func (m *Marks) add(s shape) error {
	for _, p := range s.polygons {
		if m.vertices += len(p) / 2; len(p) == 0 || len(p)%2 != 0 {
			return errors.New("has a polygon that is no list of x and y: export it again")
		}
	}
	if s.polygons != nil {
		s.box = boundsOf(slices.Concat(s.polygons...))
	}
	switch {
	case s.polygons == nil && max(s.box[0], s.box[1], s.box[2], s.box[3]) <= 0: // zeros or -1 stand for no box
		return nil
	case len(m.shapes) == regions.MaxObjects:
		return errObjects
	case m.vertices > MaxVertices:
		return errVertices
	case !(s.box[0] <= s.box[2] && s.box[1] <= s.box[3] && abs(s.degrees) <= 720 && (s.degrees == 0 || s.box[2]-s.box[0]+s.box[3]-s.box[1] < 1<<20)):
		return problem.BadBox.New("has a box of negative size, or with a coordinate that is no number: correct it, or the order of the coordinates")
	}
	m.shapes, m.rotated = append(m.shapes, s), m.rotated || s.degrees != 0
	return nil
}

// state notes the image's size, if a file gives one.
func (m *Marks) state(h, w float32) error {
	if !(h >= 1 && w >= 1) {
		return nil
	}
	before := [2]int{m.h, m.w}
	if m.h, m.w = int(min(h, 1<<30)), int(min(w, 1<<30)); before[0] > 0 && before != [2]int{m.h, m.w} {
		return errors.New("states two sizes of the image: correct one")
	}
	return nil
}

// number also takes a decimal comma.
func number(text string) (float32, bool) {
	v, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(text), ",", ".", 1), 32)
	return float32(v), err == nil
}

// isLine reports that a polygon has no area, since its vertices lie on one line.
func isLine(p []float32) bool {
	var dx, dy float32
	for i := 2; i < len(p); i += 2 {
		if x, y := p[i]-p[0], p[i+1]-p[1]; dx == 0 && dy == 0 {
			dx, dy = x, y
		} else if float32(dx*y) != float32(dy*x) {
			return false
		}
	}
	return true
}

// inFractions reports that a box would lie within an image's first pixel, and not on its edges.
func inFractions(box [4]float32) bool {
	return max(box[2], box[3]) < 1.5 && slices.ContainsFunc(box[:], func(v float32) bool { return !whole(v) })
}

// fractional reports whether there are shapes, and all are inFractions.
func (m *Marks) fractional() bool {
	return m.shapes != nil && !slices.ContainsFunc(m.shapes, func(s shape) bool { return !inFractions(s.box) })
}

// rotate turns each rotated box into its polygon, in an image of h x w pixels.
func (m *Marks) rotate(h, w int) {
	m.shapes = slices.Clone(m.shapes)
	for i, s := range m.shapes {
		if s.degrees == 0 {
			continue
		}
		aspect := 1.0
		if m.relative {
			aspect = float64(w) / float64(h)
		}
		sin, cos := sinCos(s.degrees)
		cx, cy, dx, dy := float64(s.box[0]+s.box[2])/2, float64(s.box[1]+s.box[3])/2, float64(s.box[2]-s.box[0])/2*aspect, float64(s.box[3]-s.box[1])/2
		var p []float32
		for _, sign := range [][2]float64{{-1, -1}, {1, -1}, {1, 1}, {-1, 1}} {
			x, y := sign[0]*dx, sign[1]*dy
			p = append(p, float32(float64(cx)+(float64(x*cos)-float64(y*sin))/aspect), float32(float64(cy)+float64(x*sin)+float64(y*cos)))
		}
		m.shapes[i].polygons, m.shapes[i].box = [][]float32{p}, boundsOf(p)
	}
}

// sinCos is rounded to 24 bits, since processors differ in the last ones.
func sinCos(degrees float32) (sin, cos float64) {
	sin, cos = math.Sincos(float64(degrees) * math.Pi / 180)
	return math.Round(sin*(1<<24)) / (1 << 24), math.Round(cos*(1<<24)) / (1 << 24)
}

// boundsOf returns the bounding box of points that are given as x, y, x, y and so on.
func boundsOf(p []float32) [4]float32 {
	box := [4]float32{p[0], p[1], p[0], p[1]}
	for i, v := range p {
		box[i%2], box[2+i%2] = min(box[i%2], v), max(box[2+i%2], v)
	}
	return box
}

// boxOf converts four numbers of a Columns.Form.
func boxOf(form string, v [4]float32) [4]float32 {
	switch form {
	case Size:
		return [4]float32{v[0], v[1], v[0] + v[2], v[1] + v[3]}
	case Centre:
		w, h := float32(v[2]/2), float32(v[3]/2)
		return [4]float32{v[0] - w, v[1] - h, v[0] + w, v[1] + h}
	}
	return v
}

// lieAsStored reports whether marks lie as the pixels in the image's file do, before EXIF turns
// them. Where neither their size nor their own EXIF data tell, it is as declared.
func (m *Marks) lieAsStored(g codec.Grid, declared bool) (stored, told bool) {
	switch {
	case g.Orientation <= 1 || len(m.masks) > 0 && m.masks[0].grid.Orientation > 1:
		return false, true
	case g.Orientation >= 5 && g.H != g.W && m.h > 0:
		return m.h == int(g.W), true
	}
	return declared, false
}

// fit returns the size of the image in the marks' coordinates, and refuses marks that are of another.
func (m *Marks) fit(g codec.Grid, unturned bool) (h, w int, err error) {
	h, w = int(g.H), int(g.W)
	if stored, _ := m.lieAsStored(g, unturned); stored && g.Orientation >= 5 {
		h, w = w, h
	}
	if m.h > 0 && (m.h != h || m.w != w) {
		return 0, 0, problem.MaskSize.Errorf("has %d x %d pixels, and its annotation in %s is for %d x %d: bring them to one size, and scale masks by nearest neighbour", w, h, m.File, m.w, m.h)
	}
	for _, k := range m.masks {
		if k.grid.Depth != g.Depth {
			return 0, 0, problem.MaskSize.Errorf("has %d slices, and its mask %s has %d: resample the mask to the image's grid", g.Depth, m.File, k.grid.Depth)
		}
	}
	if g.Depth > 1 && m.shapes != nil {
		return 0, 0, m.fault(errors.New("does not say to which slices of the volume it belongs: export a volume of masks"))
	}
	if !m.relative && m.fractional() {
		return 0, 0, m.fault(problem.Fractions.New("has coordinates in fractions from 0 to 1, where others have pixels: multiply them by the image's sides"))
	}
	// Tools round, count from 1, and let outlines cross the border a little.
	const slack, slackPixels = 0.02, 2
	for _, s := range m.shapes {
		box := s.box
		if x, y := (box[0]+box[2])/2, (box[1]+box[3])/2; s.degrees != 0 { // its corners may stick out
			box = [4]float32{x, y, x, y}
		}
		for i, v := range m.fractions(box, h, w) {
			if room := slack + slackPixels/float64([2]int{w, h}[i%2]); !(v >= -room && v <= 1+room) {
				return 0, 0, fmt.Errorf("has %d x %d pixels, and its annotation in %s %w (left, top, right, bottom: %g): correct the coordinates", w, h, m.File, errOutside, s.box)
			}
		}
	}
	return h, w, nil
}

// fractions are a box's coordinates over the sides of the image.
func (m *Marks) fractions(box [4]float32, h, w int) (f [4]float64) {
	for i, v := range box {
		if f[i] = float64(v); !m.relative {
			f[i] /= float64([2]int{w, h}[i%2])
		}
	}
	return f
}
