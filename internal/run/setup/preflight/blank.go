package preflight

import (
	"fmt"
	"image"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// faint is the largest contrast of a blank image: that of 12-bit values in a window for 16 bits.
const faint = 16

// blankImages finds that half of the images are blank.
func (d Data) blankImages() *problem.Problem {
	blank := 0
	for i := range d.Images.Len() {
		if d.contrast(i) <= faint {
			blank++
		}
	}
	if 2*blank < d.Images.Len() {
		return nil
	}
	return d.blank("the images", fmt.Sprintf("%d of %s have hardly more than one shade", blank, terminal.Count(d.Images.Len(), "image")))
}

// blankClass finds that nearly all images of a class have no contrast at all. A faint class, such as open sea or an
// empty slide, is ordinary.
func (d Data) blankClass() *problem.Problem {
	classes := d.Images.Classes()
	all, constant := make([]int, len(classes)), make([]int, len(classes))
	for i := range d.Images.Len() {
		label := d.Images.Label(i)
		if all[label]++; d.contrast(i) == 0 {
			constant[label]++
		}
	}
	for label, name := range classes {
		if 10*constant[label] <= 9*all[label] {
			continue
		}
		if d.blankImages() != nil { // which says it of all
			return nil
		}
		return d.blank("the images of a class", fmt.Sprintf("%d of %s of %q have one shade", constant[label], terminal.Count(all[label], "image"), name))
	}
	return nil
}

func (d Data) blank(which, evidence string) *problem.Problem {
	p := &problem.Problem{Cause: which + " are blank as the run would see them", Evidence: evidence, Remedy: blankRemedy(d.Config.Transform)}
	if d.Config.Transform.Window != "" {
		p.Settings = problem.Keys("data.transform.window")
	}
	if d.Config.Transform.Background != "" {
		p.Settings = append(p.Settings, problem.Setting{Key: "data.transform.background"})
	}
	return p
}

// blankRemedy names the steps of the transform that can erase an image.
func blankRemedy(t config.Transform) string {
	var remedies []string
	if t.Window != "" {
		remedies = append(remedies, fmt.Sprintf("choose a data.transform.window that spans their values in the place of %s", t.Window))
	}
	if t.Background != "" {
		remedies = append(remedies, fmt.Sprintf("choose the other data.transform.background if they are drawn in %s", t.Background))
	}
	if t.CropMargins != "" {
		remedies = append(remedies, "narrow data.transform.crop_margins")
	}
	if t.Crop != nil {
		remedies = append(remedies, "widen data.transform.crop")
	}
	if remedies == nil {
		return "check whether their values were cut when the files were converted, or whether scaling them down erases thin lines"
	}
	return strings.Join(remedies, ", or ")
}

// contrast is the difference between an image's largest and smallest value, without its padding.
func (d Data) contrast(i int) int {
	c, h, w := d.Images.Shape()
	pixels := d.Images.Image(i)
	box := unpadded(d.Config.Transform, pixels, h, w)
	low, high := uint8(255), uint8(0)
	for channel := range c {
		for y := box.Min.Y; y < box.Max.Y; y++ {
			for _, v := range pixels[(channel*h+y)*w:][box.Min.X:box.Max.X] {
				low, high = min(low, v), max(high, v)
			}
		}
	}
	return max(int(high)-int(low), 0)
}

// unpadded is the part of an image that the transform's padding surrounds.
func unpadded(t config.Transform, pixels []uint8, h, w int) image.Rectangle {
	centred := func(size []int) image.Rectangle {
		return image.Rect(0, 0, size[1], size[0]).Add(image.Pt(w-size[1], h-size[0]).Div(2))
	}
	switch {
	case t.Pad == nil:
		return image.Rect(0, 0, w, h)
	case t.Crop != nil:
		return centred(t.Crop)
	case t.Resize != nil:
		return centred(t.Resize)
	}
	return nonBlack(pixels, h, w) // each file has its own size
}

// nonBlack is the bounding box of the pixels that are not black.
func nonBlack(pixels []uint8, h, w int) (box image.Rectangle) {
	for row := range len(pixels) / w {
		line, left, right := pixels[row*w:][:w], 0, w
		for left < right && line[left] == 0 {
			left++
		}
		for left < right && line[right-1] == 0 {
			right--
		}
		box = box.Union(image.Rect(left, row%h, right, row%h+1))
	}
	return box
}
