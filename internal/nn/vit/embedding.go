package vit

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/resample"
)

// patchWeights returns the embedding's weights for the tokens of [device.Builder.Patches]. A grey image stands for
// three equal colours.
func (m *Model) patchWeights(channels int) []float32 {
	in, padded := m.embedding.in(), device.PatchWidth(channels, m.Patch)
	w := make([]float32, m.Width*padded)
	for i, v := range m.embedding.w {
		w[i/in*padded+i%in%(channels*m.Patch*m.Patch)] += v
	}
	return w
}

// offsets are what is added to the embedded tokens of so many patches: the leading tokens, and each
// patch's position with the embedding's bias.
func (m *Model) offsets(rows, cols int) []float32 {
	tokens := slices.Concat(m.leading, make([]float32, rows*cols*m.Width))
	plane, scaled := make([]float32, m.side*m.side), make([]float32, rows*cols)
	smooth := resample.New(device.Shape{C: 1, H: m.side, W: m.side}, rows, cols)
	for f, bias := range m.embedding.bias {
		for i := range plane {
			plane[i] = m.positions[i*m.Width+f]
		}
		if m.config.Type == registersType { // transformers antialiases these, and not the others
			resample.Scale(smooth, scaled, plane)
		} else {
			bicubic(scaled, plane, m.side, rows, cols)
		}
		for i, v := range scaled {
			tokens[len(m.leading)+i*m.Width+f] = v + bias
		}
	}
	return tokens
}

// bicubic scales a square as PyTorch's interpolate does without antialiasing or aligned corners.
func bicubic(dst, square []float32, side, rows, cols int) {
	for i := range dst {
		ys, down := cubicTaps(i/cols, side, rows)
		xs, across := cubicTaps(i%cols, side, cols)
		sum := 0.0
		for a, y := range ys {
			for b, x := range xs {
				sum += float64(float64(down[a]*across[b]) * float64(square[y*side+x]))
			}
		}
		dst[i] = float32(sum)
	}
}

// cubicTaps returns the source pixels and weights of output i of n, by Keys' kernel with a = -3/4. The border repeats.
// Every product is converted, so that no compiler fuses it.
func cubicTaps(i, side, n int) (at [4]int, weights [4]float64) {
	const a = -0.75
	centre := float64((2*i+1)*side-n) / float64(2*n)
	for k := range at {
		tap := math.Floor(centre) + float64(k-1)
		d := math.Abs(centre - tap)
		factors := [4]float64{a + 2, -(a + 3), 0, 1}
		if d > 1 {
			factors = [4]float64{a, -5 * a, 8 * a, -4 * a}
		}
		for _, f := range factors {
			weights[k] = float64(weights[k]*d) + f
		}
		at[k] = min(max(int(tap), 0), side-1)
	}
	return at, weights
}
