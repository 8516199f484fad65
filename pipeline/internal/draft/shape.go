package draft

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/pretrained"
)

// channels is 1 if nearly all images are grey.
func (d *draft) channels() int {
	if grey := d.found.Channels[1] + d.found.Colourless; 100*grey < nearlyAll*d.found.Images {
		return 3
	}
	return 1
}

// nearlyAll is the share of the images, in percent, whose common size or lack of colour stands for all.
const nearlyAll = 95

// typicalSize is the size of nearly all images or, with uniform false, the median of their
// heights and of their widths. The config will tell it: a single image must not decide it.
func typicalSize(sizes []dataset.Size) (typical dataset.Size, uniform bool) {
	var heights, widths []int
	for _, s := range sizes {
		heights = append(heights, slices.Repeat([]int{s.Height}, s.Images)...)
		widths = append(widths, slices.Repeat([]int{s.Width}, s.Images)...)
	}
	if 100*sizes[0].Images >= nearlyAll*len(heights) {
		return sizes[0], true
	}
	slices.Sort(heights)
	slices.Sort(widths)
	return dataset.Size{Height: heights[len(heights)/2], Width: widths[len(widths)/2]}, false
}

// maxPadding is how many pixels a side may be too short to be padded only.
const maxPadding = 4

// proportions, width over height, are those that images of many sizes are brought to: few,
// so that one image more hardly ever leads to another.
var proportions = []float64{1. / 2, 3. / 4, 1, 4. / 3, 2}

// fitImages chooses the transform to the base's shape. What it does to a file of another
// size or colour than most is always said, whether there is such a file or not.
func (d *draft) fitImages() (err error) {
	own, multiple := d.base.Traits.Image, d.base.SideMultiple()
	c, h, w := own[0], own[1], own[2]
	if d.base.Resizable() {
		c = min(d.base.Codec().Source().C, d.channels())
	}
	if d.Size != 0 {
		if h, w = d.Size, d.Size; d.Size < 2*multiple || d.Size > maxSize || d.Size%multiple != 0 {
			return fmt.Errorf("--size must be a multiple of %d from %d to %d for base %s, not %d", multiple, 2*multiple, maxSize, d.base.Source, d.Size)
		}
	}
	say := func(format string, args ...any) { d.fitting = append(d.fitting, fmt.Sprintf(format, args...)) }
	files := d.found.Kind == config.KindFolder // each may be unlike the others
	d.transform.Upright = files
	if 2*d.found.Deep > d.found.Images {
		d.transform.Window = config.WindowMinMax
		say("each image's smallest value becomes black and its largest white; one window for all, such as 0..4095, keeps them comparable (docs/formats.md)")
	}
	if 2*d.found.Transparent > d.found.Images {
		d.transform.Background = dataset.White
		say("white lies behind transparent pixels")
	}
	other := 4 - c // of 1 and 3
	if files || d.found.Channels[other] > 0 {
		d.transform.Channels = map[int]string{1: dataset.Grey, 3: dataset.RGB}[c]
		switch {
		case c == 3:
			say("grey images become RGB")
		case own[0] == 1:
			say("colours become grey, since the base is grey; %s keeps them", pretrained.General)
		default:
			say("nearly all images are grey, and the others become so")
		}
	}
	rh, rw := d.size.Height, d.size.Width
	if short := max(h-rh, w-rw); !d.uniform || rh > h || rw > w || short > maxPadding {
		ratio := float64(rw) / float64(rh)
		if !d.uniform {
			ratio = slices.MinFunc(proportions, func(a, b float64) int {
				return cmp.Compare(math.Abs(math.Log(a/ratio)), math.Abs(math.Log(b/ratio)))
			})
		}
		height := min(float64(h), float64(w)/ratio)
		rh, rw = rounded(height, h), rounded(height*ratio, w)
	}
	if files || rh != d.size.Height || rw != d.size.Width {
		d.transform.Resize = []int{rh, rw}
		say("what is not %dx%d (height x width) is scaled to it", rh, rw)
	}
	if d.base.Resizable() { // no more padding than the network needs
		h, w = max((rh+multiple-1)/multiple, 2)*multiple, max((rw+multiple-1)/multiple, 2)*multiple
	}
	if rh != h || rw != w {
		d.transform.Pad = []int{h, w}
		say("black around it makes %dx%d", h, w)
	}
	if own != [3]int{c, h, w} {
		d.image = []int{c, h, w}
	}
	d.base, err = d.base.For(d.image)
	return err
}

// maxSize bounds --size. Time grows with its square, and larger images need a latent base.
const maxSize = 256

// rounded is x to the nearest, from 1 to limit.
func rounded(x float64, limit int) int { return min(max(int(math.Round(x)), 1), limit) }

// baseProblems are for the owner alone.
func (d *draft) baseProblems() (all []string) {
	i := d.base.Traits.Image
	if i[0] < d.channels() {
		all = append(all, fmt.Sprintf("the base %s is for grey images: much of your images is lost; %s keeps their colours", d.base.Source, pretrained.General))
	}
	if 2*i[1] < d.size.Height || 2*i[2] < d.size.Width {
		all = append(all, fmt.Sprintf("the images are scaled to %dx%d: much of your images is lost; crop them to what matters, give --size 64, or make a latent base for up to 512 pixels (docs/latents.md)", i[1], i[2]))
	}
	return all
}
