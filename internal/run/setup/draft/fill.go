package draft

import (
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// aboutFill tells the owner what --fill cuts off, if it was given or if most images get margins
// without it. Otherwise it returns nil.
func (d *draft) aboutFill() error {
	if d.transform.Resize == nil {
		return nil
	}
	box := [2]int(d.transform.Resize)
	frame := box
	if d.transform.Pad != nil && d.Resize == [2]int{} {
		frame = [2]int(d.transform.Pad)
	}
	padded, cut := 0, 0.0
	for _, s := range d.found.Sizes {
		if h, w := d.scaling(box).Scaled(s.Height, s.Width); [2]int{h, w} != box || max(frame[0]-h, frame[1]-w) > maxPadding {
			padded += s.Images
		}
		h, w := dataset.Transform{Resize: frame, Fill: true}.Kept(s.Height, s.Width)
		cut += float64(s.Images) * (1 - float64(h*w)/float64(s.Height*s.Width))
	}
	loss := fmt.Sprintf("cuts off %.0f %% of an image on average", 100*cut/float64(d.found.Images))
	switch {
	case d.Fill:
		return problem.Aside.New("--fill keeps the centre, and " + loss)
	case 2*padded > d.found.Images:
		return problem.Margins.Errorf("%d of %s get margins, which the run would learn to draw: give --fill to fill the frame and crop the centre, which %s",
			padded, terminal.Count(d.found.Images, "image"), loss)
	}
	return nil
}
