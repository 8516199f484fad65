package dataset

import (
	"cmp"

	"github.com/dploda/dploda/internal/data/codec"
)

// Census counts the files, or images of an array, that speak against training on a data set as it is.
// It is for the owner alone.
type Census struct {
	Files      int
	Continuous int      // with continuous tones, as photographs and scans have
	Masks      Examples // with the pixels of a segmentation mask
	Scouts     Examples // DICOM localizers, screen saves and segmentations
	BurnedIn   Examples // whose DICOM tags declare text in the pixels
	Unstacked  Examples // that are neither a volume nor one of a series of several
	Single     Examples // those among Unstacked that are a whole unit
}

// Examples are a number of files, and the name of the first.
type Examples struct {
	Count int
	First string
}

func (e *Examples) addIf(is bool, name string) {
	if is {
		e.Count, e.First = e.Count+1, cmp.Or(e.First, name)
	}
}

// Census decodes no image again.
func (o *Opened) Census(units *Units) (c Census) {
	tags, inSeries, alone := map[string]codec.Tags{}, map[string]bool{}, make([]bool, o.Len())
	for unit := range units.Len() {
		images := units.Images(unit)
		alone[images[0]] = len(images) == 1
	}
	for _, f := range o.dicom {
		tags[f.file] = f.Tags
	}
	for _, s := range o.series {
		for _, f := range s {
			inSeries[f.file] = len(s) > 1
		}
	}
	var flags uint8 // of a file's slices so far
	for i, own := range o.flags {
		name := o.name(i)
		if flags |= own; i+1 < len(o.Names) && o.Names[i+1] == name {
			continue
		}
		if c.Files++; flags&flagContinuous != 0 {
			c.Continuous++
		}
		kind, unstacked := tags[name].Kind, flags&flagVolume == 0 && !inSeries[name]
		c.Masks.addIf(flags&(flagMask|flagContinuous) == flagMask, name)
		c.Scouts.addIf(kind == codec.Localizer || kind == codec.ScreenSave || kind == codec.Segmentation, name)
		c.BurnedIn.addIf(tags[name].BurnedIn, name)
		c.Unstacked.addIf(unstacked, name)
		c.Single.addIf(unstacked && alone[i], name)
		flags = 0
	}
	return c
}
