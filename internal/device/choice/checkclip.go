package choice

import (
	"errors"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// checkNorm is the norm, in grid units, to which the self-check scales a gradient.
const checkNorm = 1 << 20

// checkClipping holds the kernels on which the sensitivity rests against the host's arithmetic, on the
// device's own gradients: once with all lanes sound, and once with a NaN in the last.
func checkClipping(d device.Device, examples int) error {
	for _, poisoned := range []int{-1, examples - 1} {
		fill := func(lane, input int, values []float32) {
			if sound(lane, input, values); lane == poisoned {
				values[0] = float32(math.NaN())
			}
		}
		err := afterStep(d, examples, fill, func(s device.Stream, gradients [][]float32) error {
			scale, err := checkNorms(s, gradients, d.Lanes())
			if err != nil {
				return err
			}
			// Lane 0 lies exactly at the first limit and is one over the second. Lane 1 is far over both.
			_, limit := rounded(gradients[0], scale[0])
			return errors.Join(checkSum(s, gradients, scale, limit), checkSum(s, gradients, scale, limit-1))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNorms compares the device's squared norms with the host's, and returns scales that bring lane 0
// to checkNorm, lane 1 to twice that, and the others to half of it.
func checkNorms(s device.Stream, gradients [][]float32, lanes int) ([]float64, error) {
	norms, scale := make([]float64, lanes), make([]float64, lanes)
	if err := s.SquaredNorms(norms); err != nil {
		return nil, err
	}
	for lane, g := range gradients {
		var want float64
		for _, x := range g {
			want += float64(x) * float64(x)
		}
		// The squares are exact, so only the order of n sums differs: by at most n·2⁻⁵² of the result.
		got, tolerance := norms[lane], float64(len(g))*0x1p-52*want
		switch {
		case math.IsNaN(want) && math.IsNaN(got):
			scale[lane] = 1 // the device alone must keep it out
		case math.Abs(got-want) <= tolerance:
			scale[lane] = checkNorm / math.Sqrt(want) * []float64{1, 2, 0.5}[min(lane, 2)]
		default:
			return nil, errors.New("the norm of a gradient is wrong")
		}
	}
	return scale, nil
}

// checkSum compares the device's integer sum with the host's, bit for bit.
func checkSum(s device.Stream, gradients [][]float32, scale []float64, limit uint64) error {
	want, wantKept := make([]int32, len(gradients[0])), make([]bool, len(scale))
	for i := range want {
		want[i] = math.MaxInt32 - int32(i) // sums must wrap
	}
	got, kept := slices.Clone(want), make([]bool, len(scale))
	for lane, g := range gradients {
		v, squares := rounded(g, scale[lane])
		wantKept[lane] = v != nil && squares <= limit
		for i := 0; wantKept[lane] && i < len(v); i++ {
			want[i] += v[i]
		}
	}
	if err := s.Accumulate(len(gradients), scale, limit, got, kept); err != nil {
		return err
	}
	if !slices.Equal(got, want) || !slices.Equal(kept, wantKept) {
		return errors.New("the sum of clipped gradients is wrong")
	}
	return nil
}

// rounded returns v = round(scale·g) and Σv², or nil if g holds a NaN.
func rounded(g []float32, scale float64) (v []int32, squares uint64) {
	for _, x := range g {
		r := math.RoundToEven(float64(x) * scale)
		if math.IsNaN(r) {
			return nil, 0
		}
		v = append(v, int32(r))
		squares += uint64(r * r)
	}
	return v, squares
}
