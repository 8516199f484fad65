package draft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/model/pretrained"
)

const (
	maxPadding    = 4   // pixels by which a side may be too short for the image to be padded and not scaled
	maxStretch    = 25  // percent by which a side is stretched rather than given thin margins, which would be learnt as edges
	slightStretch = 4   // percent, which nobody sees
	maxPixelSize  = 64  // the longest side that a small base draws well by itself
	usualSize     = 128 // images keep their size up to this longer side, unless --size says otherwise
	maxSize       = 256 // bounds --size: time grows with its square
	maxResize     = 512 // bounds --resize, as a config does

	defaultWindow = "0.5%..99.5%"
)

// fitImages chooses the transform and the shape at which the base works. For image files it always
// sets channels and size, so that the config does not tell whether some file is unlike the others.
func (d *draft) fitImages() error {
	d.transform.CropMargins = config.Margins(d.CropMargins)
	d.chooseTones()
	own, multiple, c := d.base.Traits.Image, d.base.SideMultiple(), d.chooseChannels()
	files := d.found.Kind == config.KindFolder
	d.transform.Upright = files
	if files || d.found.Channels[c] == 0 || d.Channels != "" {
		d.transform.Channels = map[int]string{1: dataset.Grey, 3: dataset.RGB}[c]
	}
	box, canvas, err := d.chooseSize()
	if err != nil {
		return err
	}
	d.box = box
	if image := [3]int{c, canvas[0], canvas[1]}; image != own || d.base.Text != nil { // whose config.json may state a wrong size
		d.image = image[:]
	}
	if side := max(own[1], own[2]); d.enlarges() && 2*max(canvas[0], canvas[1]) >= 3*side {
		for _, n := range scaled(canvas, [2]int{side, side}) {
			d.thumbnail = append(d.thumbnail, max((n+multiple/2)/multiple, 2)*multiple)
		}
		if max(canvas[0], canvas[1]) > maxSize {
			return terminal.Public(fmt.Errorf("--resize must have sides of at most %d for base %s; larger images need a latent base (docs/bases.md#latent-bases)", maxSize, d.base.Source))
		}
	}
	d.notes = slices.Concat(d.notes, d.aboutSizes(box, canvas))
	for _, note := range d.run().AboutPrompts() {
		d.notes = append(d.notes, problem.PoorPrompts.New(note))
	}
	d.base, err = d.base.ForThumbnails(d.image, d.thumbnail)
	return err
}

// chooseSize gives the transform the steps that decide the size. Images fill the box, and are padded to the canvas.
func (d *draft) chooseSize() (box, canvas [2]int, _ error) {
	if d.inheritsSize {
		box, canvas = d.inheritSize()
		return box, canvas, nil
	}
	own, multiple := d.base.Traits.Image, d.base.SideMultiple()
	canvas = [2]int{own[1], own[2]}
	least, most := 2*multiple, maxSize
	if d.base.Text != nil {
		least, most = multiple, maxResize
	}
	if d.Size != 0 {
		if canvas = [2]int{d.Size, d.Size}; d.Size < least || d.Size > most || d.Size%multiple != 0 {
			return box, canvas, terminal.Public(fmt.Errorf("--size must be a multiple of %d from %d to %d for base %s, not %d", multiple, least, most, d.base.Source, d.Size))
		}
	} else if d.Resize == [2]int{} && d.enlarges() {
		if side := d.chooseSide(); side != max(own[1], own[2]) {
			canvas = [2]int{side, side}
		}
	}
	box = d.chooseBox(canvas)
	if d.found.Kind == config.KindFolder || d.found.Slices.Count > 0 || box != sizeOf(d.units[0][0]) {
		d.transform.Resize = slices.Clone(box[:])
		d.transform.Fill = d.Fill
		if !d.Fill && d.found.Slices.Plane != config.AllPlanes { // across thick slices, pixels are far from square
			d.transform.KeepProportions, d.transform.MaxStretch = true, maxStretch
		}
	}
	if d.base.Resizable() || d.base.Text != nil { // no more padding than the network needs
		for i, side := range box {
			canvas[i] = max((side+multiple-1)/multiple*multiple, least)
		}
	}
	if box != canvas {
		d.transform.Resize = slices.Clone(box[:]) // even for arrays of this size, since a recipient's images may have another
		d.transform.Pad = slices.Clone(canvas[:])
	}
	return box, canvas, nil
}

// chooseSide returns the longer side of the synthetic images: the one that most images have, up to usualSize.
// Where they differ, it is the largest round size that most reach, since their median would hang on a few units.
func (d *draft) chooseSide() int {
	own := max(d.base.Traits.Image[1], d.base.Traits.Image[2])
	multiple := d.base.SideMultiple()
	limit := max(usualSize/multiple*multiple, own)
	fitted := func(side int) int { return min(max((side+multiple-1)/multiple, 2)*multiple, limit) }
	sideOf := func(t dataset.Traits) int {
		if d.Fill { // which keeps the central square
			return fitted(min(t.Height, t.Width))
		}
		return fitted(max(t.Height, t.Width))
	}
	question := func(side int) error {
		return problem.RareSize.Errorf("the size of the synthetic images: declare it with --size, such as %d", side)
	}

	votes := tally(d.units, sideOf)
	commonest := slices.MaxFunc(slices.Collect(maps.Keys(votes)), func(a, b int) int {
		return cmp.Or(cmp.Compare(votes[a], votes[b]), cmp.Compare(a, b))
	})
	if d.vote(majority, func(t dataset.Traits) bool { return sideOf(t) == commonest }, question(commonest)) {
		return commonest
	}
	for _, round := range []int{96, 64, 48} { // if most had usualSize, it would be the commonest
		side := fitted(round)
		if side > own && d.vote(majority, func(t dataset.Traits) bool { return sideOf(t) >= side }, question(side)) {
			return side
		}
	}
	return own
}

func (d *draft) chooseTones() {
	t := &d.transform
	t.Window, t.Background = config.Window(d.Window), d.Background
	if t.Window == "" && d.vote(majority, func(t dataset.Traits) bool { return t.Deep }, problem.Deep.New("whether the images need a window: declare one with --window, such as "+defaultWindow)) {
		t.Window = d.chooseWindow()
	}
	t.Photometric = d.choosePhotometric()
	question := problem.Transparent.New("what lies behind transparent pixels: declare it with --background white or black")
	if t.Background == "" && d.vote(majority, func(t dataset.Traits) bool { return t.Transparent }, question) {
		t.Background = dataset.White
		if d.vote(majority, func(t dataset.Traits) bool { return t.Light }, question) {
			t.Background = dataset.Black
		}
	}
}

func (d *draft) chooseChannels() int {
	colour := func(t dataset.Traits) bool { return t.Colour }
	_, _, hasUnits := d.transform.Window.Values() // which only grey files can state
	switch {
	case d.Channels == dataset.RGB, d.Channels == "" && config.Slices(d.found.Slices).ChannelNames() != nil:
		return 3
	case d.Channels == dataset.Grey:
		return 1
	case d.base.Codec().Source().C == 1 || !d.base.Resizable() && !(d.base.Text != nil && hasUnits):
		c := d.base.Traits.Image[0]
		if c == 1 && tally(d.units, colour)[true] > 0 {
			d.notes = append(d.notes, problem.GreyBase.Errorf("the base %s is for grey images, so colours are lost; %s keeps them", d.base.Source, pretrained.General))
		}
		return c
	case d.vote(1-nearlyAll, colour, problem.RareColour.New("whether the synthetic images are in colour: declare it with --channels grey or rgb")):
		return 3
	}
	return 1
}

// chooseBox is the height and width within the canvas that nearly all images fill, or else the canvas.
func (d *draft) chooseBox(canvas [2]int) [2]int {
	if d.Resize != [2]int{} {
		return d.Resize
	}
	if d.Fill {
		return canvas
	}
	boxOf := func(t dataset.Traits) [2]int {
		if dh, dw := canvas[0]-t.Height, canvas[1]-t.Width; min(dh, dw) >= 0 && max(dh, dw) <= maxPadding {
			return sizeOf(t)
		}
		box, multiple := scaled(sizeOf(t), canvas), d.base.SideMultiple()
		for i, side := range box { // a slight stretch, since padding would leave a black line in every image
			if rounded := (side + multiple - 1) / multiple * multiple; 100*(rounded-side) <= slightStretch*side {
				box[i] = rounded
			}
		}
		return box
	}
	votes := tally(d.units, boxOf)
	box := slices.MaxFunc(slices.Collect(maps.Keys(votes)), func(a, b [2]int) int {
		return cmp.Or(cmp.Compare(votes[a], votes[b]), slices.Compare(a[:], b[:]))
	})
	question := problem.RareSize.Errorf("the size of the synthetic images: declare it with --resize HEIGHTxWIDTH, such as %dx%d", box[0], box[1])
	if box != canvas && d.vote(nearlyAll, func(t dataset.Traits) bool { return boxOf(t) == box }, question) {
		return box
	}
	return canvas
}

// scaling is how the config brings images into a box.
func (d *draft) scaling(box [2]int) dataset.Transform {
	return dataset.Transform{Resize: box, KeepProportions: !d.Fill, MaxStretch: maxStretch, Fill: d.Fill}
}

func sizeOf(t dataset.Traits) [2]int { return [2]int{t.Height, t.Width} }

// scaled is an image's size once it is fitted into a box.
func scaled(size, box [2]int) [2]int {
	h, w := dataset.Transform{Resize: box, KeepProportions: true}.Scaled(size[0], size[1])
	return [2]int{h, w}
}

// aboutSizes tells the owner what scaling and padding do to the images.
func (d *draft) aboutSizes(box, canvas [2]int) (notes problem.Notes) {
	// note speaks of the images of which something holds, with the commonest size among them.
	note := func(holds func(from, to [2]int) bool, kind problem.Kind, effect, remedy string) {
		images, example := 0, ""
		for _, s := range d.found.Sizes {
			from := [2]int{s.Height, s.Width}
			h, w := d.scaling(box).Scaled(s.Height, s.Width)
			if to := [2]int{h, w}; holds(from, to) {
				images += s.Images
				example = cmp.Or(example, fmt.Sprintf("%dx%d is scaled to %dx%d", from[0], from[1], to[0], to[1]))
			}
		}
		if 10*images > d.found.Images {
			notes = append(notes, kind.Errorf("%s will %s (%s): %s", terminal.Count(images, "image"), effect, example, remedy))
		}
	}
	side, onPixels := max(canvas[0], canvas[1]), d.base.Autoencoder == nil
	sharper := "crop them to what matters"
	if side < maxSize && d.enlarges() && d.Resize == [2]int{} {
		sharper += fmt.Sprintf(", or give a larger --size, up to %d, which takes longer", maxSize)
	}
	note(func(from, to [2]int) bool { return max(from[0], from[1]) > 2*max(to[0], to[1]) }, problem.Shrunk, "lose much detail", sharper)
	note(func(from, to [2]int) bool { return 2*max(from[0], from[1]) <= max(to[0], to[1]) }, problem.Enlarged, "be enlarged", "that adds time and noise, and no detail; a smaller --size avoids it")
	note(func(from, to [2]int) bool {
		fitted := scaled(from, box)
		return !d.Fill && 100*to[0]*to[1] > (100+slightStretch)*fitted[0]*fitted[1]
	},
		problem.Reshaped, fmt.Sprintf("be stretched by up to %d %%", maxStretch), "that avoids thin margins; where exact proportions matter, set data.transform.max_stretch to 0")
	note(func(_, to [2]int) bool { return 4*to[0]*to[1] <= 3*canvas[0]*canvas[1] },
		problem.Reshaped, fmt.Sprintf("be padded to %dx%d, to keep the proportions", canvas[0], canvas[1]), "synthetic images will have such borders too")
	if own := d.base.Traits.Image; onPixels && d.thumbnail == nil && side > max(maxPixelSize, own[1], own[2]) {
		notes = append(notes, problem.TooLarge.Errorf("WARNING: the base %s was trained on %dx%d pixels. Beyond %d a run is slow and its images are poor: take a smaller size, or a latent base (docs/bases.md#latent-bases)",
			d.base.Source, own[1], own[2], maxPixelSize))
	}
	return notes
}
