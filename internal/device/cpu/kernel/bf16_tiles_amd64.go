package kernel

// tileConfig is the operand of LDTILECFG.
type tileConfig struct {
	palette uint8
	_       [15]uint8
	bytes   [16]uint16 // of a row of each tile
	rows    [16]uint8
}

// tileArgs are the arguments of the kernels of AMX: one or two tiles of output channels, at
// all pixels. The distances between rows and between tiles are in bytes.
type tileArgs struct {
	config              tileConfig
	dst, a, b, start    *float32
	right, rightDst     *int32
	rights              int
	terms               *term
	allTerms, depth     int
	aRow, aTile, bRow   int
	dstRow, dstTile     int
	startRow, startTile int
	accumulate          bool
}

// tiles computes sums with weights by AMX.
func (s *pairSums) tiles(x pairOperands) {
	const vector = 4 * Lanes
	a := tileArgs{
		config: tileConfig{palette: 1},
		b:      &x.b[0], right: &s.right.at[0], rightDst: &s.right.dst[0], rights: s.right.n,
		terms: &s.terms[0], allTerms: len(s.terms), depth: s.depth,
		aRow: 4 * int(s.left.at[1]-s.left.at[0]), bRow: 4 * int(s.terms[min(1, s.depth-1)].right-s.terms[0].right),
		dstRow: 4 * int(s.left.dst[1]-s.left.dst[0]), startRow: vector, accumulate: x.accumulate,
	}
	a.aTile, a.dstTile, a.startTile = s.rows*a.aRow, s.rows*a.dstRow, s.rows*a.startRow
	sums, weights, pixel := [2]int{s.rows, vector}, [2]int{s.rows, 4 * s.depth}, [2]int{s.depth, vector}
	for i, size := range [...][2]int{sums, sums, sums, sums, weights, weights, pixel, pixel} {
		a.config.rows[i], a.config.bytes[i] = uint8(size[0]), uint16(size[1])
	}
	for o := 0; o < s.left.n; o += 2 * s.rows {
		a.dst, a.a, a.start = &x.dst[s.left.dst[o]], &x.a[s.left.at[o]], &x.start[o*Lanes]
		if o+s.rows < s.left.n {
			bf16Kernels.tiles[2][2].run(&a)
		} else {
			bf16Kernels.tiles[1][4].run(&a)
		}
	}
}
