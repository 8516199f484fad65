package dataset

import (
	"encoding/binary"
	"math"
	"sync/atomic"

	"github.com/dploda/dploda/internal/data/codec"
)

// Foreign is what must be known of a run, beside its Transform, to make somebody else's images like its own. A run's
// Transform has only the steps that its own images needed.
type Foreign struct {
	Shape [3]int // of the run's images: channels, height and width
	// LowestIsWhite inverts the images of more than 8 bits whose files do not say which end is white, as only DICOM does.
	LowestIsWhite bool
}

// A foreignReader is safe for concurrent use.
type foreignReader struct {
	Foreign
	inverted  atomic.Int64
	depthLast []int // as in Unlabelled; arrays are read one after another
}

// transformed is Source.transformed, with the steps that this image needs beyond the run's.
func (f *foreignReader) transformed(s Source, p codec.Image) (decoded, error) {
	if f.LowestIsWhite && p.Levels != nil && !p.Levels.Photometric {
		levels := *p.Levels
		levels.Inverted = true
		p.Levels = &levels
		f.inverted.Add(1)
	}
	s.foreign = nil
	s.Transform = f.completed(s.Transform, p.Grid())
	d, err := s.transformed(p)
	if err == nil && s.Transform.Window.blanks(p) {
		d.Flags |= flagBlanked
	}
	return d, err
}

// completed returns the steps that bring an image to the run's shape. It is scaled only where the run's own steps would refuse it.
func (f Foreign) completed(t Transform, grid codec.Grid) Transform {
	t.Upright = true
	t.Channels = Grey
	if f.Shape[0] > 1 {
		t.Channels = RGB
	}
	size := t.WithinMargins(int(grid.H), int(grid.W)).Size()
	switch {
	case t.Resize[0] > 0:
	case t.Crop[0] > 0:
		if size.Y < t.Crop[0] || size.X < t.Crop[1] {
			t.Resize = t.Crop
			t.Fill = true
		}
	case t.Pad[0] > 0:
		if size.Y > t.Pad[0] || size.X > t.Pad[1] {
			t.Resize[0], t.Resize[1] = Transform{Resize: t.Pad, KeepProportions: true}.Scaled(size.Y, size.X)
		}
	default:
		t.Resize = [2]int(f.Shape[1:])
	}
	return t
}

// blanks reports whether a window that does not follow an image's values leaves nothing to see of it: it gives the image
// hardly more than one shade, or nearly all of the image but its background lies above it.
//
// Much may lie below a window that fits, as air does in CT. Source: a choice; values of 16 bits that are spread evenly lie
// above a window for 12 bits to 94 %.
func (w Window) blanks(p codec.Image) bool {
	const mostAbove = 0.9
	l := p.Levels
	if l == nil || w.Own == WindowMinMax || w.Own == WindowPercentiles {
		return false
	}
	window := [2]float64{float64(w.Low), float64(w.High)}
	if w.Own == WindowDICOM {
		window = *l.Window
	}
	smallest := math.Inf(1)
	largest := math.Inf(-1)
	var background, above int
	samples := p.Colours() * p.H * p.W
	for i := range samples {
		value := l.Value(l.Sample(binary.BigEndian.Uint16(p.Pix[2*i:])))
		if value < smallest {
			smallest = value
			background = 0
		}
		if value == smallest {
			background++
		}
		if value > window[1] {
			above++
		}
		largest = max(largest, value)
	}
	shades := shade(largest, window[0], window[1]) - shade(smallest, window[0], window[1])
	return shades <= flatness || float64(above) > mostAbove*float64(samples-background)
}
