package linalg

// Levels fills dst with the bytes of pixels mapped to [-1, 1].
func Levels(dst []float32, pixels []uint8) {
	done := levelsVectors(dst[:len(pixels)], pixels)
	dst, pixels = dst[done:], pixels[done:]
	for t := &byteLevels; len(pixels) > 8 && len(dst) > 8; dst, pixels = dst[8:], pixels[8:] { // unrolled, without bounds checks
		dst[0], dst[1], dst[2], dst[3] = t[pixels[0]], t[pixels[1]], t[pixels[2]], t[pixels[3]]
		dst[4], dst[5], dst[6], dst[7] = t[pixels[4]], t[pixels[5]], t[pixels[6]], t[pixels[7]]
	}
	for i, p := range pixels {
		dst[i] = byteLevels[p]
	}
}

// byteLevels saves a division for each pixel.
var byteLevels = func() (levels [256]float32) {
	for p := range levels {
		levels[p] = float32(p)/127.5 - 1
	}
	return levels
}()
