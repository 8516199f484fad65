package steering

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

// A Cropper computes a [device.Crop] and its adjoint.
type Cropper struct {
	image, crop device.Shape
	row         []float32 // of the image
}

// NewCropper takes the shapes of both.
func NewCropper(image, crop device.Shape) *Cropper { return &Cropper{image, crop, floats(image.W)} }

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
	for channel := range c.crop.C {
		for y, vertical := range rows {
			clear(c.row)
			for i, w := range vertical.weights {
				kernel.AddScaled(c.row, w, c.rowOf(image, channel, vertical.first+i))
			}
			for x, t := range columns {
				crop[(channel*c.crop.H+y)*c.crop.W+x] = linalg.Dot(t.weights, c.row[t.first:])
			}
		}
	}
}

// AddAdjoint adds to the gradient of an image what follows from its crop's.
func (c *Cropper) AddAdjoint(dImage, dCrop, box []float32) {
	rows, columns := c.taps(box)
	for channel := range c.crop.C {
		for y, vertical := range rows {
			clear(c.row)
			for x, t := range columns {
				for i, w := range t.weights {
					c.row[t.first+i] += float32(w * dCrop[(channel*c.crop.H+y)*c.crop.W+x])
				}
			}
			for i, w := range vertical.weights {
				kernel.AddScaled(c.rowOf(dImage, channel, vertical.first+i), w, c.row)
			}
		}
	}
}
