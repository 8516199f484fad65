//go:build !amd64

package linalg

func dequantizeVectors([]float32, []uint8, float32) (done int) { return 0 }
