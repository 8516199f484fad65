package dataset

import (
	"image"
	"math"

	"github.com/dploda/dploda/internal/data/codec"
)

// WithinMargins is the part of an image that CropMargins leaves: at least one pixel. Margins are rounded up.
func (t Transform) WithinMargins(height, width int) image.Rectangle {
	span := func(side int, before, after float64) (from, to int) {
		pixels := func(percent float64) int { return max(int(math.Ceil(percent*float64(side)/100)), 0) }
		from = min(pixels(before), side-1)
		return from, max(side-pixels(after), from+1)
	}
	top, bottom := span(height, t.CropMargins[0], t.CropMargins[1])
	left, right := span(width, t.CropMargins[2], t.CropMargins[3])
	return image.Rect(left, top, right, bottom)
}

// cropMargins keeps the depth, so that a banner does not count in an image's own window.
func (t Transform) cropMargins(p codec.Image) codec.Image {
	if t.CropMargins == [4]float64{} {
		return p
	}
	box, depth, out := t.WithinMargins(p.H, p.W), p.Depth(), p
	out.H, out.W = box.Dy(), box.Dx()
	out.Pix = make([]uint8, p.C*out.H*out.W*depth)
	paste(out.Pix, out.H, out.W*depth, p.Pix, p.H, p.W*depth, p.C, -box.Min.Y, -box.Min.X*depth)
	return out
}
