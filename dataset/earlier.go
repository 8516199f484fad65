package dataset

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/dataset/internal/codec"
)

// A run goes on with the pixels, regions and units that it began with. This file alone knows how
// earlier releases read them, and translates that into options of today's reader.

// quirks each turn off a part of the reader.
type quirks int

const (
	literalMarks quirks = 1 << iota // annotation.Reader.Literal
	usualScouts                     // codec.Tags.UsualKind decides what is skipped
	noSeries                        // each DICOM file stands alone
	naiveScans                      // codec.Input.Naive
	uncorrected                     // codec.Image.Uncorrected
)

func (s Source) has(q quirks) bool { return s.quirks&q != 0 }

// earlierReadings are the ways in which releases may have read a source, the latest first.
func (s Source) earlierReadings() []quirks {
	const (
		upTo070 = literalMarks
		upTo060 = upTo070 | usualScouts
		upTo040 = upTo060 | noSeries | naiveScans
		upTo020 = upTo040 | uncorrected
	)
	all := []quirks{upTo060, upTo040, upTo020}
	switch {
	case s.Kind != KindFolder:
		return nil
	case s.Annotations != nil: // they came with 0.7.0
		all = []quirks{upTo070}
	case s.Layout.SkipDICOM == nil:
		all = all[1:]
	}
	return slices.DeleteFunc(all, func(q quirks) bool { return q <= s.quirks })
}

// Earlier is the data set that earlier releases made of the same files, which they refused or
// misread: for their runs to go on. It is nil if there is no other, and may have an Earlier itself.
func (o *Opened) Earlier() *Opened {
	if o.source == nil {
		return nil
	}
	then, _ := o.source.openEarlier(o.split, func(then *Opened) bool { // what they refused as a whole has no runs
		stacked := func(s series) bool { return len(s) > 1 && o.source.Layout.Slices.Count > 0 } // its files are one unit
		return slices.ContainsFunc(o.series, stacked) && then.series == nil || Sequence(nil, then, EachImage(then.Len())) != Sequence(nil, o, EachImage(o.Len()))
	})
	return then
}

// OpenEarlier is Open as earlier releases did it, for their runs to go on where Open refuses the files.
func (s Source) OpenEarlier(split Split) (*Opened, error) {
	if s.Kind != KindFolder {
		return s.Open(split)
	}
	return s.openEarlier(split, func(*Opened) bool { return true })
}

// openEarlier caches nothing, since most of what it tries is dropped.
func (s Source) openEarlier(split Split, wanted func(*Opened) bool) (then *Opened, err error) {
	s.Kept.Folder = ""
	for _, s.quirks = range s.earlierReadings() {
		if then, err = s.Open(split); err == nil && wanted(then) {
			return then, nil
		}
	}
	return nil, err
}

// asRead applies uncorrected, and FirstFormats, by which 0.1.0 left files out.
func (s Source) asRead(file string, p codec.Image) (codec.Image, error) {
	if s.FirstFormats {
		read := p.Basic && photoEnding.MatchString(file)
		if read && p.Uncorrected != nil {
			_, err := p.Uncorrected()
			read = err == nil
		}
		if !read {
			return p, errors.New("is left out by data.corrupt, as the first release left it out; data.unusable: leave_out reads it")
		}
	}
	if s.has(uncorrected) && p.Uncorrected != nil {
		return p.Uncorrected()
	}
	return p, nil
}
