package kernel

import (
	"fmt"
	"math"
	"slices"
	"testing"
)

// int16Cases have runs with and without a tail, and tiles of several numbers of rows.
func int16Cases() (cases []convCase) {
	for n, plane := range tiledPlanes {
		cin := 4 + 12*n
		cases = append(cases, convCase{
			cin: cin, quantized: cin, cout: 1 + n*5%13, kernel: 3, stride: 1, rows: plane[0], cols: plane[1], bias: n%3 == 1, accumulate: n%3 == 2,
		})
	}
	return cases
}

func TestInt16LevelsAgree(t *testing.T) { tiledLevelsAgree(t, int16Cases()) }

// TestInt16Reference holds the error to two roundings, which grow with the root of the channels, times
// the 30 by which the transforms amplify them.
func TestInt16Reference(t *testing.T) {
	widest := convCase{cin: mostTiledInputs, quantized: mostTiledInputs, cout: 4, kernel: 3, stride: 1, rows: 6, cols: 6}
	for i, c := range append(int16Cases(), widest) {
		limit := 30 * math.Sqrt(2*float64(c.cin)/12) / int16Norm
		if rms := c.tiledError(t, uint64(i)); !(rms <= limit) || rms < limit/100 {
			t.Errorf("%v: relative RMS error %.1e, want at most %.1e", c, rms, limit)
		}
	}
}

// TestInt16Extremes multiplies vectors by themselves, which gives the largest sums. A lane's
// neighbours are of any size.
func TestInt16Extremes(t *testing.T) {
	const n = mostTiledInputs
	sizes := [Lanes]float32{1, -1, 0, 1e-12, 1e12, float32(math.NaN()), float32(math.Inf(1)), 3}
	for _, nonzero := range []int{1, 2, n} {
		for _, level := range Levels() {
			t.Run(fmt.Sprint(level, nonzero), func(t *testing.T) {
				use(t, level)
				w := append(slices.Repeat([]float32{1}, nonzero), make([]float32, n-nonzero)...)
				x := append(slices.Repeat(sizes[:], nonzero), make([]float32, (n-nonzero)*Lanes)...)
				toInt16(&w[0], &w[0], n, 1)
				lanesToInt16(x, n)
				var got laneVector
				summedArgs{dst: &got[0], x: &w[0], dy: &x[0], xRun: 4 * Lanes, dyLane: 4 * Lanes, runs: n / 2 / Lanes, quantized: true}.multiply(1, 1)
				for l, size := range sizes {
					want, sum := float64(size)*float64(nonzero), float64(got[l])
					if finite := math.Abs(want) <= math.MaxFloat32; finite && !(math.Abs(sum-want) <= 1e-3*math.Abs(want)) || !finite && !math.IsNaN(sum) {
						t.Errorf("elements of %g sum to %g, want %g", size, sum, want)
					}
				}
			})
		}
	}
}
