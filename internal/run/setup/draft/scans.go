package draft

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/inputs/config"
)

const (
	softTissue   = "-160..240"
	otherWindows = "--window=-1350..150 for lungs, --window=-450..1050 for bone or --window=0..80 for the brain"
)

// chooseWindow is for images of more than 8 bits. The percentiles of a CT slice span air and bone,
// which leaves all soft tissue a few shades.
func (d *draft) chooseWindow() config.Window {
	if !d.vote(majority, func(t dataset.Traits) bool { return t.Hounsfield }, problem.MaybeCT.New("whether the images are CT: declare the window, such as --window="+softTissue+" for soft tissue or "+defaultWindow)) {
		return defaultWindow
	}
	d.notes = append(d.notes, problem.CT.New("the values look like Hounsfield units of CT, so the window is "+softTissue+", for soft tissue, and all below it is black: give "+otherWindows))
	return softTissue
}

// choosePhotometric matters only within a fixed window, where synthetic images can have original values.
func (d *draft) choosePhotometric() string {
	if _, _, fixed := d.transform.Window.Values(); d.Photometric != "" || !fixed {
		return d.Photometric
	}
	question := problem.MaybeInverted.New("whether the lowest value is white: declare --photometric MONOCHROME1 if it is, or else MONOCHROME2")
	if d.vote(majority, func(t dataset.Traits) bool { return t.Inverted }, question) {
		return config.Monochrome1
	}
	return ""
}
