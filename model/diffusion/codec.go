package diffusion

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Codec maps images to what the network sees: bytes to [-1, 1], and each
// Factor x Factor block of pixels to channels, in the order of PyTorch's
// PixelUnshuffle (channel c, row and column in the block: c·f² + row·f + col).
// A smaller grid with more channels makes small networks much cheaper.
//
// Where an autoencoder lies between, it is an image's latent that is cut into blocks.
type Codec struct {
	Image  device.Shape
	Latent device.Shape // zero: there is no autoencoder
	Factor int          // 1: as it is
	// Replicate gives a grey image to a colour network in three equal channels, and takes their mean back.
	Replicate bool
	// UnitRange is for a network that has learnt from images of 0 to 1: the grid then has that range.
	UnitRange bool
}

// Scale is the grid's range over the source's.
func (c Codec) Scale() float64 {
	if c.UnitRange {
		return 0.5
	}
	return 1
}

// NoiseGain is the noise in the grid that leaves a noise of 1 in the image. That of three equal channels averages out.
func (c Codec) NoiseGain() float64 {
	if c.Replicate {
		return math.Sqrt(3) * c.Scale()
	}
	return c.Scale()
}

// Source is the shape of what is cut into blocks: the latent's, if there is one, else the image's.
func (c Codec) Source() device.Shape {
	if c.Replicate {
		return device.Shape{C: 3, H: c.Image.H, W: c.Image.W}
	}
	return cmp.Or(c.Latent, c.Image)
}

// Expand fills dst, of the source's size, with values of the image's shape or of the latent's.
func (c Codec) Expand(dst, values []float32) {
	for ; len(dst) > 0; dst = dst[len(values):] {
		copy(dst, values)
	}
}

// Reduce is the inverse of Expand, in place.
func (c Codec) Reduce(source []float32) []float32 {
	if !c.Replicate {
		return source
	}
	n := c.Size()
	for i := range n {
		source[i] = (source[i] + source[n+i] + source[2*n+i]) / 3
	}
	return source[:n]
}

// Validate says whether the blocks tile the source.
func (c Codec) Validate() error {
	s, what := c.Source(), "images"
	if c.latent() {
		what = "latents"
	}
	if c.Factor < 1 || s.C < 1 || s.H < 1 || s.W < 1 || s.H%c.Factor != 0 || s.W%c.Factor != 0 {
		return fmt.Errorf("%s of %dx%dx%d cannot be cut into blocks of %d x %d pixels", what, s.C, s.H, s.W, c.Factor, c.Factor)
	}
	return nil
}

func (c Codec) latent() bool { return c.Latent != device.Shape{} }

// Grid is the shape that the network sees.
func (c Codec) Grid() device.Shape {
	s := c.Source()
	return device.Shape{C: s.C * c.Factor * c.Factor, H: s.H / c.Factor, W: s.W / c.Factor}
}

// Size is the number of values of an image.
func (c Codec) Size() int { return c.Image.C * c.Image.H * c.Image.W }

// eachRow calls f with every row of the grid, and the source from that row's first pixel on.
func (c Codec) eachRow(grid, source []float32, f func(row, source []float32)) {
	g, s := c.Grid(), c.Source()
	for ch := range g.C {
		row, col := ch/c.Factor%c.Factor, ch%c.Factor
		plane := ch / (c.Factor * c.Factor) * s.H
		for y := range g.H {
			line := (plane + y*c.Factor + row) * s.W
			f(grid[(ch*g.H+y)*g.W:][:g.W], source[line+col:])
		}
	}
}

// Shuffle fills dst, the source in CHW order, from src in the grid's order and range.
func (c Codec) Shuffle(dst, src []float32) {
	dst = dst[:c.Source().Len()]
	if factor := c.Factor; factor == 1 {
		copy(dst, src)
	} else {
		c.eachRow(src, dst, func(row, source []float32) {
			for x, v := range row {
				source[x*factor] = v
			}
		})
	}
	if c.UnitRange {
		for i, v := range dst {
			dst[i] = float32(2*v) - 1
		}
	}
}

// Unshuffle is the inverse of Shuffle.
func (c Codec) Unshuffle(dst, src []float32) {
	dst = dst[:c.Source().Len()]
	if factor := c.Factor; factor == 1 {
		copy(dst, src)
	} else {
		c.eachRow(dst, src, func(row, source []float32) {
			for x := range row {
				row[x] = source[x*factor]
			}
		})
	}
	if c.UnitRange {
		for i, v := range dst {
			dst[i] = (v + 1) / 2
		}
	}
}

// Levels fills dst with the bytes of pixels mapped to [-1, 1].
func Levels(dst []float32, pixels []uint8) { linalg.Levels(dst, pixels) }

// Bytes fills dst with the nearest bytes of values in [-1, 1]; values beyond
// are clamped.
func Bytes(dst []uint8, values []float32) {
	for i, v := range values {
		switch { // several times as fast as min and max, which must handle NaN
		case v >= 1:
			dst[i] = 255
		case v > -1:
			dst[i] = uint8(float32((v+1)*127.5) + 0.5)
		default:
			dst[i] = 0
		}
	}
}

// Quantize appends values in [-1, 1] to dst: as Bytes does or, if unrounded, as big-endian 16-bit values.
// RoundWords makes of the latter exactly the former.
func Quantize(dst []uint8, values []float32, unrounded bool) []uint8 {
	if !unrounded {
		dst = slices.Grow(dst, len(values))
		Bytes(dst[len(dst):][:len(values)], values)
		return dst[:len(dst)+len(values)]
	}
	var rounded [1]uint8
	for i, v := range values {
		Bytes(rounded[:], values[i:i+1])
		middle := 257 * int(rounded[0])
		word := middle
		if v > -1 && v < 1 { // the bounds undo the rounding errors of float32 in Bytes
			word = min(max(int(math.Round((float64(v)+1)*32767.5)), middle-128), middle+128)
		}
		dst = binary.BigEndian.AppendUint16(dst, uint16(word))
	}
	return dst
}

// RoundWords fills dst with the nearest bytes of big-endian 16-bit values.
func RoundWords(dst, words []uint8) {
	for i := range dst {
		dst[i] = uint8((int(binary.BigEndian.Uint16(words[2*i:])) + 128) / 257)
	}
}
