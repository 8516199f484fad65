package dataset

import (
	"encoding/binary"

	"github.com/dploda/dploda/dataset/internal/codec"
)

// resize weights the rows that an output row covers, then of their sums the columns that each
// output pixel covers. All of it is exact, but for the last division.
func resize(p codec.Image, h, w int) codec.Image {
	rows, columns := axisTaps(p.H, h), axisTaps(p.W, w)
	out := codec.Image{C: p.C, H: h, W: w, Pix: make([]uint8, p.C*h*w)}
	sums := make([]int64, p.W)
	for ch := range p.C {
		plane := p.Pix[ch*p.H*p.W:]
		for y, row := range rows {
			height := sumRows(sums, plane, row)
			for x, column := range columns {
				var sum, width int64
				for _, k := range column {
					width += k.weight
					sum += k.weight * sums[k.index]
				}
				out.Pix[(ch*h+y)*w+x] = uint8((2*sum + height*width) / (2 * height * width))
			}
		}
	}
	return out
}

// sumRows sets sums to the weighted sum of a plane's rows, and returns the sum of the weights.
func sumRows(sums []int64, plane []uint8, rows []tap) (total int64) {
	for _, r := range rows {
		total += r.weight
	}
	x, w := sumLeadingColumns(sums, plane, rows), len(sums)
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

// axisTaps are the taps of each of out pixels over in pixels.
func axisTaps(in, out int) [][]tap {
	taps, free := make([][]tap, out), make([]tap, 0, in+2*out)
	for o := range taps {
		if out <= in {
			taps[o] = appendAreaTaps(free, o, in, out)
		} else {
			taps[o] = appendLinearTaps(free, o, in, out)
		}
		free = taps[o][len(taps[o]):]
	}
	return taps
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
