package linalg

import "github.com/dploda/dploda/internal/device/cpu/kernel"

func differencesVectors(mean, deviation, x []float32, plus, minus []int32) (done bool) {
	if len(mean) < kernel.Lanes || kernel.Level() == "portable" {
		return false
	}
	for i := 0; i < len(mean); i += kernel.Lanes {
		at := min(i, len(mean)-kernel.Lanes) // the last group overlaps the one before it
		differencesAVX2(&mean[at], &deviation[at], &x[at], &plus[0], &minus[0], len(plus), 1/float32(len(plus)))
	}
	return true
}

// differencesAVX2 computes 16 values.
//
//go:noescape
func differencesAVX2(mean, deviation, x *float32, plus, minus *int32, n int, share float32)
