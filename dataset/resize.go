package dataset

import (
	"encoding/binary"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/data/codec"
)

// resize weights the rows that an output row covers, then of their sums the columns that each
// output pixel covers. All of it is exact, but for the last division. The image is grey or RGB.
func resize(p codec.Image, h, w int) codec.Image {
	buf := resizeBuffers.Get().(*resizeBuffer)
	defer resizeBuffers.Put(buf)
	rows, columns := buf.rows.set(p.H, h), buf.columns.set(p.W, w)
	out := codec.Image{C: p.C, H: h, W: w, Pix: make([]uint8, p.C*h*w)}
	buf.sums = slices.Grow(buf.sums[:0], p.C*p.W)[:p.C*p.W]
	defer clear(buf.sums)
	sums := func(ch int) []int64 { return buf.sums[ch%p.C*p.W:][:p.W] }
	red, green, blue := sums(0), sums(1), sums(2) // in one pass, whose short loops cost more than its arithmetic
	for y, row := range rows {
		var height int64
		for ch := range p.C {
			height = sumRows(sums(ch), p.Pix[ch*p.H*p.W:], row)
		}
		for x, column := range columns {
			var r, g, b, width int64
			for _, k := range column {
				r, g, b, width = r+k.weight*red[k.index], g+k.weight*green[k.index], b+k.weight*blue[k.index], width+k.weight
			}
			at, area := y*w+x, height*width
			if out.Pix[at] = rounded(r, area); p.C == 3 {
				out.Pix[at+h*w], out.Pix[at+2*h*w] = rounded(g, area), rounded(b, area)
			}
		}
	}
	return out
}

func rounded(sum, weight int64) uint8 { return uint8(uint64(2*sum+weight) / uint64(2*weight)) }

// A resizeBuffer is reused, since it is larger than a small image.
type resizeBuffer struct {
	rows, columns axis
	sums          []int64
}

var resizeBuffers = sync.Pool{New: func() any { return new(resizeBuffer) }}

// sumRows sets sums to the weighted sum of a plane's rows, and returns the sum of the weights.
func sumRows(sums []int64, plane []uint8, rows []tap) (total int64) {
	for _, r := range rows {
		total += r.weight
	}
	if sumRowsSIMD(sums, plane, rows) {
		return total
	}
	x, w := 0, len(sums)
	// Eight columns at a time, two in each word, unless a sum could exceed 32 bits.
	for ; x+8 <= w && total < 1<<24; x += 8 {
		const pair = 0xff<<32 | 0xff
		var a, b, c, d int64
		for _, r := range rows {
			at := r.index*w + x
			v := int64(binary.LittleEndian.Uint64(plane[at : at+8]))
			a += v & pair * r.weight
			b += v >> 8 & pair * r.weight
			c += v >> 16 & pair * r.weight
			d += v >> 24 & pair * r.weight
		}
		const low = 1<<32 - 1
		s := sums[x : x+8]
		s[0], s[1], s[2], s[3] = a&low, b&low, c&low, d&low
		s[4], s[5], s[6], s[7] = a>>32&low, b>>32&low, c>>32&low, d>>32&low
	}
	for ; x < w; x++ {
		sums[x] = 0
		for _, r := range rows {
			sums[x] += r.weight * int64(plane[r.index*w+x])
		}
	}
	return total
}

// tap is an input pixel's integer weight in an output pixel.
type tap struct {
	index  int
	weight int64
}

// axis is the memory of one direction's taps.
type axis struct {
	pixels [][]tap
	taps   []tap
}

// set returns the taps of each of out pixels over in pixels.
func (a *axis) set(in, out int) [][]tap {
	a.pixels, a.taps = a.pixels[:0], slices.Grow(a.taps[:0], in+2*out)
	for o := range out {
		first := len(a.taps)
		if out <= in {
			a.taps = appendAreaTaps(a.taps, o, in, out)
		} else {
			a.taps = appendLinearTaps(a.taps, o, in, out)
		}
		a.pixels = append(a.pixels, a.taps[first:])
	}
	return a.pixels
}

// appendAreaTaps: in units of 1/out input pixels, output pixel o covers
// [o·in, (o+1)·in) and input pixel i covers [i·out, (i+1)·out).
func appendAreaTaps(taps []tap, o, in, out int) []tap {
	for i := o * in / out; i < in && i*out < (o+1)*in; i++ {
		overlap := min((o+1)*in, (i+1)*out) - max(o*in, i*out)
		taps = append(taps, tap{i, int64(overlap)})
	}
	return taps
}

// appendLinearTaps: the centre of output pixel o lies at
// ((2o+1)·in − out) / (2·out) in input pixels.
func appendLinearTaps(taps []tap, o, in, out int) []tap {
	at := min(max((2*o+1)*in-out, 0), (in-1)*2*out)
	i, fraction := at/(2*out), at%(2*out)
	if fraction == 0 {
		return append(taps, tap{i, 1})
	}
	return append(taps, tap{i, int64(2*out - fraction)}, tap{i + 1, int64(fraction)})
}
