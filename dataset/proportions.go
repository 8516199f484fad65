package dataset

import (
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// Scaled is the size to which Resize scales an image, before any padding.
func (t Transform) Scaled(height, width int) (h, w int) {
	h, w = t.Resize[0], t.Resize[1]
	if !t.KeepProportions || t.Fill {
		return h, w
	}
	if a, b := height*w, width*h; 100*max(a, b) <= (100+t.MaxStretch)*min(a, b) {
		return h, w
	}
	atFullWidth, atFullHeight := max((2*height*w+width)/(2*width), 1), max((2*width*h+height)/(2*height), 1)
	if atFullWidth == h || atFullHeight == w { // the proportions are Resize's, but for rounding
		return h, w
	}
	return min(atFullWidth, h), min(atFullHeight, w)
}

// extend centres an image in h x w pixels, one side of which it fills already. The margins get the median
// colours of its edges. Black bars would be a photograph's strongest edges, and repeated pixels would smear an object.
func extend(p codec.Image, h, w int) codec.Image {
	if p.H == h && p.W == w {
		return p
	}
	top, left := (h-p.H)/2, (w-p.W)/2
	out := move(p, h, w, top, left)
	for plane := range slices.Chunk(out.Pix, h*w) {
		bottom, right := top+p.H-1, left+p.W-1
		fillMargin(top, w, func(d, i int) *uint8 { return &plane[(top-d)*w+i] })
		fillMargin(h-1-bottom, w, func(d, i int) *uint8 { return &plane[(bottom+d)*w+i] })
		fillMargin(left, h, func(d, i int) *uint8 { return &plane[i*w+left-d] })
		fillMargin(w-1-right, h, func(d, i int) *uint8 { return &plane[i*w+right+d] })
	}
	return out
}

// fillMargin fills the lines at distances 1 to depth from an edge of so many pixels.
func fillMargin(depth, length int, pixel func(distance, i int) *uint8) {
	if depth == 0 {
		return
	}
	edge := make([]uint8, length)
	for i := range edge {
		edge[i] = *pixel(0, i)
	}
	median := slices.Sorted(slices.Values(edge))[length/2]
	for d := 1; d <= depth; d++ {
		for i := range edge {
			*pixel(d, i) = median
		}
	}
}
