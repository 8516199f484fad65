package dataset

import (
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// maskFlags is flagMask, flagContinuous or, for blank images, line art and print, neither. It needs
// the stored pixels, since scaling blurs a mask.
func maskFlags(p codec.Image) uint8 {
	if p.H*p.W < leastToSee {
		return 0
	}
	if p.Levels != nil {
		return [...]uint8{flagContinuous, 0, flagMask}[min(fewValues(p), 2)]
	}
	n := p.H * p.W
	plane := p.Colours() / 3 * n // 0 for grey
	colour := func(i int) int { return int(p.Pix[i])<<16 | int(p.Pix[plane+i])<<8 | int(p.Pix[2*plane+i]) }
	if background, few := darkestOfFew(p, colour); few {
		if background&^0x010101 != 0 { // label maps count from 0 or 1
			return 0
		}
		return flagIfSolid(p, func(i int) bool { return colour(i) != background })
	}
	const ringing = 48 // how far JPEG moves the black and white of a mask
	var dark, bright, between int
	for i, step := 0, n/4096|1; i < n && 3*step*between <= n; i += step { // a sample of a large image will do
		switch r, g, b := p.Pix[i], p.Pix[plane+i], p.Pix[2*plane+i]; {
		case max(r, g, b) <= ringing:
			dark++
		case min(r, g, b) >= 255-ringing:
			bright++
		default:
			between++
		}
	}
	switch {
	case between >= min(dark, bright):
		return flagContinuous
	case 20*between > min(dark, bright):
		return 0
	}
	return flagIfSolid(p, func(i int) bool { return p.Pix[i] > 127 })
}

// darkestOfFew reports whether an image has as few colours as a mask.
func darkestOfFew(p codec.Image, colour func(int) int) (darkest int, few bool) {
	seen := make([]int, 0, maskValues+1)
	for i := 0; i < p.H*p.W && len(seen) <= maskValues; i++ {
		if c := colour(i); !slices.Contains(seen, c) {
			seen = append(seen, c)
		}
	}
	return slices.Min(seen), len(seen) <= maskValues
}

// flagIfSolid is flagMask if the foreground is neither speckle nor, as paper is, in all corners.
func flagIfSolid(p codec.Image, foreground func(int) bool) uint8 {
	n, area, runs := p.H*p.W, 0, 0
	for i := range n {
		if foreground(i) {
			if area++; i == 0 || !foreground(i-1) {
				runs++
			}
		}
	}
	if area <= 3*runs || foreground(0) && foreground(p.W-1) && foreground(n-p.W) && foreground(n-1) {
		return 0
	}
	return flagMask
}
