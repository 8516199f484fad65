package codec

import "encoding/binary"

// The inverse cosine transform of JPEG's blocks, after Loeffler, Ligtenberg and Moschytz,
// "Practical Fast 1-D DCT Algorithms with 11 Multiplications", ICASSP 1989, in 32-bit integers.
// Images are known by their pixels, so its roundings are, for ever, those of Go 1.26's image/jpeg
// (Copyright 2025 The Go Authors, BSD licence): places are dropped where that package drops them.

// rotate turns (x, y) by an angle whose scaled cosine and sine are given, in three multiplications.
func rotate(x, y, cos, sin int32) (int32, int32) {
	both := cos * (x + y)
	return both + (sin-cos)*y, both - (cos+sin)*x
}

// transformBlockPortable writes the 8 x 8 bytes of a block of coefficients, row by row.
func transformBlockPortable(b *[64]int32, out []uint8, stride int) {
	for i := 0; i < 64; i += 8 {
		x := (*[8]int32)(b[i:])
		if x[1]|x[2]|x[3]|x[4]|x[5]|x[6]|x[7] == 0 {
			mean := x[0] << 17
			*x = [8]int32{mean, mean, mean, mean, mean, mean, mean, mean}
			continue
		}
		// The even coefficients.
		x0, x1 := x[0]<<17+x[4]<<17, x[0]<<17-x[4]<<17
		x2, x3 := rotate(x[2], x[6], 70936, -171254) // 6π/16, over √2, with 18 places
		x1, x2 = x1+x2, x1-x2
		x0, x3 = x0+x3, x0-x3
		// The odd ones.
		x7, x4 := x[1]<<7+x[7]<<7, x[1]<<7-x[7]<<7
		x5, x6 := x[3]*181, x[5]*181 // 1/√2 with 8 places
		x7, x5 = x7+x5, x7-x5
		x4, x6 = x4+x6, x4-x6
		x4, x7 = rotate(x4>>2, x7>>2, 3406, -2276) // 3π/16 with 12 places
		x5, x6 = rotate(x5>>2, x6>>2, 4017, -799)  // π/16
		*x = [8]int32{x0 + x7, x1 + x6, x2 + x5, x3 + x4, x3 - x4, x2 - x5, x1 - x6, x0 - x7}
	}
	var rows [8]*[8]uint8
	for y := range rows {
		rows[y] = (*[8]uint8)(out[y*stride:])
	}
	for i := range 8 {
		half := b[i] + 1<<19 // for the last shift to round
		x0, x1 := (half+b[32+i])>>2, (half-b[32+i])>>2
		x2, x3 := rotate(b[16+i]>>13, b[48+i]>>13, 1108, -2676)
		x1, x2 = x1+x2, x1-x2
		x0, x3 = x0+x3, x0-x3
		x7, x4 := b[8+i]+b[56+i], b[8+i]-b[56+i]
		x5, x6 := b[24+i]>>13*11585, b[40+i]>>13*11585 // 1/√2 with 14 places
		x7, x5 = x7+x5, x7-x5
		x4, x6 = x4+x6, x4-x6
		x4, x7 = rotate(x4>>14, x7>>14, 3406, -2276)
		x5, x6 = rotate(x5>>14, x6>>14, 4017, -799)
		rows[0][i], rows[7][i] = levelled((x0+x7)>>18), levelled((x0-x7)>>18)
		rows[1][i], rows[6][i] = levelled((x1+x6)>>18), levelled((x1-x6)>>18)
		rows[2][i], rows[5][i] = levelled((x2+x5)>>18), levelled((x2-x5)>>18)
		rows[3][i], rows[4][i] = levelled((x3+x4)>>18), levelled((x3-x4)>>18)
	}
}

// fillBlock is transformBlock for a block whose only coefficient is its mean.
func fillBlock(mean int32, out []uint8, stride int) {
	row := uint64(levelled((mean<<17+1<<19)>>20)) * 0x0101010101010101
	for y := range 8 {
		binary.LittleEndian.PutUint64(out[y*stride:], row)
	}
}

// levelled is the byte of a value around 0.
func levelled(v int32) uint8 {
	if v += 128; uint32(v) > 255 {
		return uint8(^(v >> 31)) // 0 below, 255 above
	}
	return uint8(v)
}

// cosines are cos(kπ/16) with 15 binary places.
var cosines = [9]int64{32768, 32138, 30274, 27246, 23170, 18205, 12540, 6393, 0}

// basis is twice the factor of coefficient u in sample x (T.81, A.3.3), as cosines are.
var basis = func() (m [8][8]int64) {
	for x := range m {
		m[x][0] = cosines[4]
		for u := 1; u < 8; u++ {
			k := (2*x + 1) * u % 32
			if k = min(k, 32-k); k <= 8 {
				m[x][u] = cosines[k]
			} else {
				m[x][u] = -cosines[16-k]
			}
		}
	}
	return m
}()

// transformWide is the inverse transform by its definition, in place: samples of 12 bits would
// overflow transformBlock.
func transformWide(b *[64]int32) {
	var rows [64]int64
	for i := range rows {
		for u, factor := range basis[i%8] {
			rows[i] += factor * int64(b[i/8*8+u])
		}
	}
	for i := range b {
		sum := int64(1) << 31
		for v, factor := range basis[i/8] {
			sum += factor * rows[8*v+i%8]
		}
		b[i] = int32(sum >> 32)
	}
}
