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
	eachInterleaving(dst, rows, stride, n, transposeArgs.run)
}

// Deinterleave is the inverse of Interleave.
func Deinterleave(rows, src []float32, stride, n int) {
	eachInterleaving(src, rows, stride, n, func(a transposeArgs) { a.reversed().run() })
}

func eachInterleaving(lanes, rows []float32, stride, n int, f func(transposeArgs)) {
	checkLen("lanes", len(lanes), n*Lanes)
	checkLen("rows", len(rows), (Lanes-1)*stride+n)
	a := transposeArgs{dst: &lanes[0], dstRow: 4 * Lanes, dstStep: 4 * square, src: &rows[0], srcRow: 4 * stride, srcStep: 4 * Lanes, n: n / Lanes}
	if f(a); n%Lanes != 0 { // the last square overlaps the one before
		a.dst, a.src, a.n = &lanes[(n-Lanes)*Lanes], &rows[n-Lanes], 1
		f(a)
	}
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
	for g := 0; g < n/Lanes && k > 0; g++ {
		runPlane(opCopy, &planeArgs{dst: &panels[g*k*Lanes], dRow: Lanes, x: &b[g*Lanes], xRow: n, rows: k, cols: 1})
	}
}

func addPanelProduct(dst, a, panels []float32, m, k, n int) {
	checkLen("dst", len(dst), m*n)
	checkLen("a", len(a), m*k)
	summedArgs{
		dst: &dst[0], dstRow: 4 * n, dstGroup: 4 * Lanes, accumulate: true,
		x: &a[0], xRow: 4 * k, xRun: 4 * Lanes, runs: k / Lanes,
		dy: &panels[0], dyLane: 4 * Lanes, dyGroup: 4 * k * Lanes,
	}.multiply(m, n/Lanes)
}

// Congruence sets m to w·m·w, which are [n][n] for a multiple of 16, in the order of [AddProduct]. With upper, only
// the diagonal and what lies above it are valid. scratch is as long as m.
func Congruence(m, w, scratch []float32, n int, upper bool) {
	checkLen("m", len(m), n*n)
	checkLen("w", len(w), n*n)
	checkLen("scratch", len(scratch), n*n)
	a := summedArgs{dstRow: 4 * n, dstGroup: 4 * Lanes, xRow: 4 * n, xRun: 4 * Lanes, runs: n / Lanes, dyLane: 4 * n, dyGroup: 4 * Lanes}
	a.dst, a.x, a.dy = &scratch[0], &w[0], &m[0]
	a.multiplyCut(cutEights(n), n/Lanes, nil)
	for row, rows := 0, choose(upper, Lanes, n); row < n; row += rows {
		a.dst, a.x, a.dy = &m[row*n+row], &scratch[row*n], &w[row]
		a.multiplyCut(cutEights(rows), (n-row)/Lanes, nil)
	}
}

// MixRows sets rows of dst to those of w [n][n] times the n rows of x, but for the rows [skip[0], skip[1]). Each sum is one chain of fused
// multiply-adds from 0. Rows are stride apart; n and their length are multiples of 16.
// Meanwhile it prefetches next or, without that, its own operands.
func MixRows(dst, w, x []float32, next [][]float32, n, length, stride int, skip [2]int) {
	checkLen("dst", len(dst), (n-1)*stride+length)
	checkLen("w", len(w), n*n)
	checkLen("x", len(x), (n-1)*stride+length)
	var tiles [2]rowTiles
	for i, rows := range [2]int{skip[0], n - skip[1]} {
		if rows > 0 {
			tiles[i] = cutRows(rows)
		}
	}
	const fetched = 8 * Lanes // of a row at once
	var lines ahead
	lines.addAll(next...)
	a := summedArgs{dstRow: 4 * stride, dstGroup: 4 * Lanes, xRow: 4 * n, xRun: 4 * Lanes, runs: n / Lanes, dyLane: 4 * stride, dyGroup: 4 * Lanes}
	for at := 0; at < length; at += 2 * Lanes {
		if next == nil && at%fetched == 0 && at+fetched < length {
			lines.reset()
			lines.add(View{Data: x[at+fetched:], Chan: stride}, n, 1)
			lines.add(View{Data: dst[at+fetched:], Chan: stride}, n, 1)
		}
		for i, row := range [2]int{0, skip[1]} {
			if row < n {
				a.dst, a.x, a.dy = &dst[row*stride+at], &w[row*n], &x[at]
				a.multiplyCut(tiles[i], min(2, (length-at)/Lanes), &lines)
			}
		}
	}
}

// GramScratchLen is the length of the scratch of [Gram].
const GramScratchLen = 2 * summedPixels * square

// Gram sets dst [n][n] to the inner products of n rows of x, which are stride apart. n and their length are multiples of 16.
// It sums in the order of [SummedGradient], but mirrors what it can. Meanwhile it prefetches next or, without that, x.
func Gram(dst, x, scratch []float32, next [][]float32, n, length, stride int) {
	checkLen("dst", len(dst), n*n)
	checkLen("x", len(x), (n-1)*stride+length)
	checkLen("scratch", len(scratch), GramScratchLen)
	_, most := summedTile()
	var lines ahead
	lines.addAll(next...)
	tiles := cutEights(Lanes)
	eachPart(length/Lanes, summedPixels, func(first, runs int) {
		if later := (first + runs) * Lanes; next == nil && later < length {
			lines.reset()
			lines.add(View{Data: x[later:], Chan: stride}, n, 1)
		}
		a := summedArgs{
			dstRow: 4 * n, dstGroup: 4 * Lanes, accumulate: first > 0,
			xRow: 4 * stride, xRun: 4 * Lanes, dyLane: 4 * Lanes, dyGroup: 4 * runs * square, runs: runs,
		}
		x := x[first*Lanes:]
		for column := 0; column < n; column += most * Lanes {
			for row := column; row < n; row += Lanes {
				g := (row - column) / Lanes
				if g < most {
					transposeArgs{
						dst: &scratch[g*runs*square], dstRow: 4 * Lanes, dstStep: 4 * square, n: runs,
						src: &x[row*stride], srcRow: 4 * stride, srcStep: 4 * Lanes,
					}.run()
				}
				a.dst, a.x, a.dy = &dst[row*n+column], &x[row*stride], &scratch[0]
				a.multiplyCut(tiles, min(g+1, most), &lines)
			}
		}
	})
	for row := Lanes; row < n; row += Lanes {
		transposeArgs{
			dst: &dst[row], dstRow: 4 * n, dstStep: 4 * Lanes * n, n: row / Lanes,
			src: &dst[row*n], srcRow: 4 * n, srcStep: 4 * Lanes,
		}.run()
	}
}
