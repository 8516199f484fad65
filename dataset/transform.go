package dataset

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// Transform brings images to one shape. Its steps are taken in the order of
// the fields, each where it is given; a picture is never padded, cropped or
// scaled otherwise. Sizes are height and width.
type Transform struct {
	// Upright also applies the EXIF orientation of PNG files, and of the rare JPEG files whose
	// orientation is ignored otherwise. All other files are turned upright without it.
	Upright bool
	// CropMargins are cut off at the top, bottom, left and right, in percent of the height or width.
	CropMargins [4]float64
	// Window makes 8 bits a channel of images that have more.
	Window Window
	// Background is White or Black: what lies behind transparent pixels. Without it such images
	// are refused.
	Background string
	// Channels is Grey, which makes RGB grey by luma (ITU-R BT.601), RGB, which
	// repeats grey three times, or "", which leaves the channels as they are.
	Channels string
	// Resize scales: along an axis that shrinks, a pixel is the mean of the
	// area it covers; along one that grows, it is interpolated linearly between
	// pixel centres. The arithmetic is exact up to
	// one rounding to the nearest byte, so all machines agree.
	Resize [2]int
	// KeepProportions makes Resize scale both axes alike, and fill the margins with the colours of the image's edges.
	KeepProportions bool
	// Crop keeps the middle; where it cannot be in the middle, half a pixel
	// further up and left.
	Crop [2]int
	// Pad puts the image into the middle, black around it.
	Pad [2]int
	// MaxStretch exempts an image from KeepProportions if stretching one side by at most so many percent fills the margins.
	MaxStretch int
	// Fill makes Resize keep the largest central part of an image that has its proportions, so that there are no margins.
	Fill bool
}

// The values of Transform.Channels.
const (
	Grey = "grey"
	RGB  = "rgb"
)

// Apply transforms the images of d. It fails if one of them is too small for
// the crop or too large for the pad.
func (t Transform) Apply(d Dataset) (*Memory, error) {
	c, h, w := d.Shape()
	b := builder{transform: t}
	for i := range d.Len() {
		if err := b.add(codec.Image{C: c, H: h, W: w, Pix: d.Image(i)}, d.Label(i)); err != nil {
			return nil, fmt.Errorf("an image %w", err)
		}
	}
	return b.memory(d.Classes())
}

// apply transforms one picture. Its error goes on a sentence that begins with
// the picture's name; it depends on this picture alone.
func (t Transform) apply(p codec.Image) (codec.Image, error) {
	if p.Others != nil {
		return t.applyToSequences(p)
	}
	if t.Upright && p.Orientation != 0 {
		p = p.Upright(p.Orientation)
	}
	p, err := t.Window.apply(t.cropMargins(p))
	if err != nil {
		return p, err
	}
	if p, err = flatten(p, t.Background); err != nil {
		return p, err
	}
	switch {
	case t.Channels == Grey && p.C == 3:
		p = toGrey(p)
	case t.Channels == RGB && p.C == 1:
		p = toRGB(p)
	}
	if h, w := t.Resize[0], t.Resize[1]; h > 0 && (h != p.H || w != p.W) {
		if kh, kw := t.Kept(p.H, p.W); kh != p.H || kw != p.W {
			p = centre(p, kh, kw)
		}
		ih, iw := t.Scaled(p.H, p.W)
		p = extend(resize(p, ih, iw), h, w)
	}
	if h, w := t.Crop[0], t.Crop[1]; h > 0 {
		if h > p.H || w > p.W {
			return p, fmt.Errorf("has %d x %d pixels, too few for the crop to %d x %d: give data.transform a resize, or a smaller crop", p.W, p.H, w, h)
		}
		p = centre(p, h, w)
	}
	if h, w := t.Pad[0], t.Pad[1]; h > 0 {
		if h < p.H || w < p.W {
			return p, fmt.Errorf("has %d x %d pixels, too many for the pad to %d x %d: give data.transform a resize or a crop, or a larger pad", p.W, p.H, w, h)
		}
		p = move(p, h, w, (h-p.H)/2, (w-p.W)/2)
	}
	return p, nil
}

// centre crops an image to its central h x w pixels.
func centre(p codec.Image, h, w int) codec.Image {
	return move(p, h, w, -((p.H - h) / 2), -((p.W - w) / 2))
}

// move puts a picture's corner at row top and column left of h x w black
// pixels.
func move(p codec.Image, h, w, top, left int) codec.Image {
	out := codec.Image{C: p.C, H: h, W: w, Pix: make([]uint8, p.C*h*w)}
	paste(out.Pix, h, w, p.Pix, p.H, p.W, p.C, top, left)
	return out
}

// paste copies the part of src that lies in dst when its corner is at row
// top and column left of dst.
func paste(dst []uint8, h, w int, src []uint8, h0, w0, c, top, left int) {
	for ch := range c {
		for y := max(0, top); y < min(h, top+h0); y++ {
			x0, x1 := max(0, left), min(w, left+w0)
			copy(dst[(ch*h+y)*w+x0:(ch*h+y)*w+x1], src[(ch*h0+y-top)*w0+x0-left:])
		}
	}
}

func toGrey(p codec.Image) codec.Image {
	n := p.H * p.W
	out := codec.Image{C: 1, H: p.H, W: p.W, Pix: make([]uint8, n)}
	for i := range out.Pix {
		r, g, b := int(p.Pix[i]), int(p.Pix[n+i]), int(p.Pix[2*n+i])
		out.Pix[i] = uint8((299*r + 587*g + 114*b + 500) / 1000)
	}
	return out
}

func toRGB(p codec.Image) codec.Image {
	return codec.Image{C: 3, H: p.H, W: p.W, Pix: slices.Concat(p.Pix, p.Pix, p.Pix)}
}
