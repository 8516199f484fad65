package dataset

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Shades are what Survey tells of the images' values.
type Shades struct {
	Deep        int `json:"deep,omitempty"`        // images with more than 8 bits a channel
	Transparent int `json:"transparent,omitempty"` // images with transparent pixels
	// Colourless are grey images that are stored in colours, as many programs save them.
	Colourless int `json:"colourless,omitempty"`
	// Lying counts the unrotated images, whose EXIF orientation only Transform.Upright applies;
	// FirstLying is one of them. The survey shows them upright.
	Lying      int    `json:"lying,omitempty"`
	FirstLying string `json:"first_lying,omitempty"`
	// Flat counts the images of hardly more than one shade, of which FirstFlat is one.
	Flat      int    `json:"flat,omitempty"`
	FirstFlat string `json:"first_flat,omitempty"`
	// FirstPartial is a NIfTI file of several volumes, of which only the first is read.
	FirstPartial string `json:"first_partial,omitempty"`
}

// flatness is how far apart the shades of a flat image may be: values of 12 bits in a window for
// 16 come to no more.
const flatness = 16

// leastToSee is how many pixels an image has in which there is something to see.
const leastToSee = 64

// summary is what a survey counts of an image.
type summary struct {
	H, W, Colours int
	Sum           [sha256.Size]byte // of its pixels
	Tone          tone
	Unrotated     bool // only Transform.Upright turns it; the summary is of the upright image
	Grid          codec.Grid
}

func summarize(p codec.Image) summary {
	unrotated, grid := p.Orientation != 0, p.Grid()
	if unrotated {
		p = p.Upright(p.Orientation)
	}
	sum := sha256.New()
	sum.Write(words("pixels", uint64(p.C), uint64(p.H), uint64(p.W)))
	sum.Write(p.Pix)
	s := summary{p.H, p.W, p.Colours(), [sha256.Size]byte(sum.Sum(nil)), toneOf(p), unrotated, grid}
	for _, other := range p.Others {
		s.Colours = 3
		s.Tone.Deep = s.Tone.Deep || other.Levels != nil
		s.Tone.Hounsfield = false // a fixed window would not suit the other sequences
	}
	return s
}

// tone is what Shades counts of one image.
type tone struct {
	Deep, Transparent, Colourless, Light bool
	Hounsfield, Inverted, Partial        bool
	Values                               int    // Traits.Values
	Flat                                 string // what hardly more than one shade looks like; "" for more
}

func toneOf(p codec.Image) tone {
	s := tone{Deep: p.Levels != nil, Transparent: p.C == 4, Partial: p.Partial, Hounsfield: isHounsfield(p), Values: fewValues(p),
		Inverted: p.Levels != nil && p.Levels.Inverted}
	plane := len(p.Pix) / p.C
	s.Colourless = p.C >= 3 && bytes.Equal(p.Pix[:plane], p.Pix[plane:2*plane]) && bytes.Equal(p.Pix[:plane], p.Pix[2*plane:3*plane])
	if s.Light = s.Transparent && isLight(p); s.Deep || p.H*p.W < leastToSee {
		return s
	}
	background := White
	if s.Light {
		background = Black
	}
	p, _ = flatten(p, background) // it fails only without a background
	low, high := uint8(255), uint8(0)
	for _, v := range p.Pix {
		if low, high = min(low, v), max(high, v); high-low > flatness {
			return s
		}
	}
	switch {
	case high <= flatness:
		s.Flat = "black"
	case low >= 255-flatness:
		s.Flat = "white"
	default:
		s.Flat = "one shade"
	}
	return s
}

// isLight reports whether a transparent image's mean value, weighted by opacity, is near white.
func isLight(p codec.Image) bool {
	const nearWhite = 208
	plane := len(p.Pix) / 4
	var sum, weight int64
	for i := 0; i < plane; i += plane / (p.H * p.W) { // of 16 bits, the high byte
		opacity := int64(p.Pix[3*plane+i])
		sum += opacity * (int64(p.Pix[i]) + int64(p.Pix[plane+i]) + int64(p.Pix[2*plane+i]))
		weight += 3 * opacity
	}
	return sum > nearWhite*weight
}

func (s *Shades) add(name string, one tone) {
	count := func(n *int, it bool) {
		if it {
			*n++
		}
	}
	count(&s.Deep, one.Deep)
	count(&s.Transparent, one.Transparent)
	count(&s.Colourless, one.Colourless)
	if one.Partial && s.FirstPartial == "" {
		s.FirstPartial = name
	}
	count(&s.Flat, one.Flat != "")
	if one.Flat != "" && s.FirstFlat == "" {
		s.FirstFlat = fmt.Sprintf("%s (%s)", name, one.Flat)
	}
}

// aboutDepth is what a config must say of images that no setting of a folder can know. The
// windows are the usual ones: one taken from the images would tell of them.
func (s *Shades) aboutDepth() (all problem.Notes) {
	if s.Deep > 0 {
		all = append(all, problem.Deep.Errorf("%s with more than 8 bits a channel: say with data.transform.window which values are black and white: 0..4095 where the device gives 12 bits, 0..65535 for 16; "+
			"of CT, in Hounsfield units, -1350..150 for lungs, -160..240 for soft parts, -450..1050 for bones; or each image's own: 0.5%%..99.5%% (percentiles of its values), minmax (its smallest and largest) or dicom (what the file names)",
			terminal.Count(s.Deep, "image")))
	}
	if s.FirstPartial != "" {
		all = append(all, aboutPartial(s.FirstPartial))
	}
	if s.Transparent > 0 {
		all = append(all, problem.Transparent.Errorf("%s with transparent pixels: say with data.transform.background: white or black what is behind them", terminal.Count(s.Transparent, "image")))
	}
	return all
}

func aboutPartial(first string) error {
	return problem.FirstVolume.Errorf("some NIfTI files, such as %s, hold several volumes (times, sequences or channels), and only the first is read: name up to three by their numbers from 0, as in data.slices.sequences: 0,1,2 (--sequences of 'dploda init'), and they become the channels of one image", first)
}

func aboutUnrotated(n int, first string) error {
	return problem.Lying.Errorf("%s as a camera held on its side took them, or mirrored, such as %s: data.transform.upright: true turns them as their files say, and as other programs show them", terminal.Count(n, "image"), first)
}

// aboutFlat is what there is to say of images in which nothing can be seen.
func (s *Shades) aboutFlat() (all problem.Notes) {
	if s.Flat > 0 {
		all = append(all, problem.Flat.Errorf("%s of hardly more than one shade, such as %s: if that is no blank image, its values were cut when it was converted from 16 bits, or data.transform.window is not that of these images",
			terminal.Count(s.Flat, "image"), s.FirstFlat))
	}
	return all
}
