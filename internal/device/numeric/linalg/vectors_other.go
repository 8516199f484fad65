//go:build !amd64

package linalg

func dequantizeVectors([]float32, []uint8, float32) (done int) { return 0 }

func levelsVectors([]float32, []uint8) (done int) { return 0 }

func differencesVectors(_, _, _ []float32, _, _ []int32) (done bool) { return false }
