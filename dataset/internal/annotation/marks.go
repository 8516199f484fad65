package annotation

import (
	"errors"
	"fmt"
	"math"

	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/internal/regions"
)

// Marks are an image's annotation as its files have it.
type Marks struct {
	File string // the last one that was read
	h, w int    // of the image, as the files state it; 0: they do not
	// relative says that coordinates are fractions of the image's sides.
	relative bool
	shapes   []shape
	vertices int
	masks    []mask
}

// A shape is one object. Without polygons and runs, it is its box.
type shape struct {
	value    string      // its category
	box      [4]float32  // left, top, right, bottom
	polygons [][]float32 // x, y, x, y and so on
	runs     []uint32    // COCO's: down the columns, outside first
	crowd    bool
}

func (s *shape) outlined() bool { return s.polygons != nil || s.runs != nil }

func (m *Marks) fault(err error) error {
	return fmt.Errorf("has its annotation in %s, which %w", m.File, err)
}

var (
	errObjects  = fmt.Errorf("gives it more than %d objects: cut the image into tiles", regions.MaxObjects)
	errVertices = fmt.Errorf("gives it more than %d vertices: simplify the outlines, or export masks", MaxVertices)
)

// add takes a shape within the limits. Polygons decide its box.
func (m *Marks) add(s shape) error {
	if s.polygons != nil {
		s.box = [4]float32{math.MaxFloat32, math.MaxFloat32, -math.MaxFloat32, -math.MaxFloat32}
	}
	for _, p := range s.polygons {
		if len(p) == 0 || len(p)%2 != 0 {
			return errors.New("has a polygon that is no list of x and y: export it again")
		}
		m.vertices += len(p) / 2
		for i, v := range p {
			s.box[i%2], s.box[2+i%2] = min(s.box[i%2], v), max(s.box[2+i%2], v)
		}
	}
	switch {
	case len(m.shapes) == regions.MaxObjects:
		return errObjects
	case m.vertices > MaxVertices:
		return errVertices
	case !(s.box[0] <= s.box[2] && s.box[1] <= s.box[3]):
		return errors.New("has a box of negative size, or with a coordinate that is no number: correct it, or the order of the coordinates")
	}
	m.shapes = append(m.shapes, s)
	return nil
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
		return 0, 0, fmt.Errorf("has %d x %d pixels, and its annotation in %s is for %d x %d: bring them to one size, and scale masks by nearest neighbour", w, h, m.File, m.w, m.h)
	}
	for _, k := range m.masks {
		if k.grid.Depth != g.Depth {
			return 0, 0, fmt.Errorf("has %d slices, and its mask %s has %d: resample the mask to the image's grid", g.Depth, m.File, k.grid.Depth)
		}
	}
	if g.Depth > 1 && m.shapes != nil {
		return 0, 0, m.fault(errors.New("does not say to which slices of the volume it belongs: export a volume of masks"))
	}
	// Tools round, count from 1, and let outlines cross the border a little.
	const slack, slackPixels = 0.02, 2
	for _, s := range m.shapes {
		for i, v := range m.fractions(s.box, h, w) {
			if room := slack + slackPixels/float64([2]int{w, h}[i%2]); !(v >= -room && v <= 1+room) {
				return 0, 0, fmt.Errorf("has %d x %d pixels, and its annotation in %s has an object outside them (left, top, right, bottom: %g): correct the coordinates", w, h, m.File, s.box)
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
