package linalg

import "github.com/dploda/dploda/internal/device/cpu/kernel"

func levelsVectors(dst []float32, pixels []uint8) (done int) {
	if done = len(pixels) &^ 7; done == 0 || kernel.Level() == "portable" {
		return 0
	}
	levelsAVX2(&dst[0], &pixels[0], done, 127.5, 1)
	return done
}

// levelsAVX2 sets dst[i] to pixels[i]/divisor − offset.
//
//go:noescape
func levelsAVX2(dst *float32, pixels *uint8, n int, divisor, offset float32)
