package kernel

import "golang.org/x/sys/cpu"

func hasEightRows() bool { return active == avx512 }

// multiplyDense is multiplyCut for a multiple of 8 rows and up to 3 groups. With AVX-512 such a tile
// takes a sixth fewer instructions than those of summedTile.
func (a *summedArgs) multiplyDense(rows, groups int, lines *ahead) {
	if !hasEightRows() {
		a.multiplyCut(cutRows(rows), groups, lines)
		return
	}
	const tile = 8
	a.tiles = rows / tile
	lines.share(a)
	switch {
	case !a.quantized:
		avx512Kernels.summed[tile][groups].run(a)
	case cpu.X86.HasAVX512VNNI:
		avx512Kernels.int16Product[tile][groups].run(a)
	default:
		avx512Kernels.int16Added[tile][groups].run(a)
	}
}
