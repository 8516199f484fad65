package latent

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// An image's palette is its mean colour in each quantile of brightness: its histogram, and which
// colour goes with which brightness.

const maxQuantiles = 16

func (s Spec) area() int      { return s.Shape[1] * s.Shape[2] }
func (s Spec) quantiles() int { return min(maxQuantiles, s.area()) }

// byBrightness lists the pixels from the darkest; equal ones keep their order. It is a radix sort,
// which takes a fraction of slices.Sort's time.
func byBrightness(brightness []float32) []uint32 {
	n := len(brightness)
	memory := make([]uint32, 3*n)
	keys, order, next := memory[:n], memory[n:2*n], memory[2*n:]
	var counts [4][256]uint32 // of each byte's values
	for i, v := range brightness {
		key := math.Float32bits(v)
		key ^= uint32(int32(key)>>31) | 1<<31 // now ordered as the numbers are
		keys[i], order[i] = key, uint32(i)
		for digit := range counts {
			counts[digit][uint8(key>>(8*digit))]++
		}
	}
	for digit := range counts {
		offsets, total := &counts[digit], uint32(0)
		for value := range offsets {
			offsets[value], total = total, total+offsets[value]
		}
		for _, i := range order {
			at := &offsets[uint8(keys[i]>>(8*digit))]
			next[*at] = i
			*at++
		}
		order, next = next, order
	}
	return order
}

// paletteOf returns [channel][quantile].
func (s Spec) paletteOf(planes []float32) []float32 {
	n, order := s.quantiles(), byBrightness(planes[:s.area()])
	palette := make([]float32, 0, s.Shape[0]*n)
	for plane := range slices.Chunk(planes, len(order)) {
		for q := range n {
			pixels := order[q*len(order)/n : (q+1)*len(order)/n]
			var sum float32
			for _, i := range pixels {
				sum += plane[i]
			}
			palette = append(palette, sum/float32(len(pixels)))
		}
	}
	return palette
}

// limitContrast flattens each channel of a drawn palette to twice the variance that the coefficients have.
// Those follow logarithms, and so stay faint in a smooth class, where the palette is mostly noise.
func (s Spec) limitContrast(palette, coefficients []float32) {
	area, n := s.area(), s.quantiles()
	for c := range s.Shape[0] {
		colours, varying := palette[c*n:][:n], coefficients[c*area+1:(c+1)*area]
		var mean, variance float32
		for _, v := range colours {
			mean += v / float32(n)
		}
		for _, v := range colours {
			variance += (v - mean) * (v - mean) / float32(n)
		}
		if most := 2 * linalg.Dot(varying, varying) / float32(area); variance > most {
			for i, v := range colours {
				colours[i] = mean + float32(linalg.Sqrt(most/variance)*(v-mean))
			}
		}
	}
}

// matchPalette shifts each pixel, in place, by the palette's difference from the target at the pixel's
// brightness, as in histogram matching.
func (s Spec) matchPalette(planes, target []float32) {
	area, n := s.area(), s.quantiles()
	shifts := s.paletteOf(planes)
	// Where many pixels are equal, so are quantiles. Spread out, they give these pixels the shift of
	// the middle one, and rounding errors change little.
	knots := slices.Clone(shifts[:n])
	gap := (knots[n-1]-knots[0])/float32(20*n) + 1e-4
	for q := range knots {
		knots[q] += float32(gap * (float32(2*q-n+1) / 2))
	}
	linalg.WeightedSum(shifts, 1, target, -1, shifts)
	for i, brightness := range planes[:area] {
		above, _ := slices.BinarySearch(knots, brightness)
		first, second, share := max(above-1, 0), min(above, n-1), float32(0)
		if first != second {
			share = (brightness - knots[first]) / (knots[second] - knots[first])
		}
		for c := range s.Shape[0] {
			planes[c*area+i] += float32((1-share)*shifts[c*n+first]) + float32(share*shifts[c*n+second])
		}
	}
}
