package linalg

import "github.com/dploda/dploda/internal/device/cpu/kernel"

func dequantizeVectors(dst []float32, codes []uint8, scale float32) (done int) {
	if done = len(codes) &^ 7; done == 0 || kernel.Level() == "portable" {
		return 0
	}
	dequantizeAVX2(&dst[0], &codes[0], done, scale)
	return done
}

//go:noescape
func dequantizeAVX2(dst *float32, codes *uint8, n int, scale float32)
