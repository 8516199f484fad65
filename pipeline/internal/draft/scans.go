package draft

import (
	"cmp"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
)

const (
	softTissue   = "-160..240"
	otherWindows = "--window=-1350..150 for lungs, --window=-450..1050 for bone or --window=0..80 for the brain"
)

// chooseWindow is for images of more than 8 bits. The percentiles of a CT slice span air and bone,
// which leaves all soft tissue a few shades.
func (d *draft) chooseWindow() config.Window {
	if !d.vote(majority, func(t dataset.Traits) bool { return t.Hounsfield }, "whether the images are CT: declare the window, such as --window="+softTissue+" for soft tissue or "+defaultWindow) {
		return defaultWindow
	}
	d.notes = append(d.notes, "the values look like Hounsfield units of CT, so the window is "+softTissue+", for soft tissue, and all below it is black: give "+otherWindows)
	return softTissue
}

// askOfMasks refuses scans among which many files have the few values of a mask, whatever their names.
func (d *draft) askOfMasks() error {
	type file struct{ labelled, continuous bool }
	files, example := map[string]file{}, ""
	for _, images := range d.units {
		for _, t := range images {
			if f := files[t.Name]; d.found.Kind == config.KindFolder && (t.Deep || d.found.Slices.Count > 0) {
				files[t.Name] = file{f.labelled || t.Values > 1, f.continuous || t.Values == 0}
			}
		}
	}
	masks, scans := 0, 0
	for name, f := range files {
		if f.continuous {
			scans++
		} else if f.labelled {
			masks, example = masks+1, min(cmp.Or(example, name), name)
		}
	}
	if 20*masks <= len(files) || 5*scans < len(files) {
		return nil
	}
	problem := fmt.Sprintf("masks seem to lie among the scans: %s with only a few different values, such as %s. Leave them out with --ignore PATTERN (data.ignore)", terminal.Count(masks, "file"), example)
	if d.skips(config.CheckMasks) {
		d.notes = append(d.notes, "WARNING: "+problem)
		return nil
	}
	return fmt.Errorf("%s: %s, or train on them with --skip-checks %s", d.found.Folder, problem, config.CheckMasks)
}
