package dataset

import (
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// Kept is the size of the central part of an image that Resize scales: all of it, unless Fill is set.
func (t Transform) Kept(height, width int) (h, w int) {
	h, w = t.Resize[0], t.Resize[1]
	if !t.Fill || h == 0 {
		return height, width
	}
	return min(max((2*width*h+w)/(2*w), 1), height), min(max((2*height*w+h)/(2*h), 1), width)
}

// PreviewFill shows what Transform.Fill cuts off the images with these indices: each whole, on white
// and in the data set's shape, with the cut parts dimmed.
func (o *Opened) PreviewFill(indices []int) (map[int][]uint8, error) {
	previews := map[int][]uint8{}
	for _, i := range indices {
		previews[i] = o.Image(i) // if it was not transformed
	}
	if o.again == nil {
		return previews, nil
	}
	originals, err := o.again()
	if err != nil {
		return nil, errChanged
	}
	defer originals.close()
	_, h, w := o.Shape()
	last := -1
	for image, file := range imagesInFiles(o.Len(), o.Names) {
		if previews[image] == nil || file == last {
			continue
		}
		last = file
		var failed error
		err := originals.with(file, func(i int, p codec.Image) {
			if previews[i] != nil && failed == nil {
				previews[i], failed = o.transform.previewFill(p, h, w)
			}
		})
		if err != nil || failed != nil {
			return nil, errChanged
		}
	}
	return previews, nil
}

func (t Transform) previewFill(p codec.Image, h, w int) ([]uint8, error) {
	fill := Transform{Resize: [2]int{h, w}, Fill: true}
	if t.Fill {
		fill.Resize = t.Resize
	}
	p, err := Transform{Upright: t.Upright, CropMargins: t.CropMargins, Window: t.Window, Background: t.Background, Channels: t.Channels}.apply(p)
	if err != nil {
		return nil, err
	}
	ih, iw := Transform{Resize: [2]int{h, w}, KeepProportions: true}.Scaled(p.H, p.W)
	kh, kw := fill.Kept(ih, iw)
	whole := resize(p, ih, iw)
	kept := centre(whole, kh, kw)
	for i, v := range whole.Pix {
		whole.Pix[i] = 64 + v/4 // grey, so that it shows on dark and on light images
	}
	paste(whole.Pix, ih, iw, kept.Pix, kh, kw, p.C, (ih-kh)/2, (iw-kw)/2)
	preview := slices.Repeat([]uint8{255}, p.C*h*w)
	paste(preview, h, w, whole.Pix, ih, iw, p.C, (h-ih)/2, (w-iw)/2)
	return preview, nil
}
