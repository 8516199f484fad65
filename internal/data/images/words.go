package images

import (
	"encoding/binary"
	"image"
	"math"
)

// Levels says how the 16-bit values of a file stand for those of the original images:
// original = Slope · stored + Intercept.
type Levels struct {
	Black, White     uint16 // as stored; in MONOCHROME1, Black is the larger
	Slope, Intercept float64
}

// FullRange are the levels of images whose original values are unknown.
var FullRange = Levels{White: math.MaxUint16, Slope: 1}

// LevelsOf returns the levels for originals that had a window from low to high. It stores their own values where
// it can. PNG has no negative ones, so these are raised by 32768, as is usual for CT. A window with fewer whole
// numbers than shades is stored in tenths, hundredths or thousandths.
func LevelsOf(low, high, shades int) Levels {
	scale := 1
	for high > low && (high-low)*scale+1 < shades {
		scale *= 10
	}
	for _, raise := range []int{0, 1 << 15} {
		if black, white := low*scale+raise, high*scale+raise; black >= 0 && white <= math.MaxUint16 {
			return Levels{Black: uint16(black), White: uint16(white), Slope: 1 / float64(scale), Intercept: float64(-raise) / float64(scale)}
		}
	}
	return Levels{White: math.MaxUint16, Slope: float64(high-low) / math.MaxUint16, Intercept: float64(low)}
}

// Plain reports whether the stored values are the original ones.
func (l Levels) Plain() bool { return l.Slope == 1 && l.Intercept == 0 }

// Original returns the original value that a stored one stands for.
func (l Levels) Original(stored uint16) float64 {
	return float64(l.Slope*float64(stored)) + l.Intercept
}

// Words is an image of C·H·W big-endian 16-bit values from black to white, in the order channel, row, column.
type Words struct {
	C, H, W int
	Pix     []uint8
}

// Stored returns the image's values at the given levels, in the order row, column, channel.
func (m Words) Stored(l Levels) []uint16 {
	values, plane := make([]uint16, m.C*m.H*m.W), m.H*m.W
	low, high := min(l.Black, l.White), max(l.Black, l.White)
	for i := range values {
		word := uint64(binary.BigEndian.Uint16(m.Pix[2*i:]))
		if l.Black > l.White {
			word = math.MaxUint16 - word
		}
		values[i%plane*m.C+i/plane] = low + uint16((word*uint64(high-low)+math.MaxUint16/2)/math.MaxUint16)
	}
	return values
}

// EncodeWords returns a PNG file of 16 bits a channel, which is valid until the next call.
func (e *Encoder) EncodeWords(m Words, l Levels) ([]byte, error) {
	var pix []uint8
	for i, v := range m.Stored(l) {
		pix = binary.BigEndian.AppendUint16(pix, v)
		if m.C == 3 && i%3 == 2 {
			pix = binary.BigEndian.AppendUint16(pix, math.MaxUint16) // opaque
		}
	}
	frame := image.Rect(0, 0, m.W, m.H)
	var picture image.Image = &image.Gray16{Pix: pix, Stride: 2 * m.W, Rect: frame}
	if m.C == 3 {
		picture = &image.RGBA64{Pix: pix, Stride: 8 * m.W, Rect: frame}
	}
	return e.encode(picture)
}
