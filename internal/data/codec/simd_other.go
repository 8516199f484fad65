//go:build !amd64

package codec

func transformBlock(b *[64]int32, out []uint8, stride int) { transformBlockPortable(b, out, stride) }

func leadingToRGB(_, _, _, _, _, _ []uint8, _ int) int { return 0 }
