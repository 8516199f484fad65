package kernel

// Transpose sets dst [cols][rows] from src [rows][cols]. Both sizes are multiples of 16.
func Transpose(dst, src []float32, rows, cols int) {
	checkLen("dst", len(dst), rows*cols)
	checkLen("src", len(src), rows*cols)
	for g := 0; g < rows; g += Lanes {
		transposeArgs{
			dst: &dst[g], dstRow: 4 * rows, dstStep: 4 * Lanes * rows, n: cols / Lanes,
			src: &src[g*cols], srcRow: 4 * cols, srcStep: 4 * Lanes,
		}.run()
	}
}

// Interleave sets dst [n][16] from 16 rows of n >= 16 floats, a stride apart.
func Interleave(dst, rows []float32, stride, n int) {
	checkLen("dst", len(dst), n*Lanes)
	checkLen("rows", len(rows), (Lanes-1)*stride+n)
	a := transposeArgs{dst: &dst[0], dstRow: 4 * Lanes, dstStep: 4 * square, src: &rows[0], srcRow: 4 * stride, srcStep: 4 * Lanes, n: n / Lanes}
	a.run()
	if n%Lanes != 0 { // the last square overlaps the one before
		a.dst, a.src, a.n = &dst[(n-Lanes)*Lanes], &rows[n-Lanes], 1
		a.run()
	}
}

// Deinterleave is the inverse of Interleave, for a multiple of 16 values.
func Deinterleave(rows, src []float32, stride, n int) {
	checkLen("src", len(src), n*Lanes)
	checkLen("rows", len(rows), (Lanes-1)*stride+n)
	a := transposeArgs{dst: &rows[0], dstRow: 4 * stride, dstStep: 4 * Lanes, src: &src[0], srcRow: 4 * Lanes, srcStep: 4 * square, n: n / Lanes}
	a.run()
}

// AddProduct adds a [m][k] times b [k][n] to dst [m][n], each sum one chain of fused
// multiply-adds from 0. All sizes are multiples of 16; scratch is as long as b.
func AddProduct(dst, a, b, scratch []float32, m, k, n int) {
	packPanels(scratch, b, k, n)
	addPanelProduct(dst, a, scratch, m, k, n)
}

// packPanels reorders b [k][n] into panels of 16 columns.
func packPanels(panels, b []float32, k, n int) {
	checkLen("b", len(b), k*n)
	checkLen("scratch", len(panels), k*n)
	if k > 0 {
		copyPanels(panels, b, k, n, n/Lanes)
	}
}

func addPanelProduct(dst, a, panels []float32, m, k, n int) {
	checkLen("dst", len(dst), m*n)
	checkLen("a", len(a), m*k)
	summedArgs{
		dst: &dst[0], dstRow: 4 * n, dstGroup: 4 * Lanes, accumulate: true,
		x: &a[0], xRow: 4 * k, xRun: 4 * Lanes, runs: k / Lanes,
		dy: &panels[0], dyRun: 4 * square, dyGroup: 4 * k * Lanes,
	}.multiply(m, n/Lanes)
}

// Congruence sets m to w·m·w, which are [n][n] for a multiple of 16, in the order of [AddProduct]. With upper, only
// the diagonal and what lies above it are valid. scratch has twice the length of m.
func Congruence(m, w, scratch []float32, n int, upper bool) {
	checkLen("m", len(m), n*n)
	checkLen("w", len(w), n*n)
	checkLen("scratch", len(scratch), 2*n*n)
	half, panels := cut(scratch, n*n)
	_, most := summedTile()
	a := summedArgs{dstRow: 4 * n, dstGroup: 4 * Lanes, xRow: 4 * n, xRun: 4 * Lanes, runs: n / Lanes, dyRun: 4 * square, dyGroup: 4 * n * Lanes}
	product := func(dst, left, right []float32, upper bool) {
		for at := 0; at < n; at += most * Lanes {
			groups := min(most, (n-at)/Lanes)
			copyPanels(panels, right[at:], n, n, groups)
			a.dst, a.x, a.dy = &dst[at], &left[0], &panels[0]
			a.multiplyCut(cutRows(choose(upper, at+groups*Lanes, n)), groups, nil)
		}
	}
	product(half, w, m, false)
	product(m, half, w, upper)
}

// copyPanels sets panels [groups][rows][16] to the first columns of x.
func copyPanels(panels, x []float32, rows, stride, groups int) {
	for g := range groups {
		runPlane(opCopy, &planeArgs{dst: &panels[g*rows*Lanes], dRow: Lanes, x: &x[g*Lanes], xRow: stride, rows: rows, cols: 1})
	}
}

// MixRows sets rows of dst to those of w [n][n] times the n rows of x, but for the rows [skip[0], skip[1]). Each sum is one chain of fused
// multiply-adds from 0. Rows are stride apart; n and their length are multiples of 16, and scratch has 32·n floats.
// Meanwhile it prefetches next or, without that, its own operands.
func MixRows(dst, w, x, scratch, next []float32, n, length, stride int, skip [2]int) {
	checkLen("dst", len(dst), (n-1)*stride+length)
	checkLen("w", len(w), n*n)
	checkLen("x", len(x), (n-1)*stride+length)
	checkLen("scratch", len(scratch), 2*n*Lanes)
	var tiles [2]rowTiles
	for i, rows := range [2]int{skip[0], n - skip[1]} {
		if rows > 0 {
			tiles[i] = cutRows(rows)
		}
	}
	const fetched = 8 * Lanes // of a row at once
	var lines ahead
	lines.addAll(next)
	a := summedArgs{dstRow: 4 * stride, dstGroup: 4 * Lanes, xRow: 4 * n, xRun: 4 * Lanes, runs: n / Lanes, dyRun: 4 * square, dyGroup: 4 * n * Lanes}
	for at := 0; at < length; at += 2 * Lanes {
		if next == nil && at%fetched == 0 && at+fetched < length {
			lines.reset()
			lines.add(View{Data: x[at+fetched:], Chan: stride}, n, 1)
			lines.add(View{Data: dst[at+fetched:], Chan: stride}, n, 1)
		}
		groups := min(2, (length-at)/Lanes)
		copyPanels(scratch, x[at:], n, stride, groups)
		for i, row := range [2]int{0, skip[1]} {
			if row < n {
				a.dst, a.x, a.dy = &dst[row*stride+at], &w[row*n], &scratch[0]
				a.multiplyCut(tiles[i], groups, &lines)
			}
		}
	}
}

// GramScratchLen is the length of the scratch of [Gram].
const GramScratchLen = 2 * summedPixels * square

// Gram sets dst [n][n] to the inner products of n rows of x, which are stride apart. n and their length are multiples of 16.
// It sums in the order of [SummedGradient], but mirrors what it can. Meanwhile it prefetches next.
func Gram(dst, x, scratch, next []float32, n, length, stride int) {
	checkLen("dst", len(dst), n*n)
	checkLen("x", len(x), (n-1)*stride+length)
	checkLen("scratch", len(scratch), GramScratchLen)
	_, most := summedTile()
	var lines ahead
	lines.addAll(next)
	eachPart(length/Lanes, summedPixels, func(first, runs int) {
		for row := 0; row < n; row += most * Lanes {
			x, groups := x[row*stride+first*Lanes:], min(most, (n-row)/Lanes)
			for g := range groups {
				transposeArgs{
					dst: &scratch[g*runs*square], dstRow: 4 * Lanes, dstStep: 4 * square, n: runs,
					src: &x[g*Lanes*stride], srcRow: 4 * stride, srcStep: 4 * Lanes,
				}.run()
			}
			a := summedArgs{
				dst: &dst[row*n+row], dstRow: 4 * n, dstGroup: 4 * Lanes, accumulate: first > 0,
				x: &x[0], xRow: 4 * stride, xRun: 4 * Lanes,
				dy: &scratch[0], dyRun: 4 * square, dyGroup: 4 * runs * square, runs: runs,
			}
			a.multiplyCut(cutRows(n-row), groups, &lines)
		}
	})
	for row := most * Lanes; row < n; row += Lanes {
		transposeArgs{
			dst: &dst[row], dstRow: 4 * n, dstStep: 4 * Lanes * n, n: row / Lanes,
			src: &dst[row*n], srcRow: 4 * n, srcStep: 4 * Lanes,
		}.run()
	}
}
