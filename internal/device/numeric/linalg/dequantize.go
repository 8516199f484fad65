package linalg

// Dequantize sets dst[i] to scale·(codes[i] - 128).
func Dequantize(dst []float32, codes []uint8, scale float32) {
	dst = dst[:len(codes)]
	for i := dequantizeVectors(dst, codes, scale); i < len(codes); i++ {
		dst[i] = float32(int(codes[i])-128) * scale
	}
}
