package dataset

import (
	"encoding/binary"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
)

// Window says which values of an image with more than 8 bits a channel become black and which
// white; those between them go from 0 to 255 in proportion. Images of 8 bits stay as they are.
type Window struct {
	Low, High int
	// Own takes in place of one window for all images each one's own.
	Own string
}

// The values of Window.Own.
const (
	WindowDICOM  = "dicom"  // the first that the file names: its window centre and width
	WindowMinMax = "minmax" // from the image's smallest value to its largest, without DICOM's padding
	// WindowPercentiles takes Low and High for percentiles of the image's own values, in hundredths
	// of a percent, so that a few hot pixels do not darken it.
	WindowPercentiles = "percentiles"
)

var errNoWindow = problem.Deep.New("has 16 bits a channel: say with data.transform.window which values are black and white, such as 0..4095 for 12 bits, 0..65535 for 16, 0.5%..99.5% for each image's own percentiles, or minmax for each image's own smallest and largest")

// apply makes bytes of an image's samples.
func (w Window) apply(p codec.Image) (codec.Image, error) {
	l := p.Levels
	if l == nil {
		return p, nil
	}
	ofValues := w.Own == WindowMinMax || w.Own == WindowPercentiles
	isPadding := func(sample int) bool {
		return ofValues && l.Padding != nil && sample >= l.Padding[0] && sample <= l.Padding[1]
	}
	smallest, largest := 1<<16, -1<<16
	colours := p.Pix[:2*p.Colours()*p.H*p.W]
	for i := 0; i < len(colours); i += 2 {
		if s := l.Sample(binary.BigEndian.Uint16(colours[i:])); !isPadding(s) {
			smallest, largest = min(smallest, s), max(largest, s)
		}
	}
	low, high, curve := float64(w.Low), float64(w.High), shade
	switch {
	case w == Window{}:
		return p, errNoWindow
	case ofValues:
		from, to := smallest, largest
		if w.Own == WindowPercentiles && smallest < largest {
			counts := make([]int, largest-smallest+1)
			for i := 0; i < len(colours); i += 2 {
				if s := l.Sample(binary.BigEndian.Uint16(colours[i:])); !isPadding(s) {
					counts[s-smallest]++
				}
			}
			from, to = w.percentiles(counts, l.Slope < 0)
			from, to = smallest+from, smallest+to
		}
		low, high = l.Value(from), l.Value(to)
		if low > high { // the slope is negative
			low, high = high, low
		}
	case w.Own == WindowDICOM && l.Function == codec.Table:
		return p, problem.Deep.New("gives its window as a table (VOI LUT) or by an unknown function, which are not applied" + giveWindow)
	case w.Own == WindowDICOM && l.Window == nil:
		return p, problem.Deep.New("names no window of its own" + giveWindow)
	case w.Own == WindowDICOM:
		if low, high = l.Window[0], l.Window[1]; l.Function == codec.Sigmoid {
			curve = sigmoidShade
		}
	}
	table := make([]uint8, max(0, largest-smallest+1))
	for i := range table {
		table[i] = curve(l.Value(smallest+i), low, high)
		if l.Inverted {
			table[i] = 255 - table[i]
		}
	}
	out := codec.Image{C: p.C, H: p.H, W: p.W, Pix: make([]uint8, len(p.Pix)/2)}
	for i := range len(colours) / 2 {
		if s := l.Sample(binary.BigEndian.Uint16(p.Pix[2*i:])); !isPadding(s) { // which stays black
			out.Pix[i] = table[s-smallest]
		}
	}
	for i := len(colours) / 2; i < len(out.Pix); i++ { // the opacity
		out.Pix[i] = p.Pix[2*i]
	}
	return out, nil
}

// percentiles are the bins of a histogram that hold the window's ends, rounded outwards. If both
// are one bin, as for a few spots on an even ground, they are the first and the last.
func (w Window) percentiles(counts []int, descending bool) (from, to int) {
	const whole = 100 * 100
	last := -1 // the highest rank
	for _, n := range counts {
		last += n
	}
	below, above := last*w.Low/whole, last*(whole-w.High)/whole
	if descending {
		below, above = above, below
	}
	for to = len(counts) - 1; to > 0 && above >= counts[to]; to-- {
		above -= counts[to]
	}
	for ; from < to && below >= counts[from]; from++ {
		below -= counts[from]
	}
	if from == to {
		return 0, len(counts) - 1
	}
	return from, to
}

const giveWindow = ": give data.transform.window the values for black and white, such as 0..4095, or minmax"

// sigmoidShade is 255/(1 + exp(−4·(v − centre)/width)) (DICOM PS3.3, section C.11.2.1.3.1). math.Exp
// differs between processors, so this squares a short series, and rounds each product.
func sigmoidShade(v, low, high float64) uint8 {
	x := (v - low) / (high - low)
	if !(x > -2) { // NaN, too
		return 0
	}
	x = float64((0.5 - min(x, 3)) / 1024)
	e := 1 + x + float64(float64(x*x)*(0.5+x/6))
	for range 12 {
		e = float64(e * e)
	}
	return uint8(255/(1+e) + 0.5)
}

// shade is the nearest byte to a value's place in a window.
func shade(v, low, high float64) uint8 {
	switch {
	case v <= low:
		return 0
	case v >= high:
		return 255
	}
	return uint8(float64((v-low)*255/(high-low)) + 0.5) // the conversion forbids a fused multiply-add
}

// The values of Transform.Background.
const (
	White = "white"
	Black = "black"
)

// flatten puts a background behind a picture.
func flatten(p codec.Image, background string) (codec.Image, error) {
	if p.C != 4 {
		return p, nil
	}
	behind := 0
	switch background {
	case "":
		return p, problem.Transparent.New("has transparent pixels: say with data.transform.background: white or black what is behind them")
	case White:
		behind = 255
	}
	n := p.H * p.W
	out := codec.Image{C: 3, H: p.H, W: p.W, Pix: make([]uint8, 3*n)}
	for i := range out.Pix {
		opacity := int(p.Pix[3*n+i%n])
		out.Pix[i] = uint8((int(p.Pix[i])*opacity + behind*(255-opacity) + 127) / 255)
	}
	return out, nil
}
