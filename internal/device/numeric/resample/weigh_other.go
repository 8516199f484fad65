//go:build !amd64

package resample

func (t taps) weigh(dst *[strip]float32, rows []float32, stride int) {
	t.weighPortable(dst, rows, stride)
}
