package steering

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A Cropper computes a [device.Crop] and its adjoint.
type Cropper struct {
	image, crop device.Shape
	// The crop's rows at the image's width and at its own. Transposed, they are resampled by whole vectors.
	wide, narrow sheet
}

// A sheet is a matrix and its transpose, padded to whole vectors.
type sheet struct {
	height, width int
	rows, columns []float32
}

func newSheet(height, width int) sheet {
	height, width = vectors(height)*kernel.Lanes, vectors(width)*kernel.Lanes
	return sheet{height, width, floats(height * width), floats(height * width)}
}

func (s *sheet) row(i, n int) []float32 { return s.rows[i*s.width:][:n] }
func (s *sheet) column(i int) []float32 { return s.columns[i*s.height:][:s.height] }
func (s *sheet) toColumns()             { kernel.Transpose(s.columns, s.rows, s.height, s.width) }
func (s *sheet) toRows()                { kernel.Transpose(s.rows, s.columns, s.width, s.height) }

// NewCropper takes the shapes of both.
func NewCropper(image, crop device.Shape) *Cropper {
	return &Cropper{image, crop, newSheet(crop.C*crop.H, image.W), newSheet(crop.C*crop.H, crop.W)}
}

// taps are the weights of consecutive pixels.
type taps struct {
	first   int
	weights []float32
}

// triangles returns the taps of each output along an axis. They stay within the image, whatever the box.
func triangles(in, out int, start, length float32) []taps {
	all, step := make([]taps, out), length*float32(in)/float32(out)
	radius := max(step, 1)
	for i := range all {
		centre := float32(start*float32(in)) + float32((float32(i)+0.5)*step) - 0.5
		t := taps{first: min(max(int(centre-radius), 0), in-1)}
		for j := t.first; j < in && float32(j) < centre+radius; j++ {
			t.weights = append(t.weights, max(radius-linalg.Abs(float32(j)-centre), 0))
		}
		linalg.Scale(t.weights, 1/max(linalg.Sum(t.weights), 1e-20))
		all[i] = t
	}
	return all
}

func (c *Cropper) taps(box []float32) (rows, columns []taps) {
	return triangles(c.image.H, c.crop.H, box[0], box[2]), triangles(c.image.W, c.crop.W, box[1], box[3])
}

func (c *Cropper) rowOf(image []float32, channel, y int) []float32 {
	return image[(channel*c.image.H+y)*c.image.W:][:c.image.W]
}

// Crop writes a box of the image.
func (c *Cropper) Crop(crop, image, box []float32) {
	rows, columns := c.taps(box)
	clear(c.wide.rows)
	for y := range c.crop.C * c.crop.H {
		t := rows[y%c.crop.H]
		for i, w := range t.weights {
			kernel.AddScaled(c.wide.row(y, c.image.W), w, c.rowOf(image, y/c.crop.H, t.first+i))
		}
	}
	c.wide.toColumns()
	clear(c.narrow.columns)
	for x, t := range columns {
		for i, w := range t.weights {
			kernel.AddScaled(c.narrow.column(x), w, c.wide.column(t.first+i))
		}
	}
	c.narrow.toRows()
	for y := range c.crop.C * c.crop.H {
		copy(crop[y*c.crop.W:], c.narrow.row(y, c.crop.W))
	}
}

// AddAdjoint adds to the gradient of an image what follows from its crop's.
func (c *Cropper) AddAdjoint(dImage, dCrop, box []float32) {
	rows, columns := c.taps(box)
	for y := range c.crop.C * c.crop.H {
		copy(c.narrow.row(y, c.crop.W), dCrop[y*c.crop.W:])
	}
	c.narrow.toColumns()
	clear(c.wide.columns)
	for x, t := range columns {
		for i, w := range t.weights {
			kernel.AddScaled(c.wide.column(t.first+i), w, c.narrow.column(x))
		}
	}
	c.wide.toRows()
	for y := range c.crop.C * c.crop.H {
		t := rows[y%c.crop.H]
		for i, w := range t.weights {
			kernel.AddScaled(c.rowOf(dImage, y/c.crop.H, t.first+i), w, c.wide.row(y, c.image.W))
		}
	}
}
