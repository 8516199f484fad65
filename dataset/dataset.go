// Package dataset holds labelled images: readers, a writer, transforms and a
// keyed fingerprint. It gives examples by index and does not know which of
// them a step samples.
package dataset

import (
	"fmt"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/spool"
)

// Dataset is a sequence of images of one shape, each with a class.
type Dataset interface {
	Len() int
	// Shape is the channels (1: grey, 3: RGB), height and width of an image.
	Shape() (c, h, w int)
	// Classes are the names of the labels 0, 1, and so on.
	Classes() []string
	// Image returns the c·h·w bytes of image i in the order channel, row,
	// column; 0 is black. The caller must not change them.
	Image(i int) []uint8
	// Label is the class of image i, from 0 to len(Classes())-1.
	Label(i int) int
}

// Memory is a Dataset held in memory, but for the pixels of a large one that was opened from files:
// these lie on the disk, and are read as they are needed.
type Memory struct {
	c, h, w int
	classes []string
	pixels  []uint8
	labels  []uint16
	read    func(i int) []uint8 // in the place of pixels
}

const maxClasses = layout.MaxClasses

// NewMemory makes a Dataset of pixels, the images one after another, and
// their labels. It keeps both slices. Its errors tell no label and no pixel.
func NewMemory(c, h, w int, classes []string, pixels []uint8, labels []uint16) (*Memory, error) {
	m := &Memory{c: c, h: h, w: w, classes: classes, pixels: pixels, labels: labels}
	return m.checked(len(pixels))
}

// Collect is NewMemory of the images that each adds in order. Its memory does not grow with their
// pixels: those of a large set go to a temporary file.
func Collect(c, h, w int, classes []string, labels []uint16, each func(add func(image []uint8) error) error) (*Memory, error) {
	pixels := new(spool.Buffer)
	err := each(func(image []uint8) error {
		_, err := pixels.Write(image)
		return err
	})
	if err != nil {
		return nil, err
	}
	return fromSpool(c, h, w, classes, pixels, labels)
}

// fromSpool is NewMemory of pixels that may lie on the disk.
func fromSpool(c, h, w int, classes []string, pixels *spool.Buffer, labels []uint16) (*Memory, error) {
	if pixels.Flush(); pixels.InMemory() {
		return NewMemory(c, h, w, classes, pixels.Slice(0, pixels.Len()), labels)
	}
	m := &Memory{c: c, h: h, w: w, classes: classes, labels: labels, read: func(i int) []uint8 { return pixels.Slice(i*c*h*w, c*h*w) }}
	return m.checked(pixels.Len())
}

// checked is m, whose images have so many bytes, if its parts fit.
func (m *Memory) checked(size int) (*Memory, error) {
	c, h, w, classes, labels := m.c, m.h, m.w, m.classes, m.labels
	switch {
	case c != 1 && c != 3:
		return nil, fmt.Errorf("images have %d channels; 1 (grey) and 3 (RGB) are known", c)
	case h < 1 || w < 1:
		return nil, fmt.Errorf("images of %d x %d pixels are empty", w, h)
	case size != len(labels)*c*h*w:
		return nil, fmt.Errorf("%d labels do not fit %d bytes of %d x %d x %d images", len(labels), size, c, h, w)
	case len(classes) == 0 || len(classes) > maxClasses:
		return nil, fmt.Errorf("a data set has 1 to %d classes, not %d", maxClasses, len(classes))
	}
	for _, l := range labels {
		if int(l) >= len(classes) {
			return nil, labelError(len(classes))
		}
	}
	return m, nil
}

func labelError(classes int) error {
	return fmt.Errorf("a label lies outside 0 to %d: the data have other classes than the %d declared", classes-1, classes)
}

func (m *Memory) Len() int             { return len(m.labels) }
func (m *Memory) Shape() (c, h, w int) { return m.c, m.h, m.w }
func (m *Memory) Classes() []string    { return m.classes }
func (m *Memory) Label(i int) int      { return int(m.labels[i]) }

func (m *Memory) Image(i int) []uint8 {
	if m.read != nil {
		return m.read(i)
	}
	n := m.c * m.h * m.w
	return m.pixels[i*n : (i+1)*n : (i+1)*n]
}
