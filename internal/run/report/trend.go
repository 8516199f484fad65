package report

import "gonum.org/v1/gonum/stat"

// changes reports whether the level of a series changes by more than its noise explains. It is the
// likelihood ratio test for one change point: for some k,
//
//	|mean(y[:k]) − mean(y[k:])| > z · s · √(1/k + 1/(n−k))
//
// where s² is the pooled variance of the two parts. The bound z = 4 + 25/n allows for the choice of k and for
// the error of s, so that independent noise passes less than once in a hundred.
func changes(y []float64) bool {
	const fewest = 8
	if len(y) < fewest {
		return false
	}
	n := float64(len(y))
	mean, variance := stat.MeanVariance(y, nil)
	total, z := (n-1)*variance, 4+25/n
	var sum float64
	for i, v := range y[:len(y)-1] {
		k := float64(i + 1)
		sum += v - mean
		between := sum * sum * n / (k * (n - k))
		if between > z*z*(total-between)/(n-2) {
			return true
		}
	}
	return false
}
