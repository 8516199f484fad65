package resample

import "github.com/dploda/dploda/internal/device/cpu/kernel"

var vectorised = kernel.Level() != "portable"

func (t taps) weigh(dst *[strip]float32, rows []float32, stride int) {
	if !vectorised || len(t.weights) == 0 {
		t.weighPortable(dst, rows, stride)
		return
	}
	rows = rows[t.first*stride:][:(len(t.weights)-1)*stride+strip]
	weighAVX2(dst, &rows[0], stride, &t.weights[0], len(t.weights))
}

//go:noescape
func weighAVX2(dst *[strip]float32, rows *float32, stride int, weights *float64, n int)
