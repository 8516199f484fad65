package linalg

import "slices"

// Differences sets mean[i] and deviation[i] to the mean and the standard deviation, over all k, of
// x[i+plus[k]] − x[i+minus[k]]. The offsets are not negative.
func Differences(mean, deviation, x []float32, plus, minus []int32) {
	deviation, minus = deviation[:len(mean)], minus[:len(plus)]
	_, _ = x[min(slices.Min(plus), slices.Min(minus))], x[int(max(slices.Max(plus), slices.Max(minus)))+len(mean)-1] // the assembly checks no bounds
	if !differencesVectors(mean, deviation, x, plus, minus) {
		differencesPortable(mean, deviation, x, plus, minus)
	}
}

// differencesPortable defines the bits.
func differencesPortable(mean, deviation, x []float32, plus, minus []int32) {
	difference, squares, share := make([]float32, len(mean)), deviation, 1/float32(len(plus))
	clear(mean)
	clear(squares)
	for k, at := range plus {
		WeightedSum(difference, 1, x[at:][:len(mean)], -1, x[minus[k]:][:len(mean)])
		AddScaled(mean, 1, difference)
		AddMultiplied(squares, difference, difference)
	}
	for i, sum := range mean {
		mean[i] = sum * share
		deviation[i] = Sqrt(max(float32(squares[i]*share)-float32(mean[i]*mean[i]), 0))
	}
}
