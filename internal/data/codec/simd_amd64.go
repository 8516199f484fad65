package codec

import "golang.org/x/sys/cpu"

// The assembly checks no bounds; these functions do.

// transformBlock writes the 8 x 8 bytes of a block of coefficients, which it may overwrite.
func transformBlock(b *[64]int32, out []uint8, stride int) {
	if !cpu.X86.HasAVX2 {
		transformBlockPortable(b, out, stride)
		return
	}
	_ = out[7*stride:][7]
	transformBlockAVX2(b, &out[0], stride)
}

// leadingToRGB converts the first n pixels of a row, a multiple of 8, in which 1<<shift share their chroma.
func leadingToRGB(red, green, blue, luma, cb, cr []uint8, shift int) (n int) {
	chromas := min(len(cb), len(cr)) - 8 // eight are loaded at a time
	if n = min(len(red), len(green), len(blue), len(luma), chromas<<shift) &^ 7; n <= 0 || !cpu.X86.HasAVX2 {
		return 0
	}
	toRGBAVX2(&red[0], &green[0], &blue[0], &luma[0], &cb[0], &cr[0], n, shift)
	return n
}

//go:noescape
func transformBlockAVX2(b *[64]int32, out *uint8, stride int)

//go:noescape
func toRGBAVX2(red, green, blue, luma, cb, cr *uint8, n, shift int)
