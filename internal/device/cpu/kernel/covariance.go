package kernel

import "slices"

// A Selection is a [Linear] in float32 whose matrix is zero but for a gain in one column of each row.
type Selection struct {
	Columns []int
	Gains   []float32
}

// Covariance computes, for each row of two selections, the weighted sum over a sequence's tokens of their product.
// It takes a row at a time, so the selected sequences are never stored. For finite inputs it has the
// results of Linear, [Multiply] and [Axpy], but for the signs of zeros.
type Covariance struct{ Tokens, Width int }

// covarianceRows are summed together, so that their chains overlap.
const covarianceRows = 6

// ScratchLen is the length of the scratch of Forward and AddBackward.
func (c Covariance) ScratchLen() int { return (3*c.Width + 2 + covarianceRows) * c.Tokens * Lanes }

// covarianceRun holds sequences as [feature][token][16].
type covarianceRun struct {
	Covariance
	x, dx, sums               []float32
	weights, factor, products []float32
}

func (c Covariance) begin(x, weights, scratch []float32) *covarianceRun {
	checkLen("scratch", len(scratch), c.ScratchLen())
	take := func(features int) (part []float32) {
		part, scratch = cut(scratch, features*c.Tokens*Lanes)
		return part
	}
	r := &covarianceRun{c, take(c.Width), take(c.Width), take(c.Width), take(1), take(1), take(covarianceRows)}
	Copy(r.extent(), r.byFeature(r.x), r.byToken(x))
	for t, w := range weights[:c.Tokens] {
		fillLanes((*laneVector)(r.weights[t*Lanes:]), w)
	}
	return r
}

func (c Covariance) extent() Extent { return Extent{c.Width, c.Tokens, 1} }

func (c Covariance) byFeature(x []float32) View {
	return View{Data: x, Chan: c.Tokens * Lanes, Row: Lanes}
}

func (c Covariance) byToken(x []float32) View {
	return View{Data: x, Chan: Lanes, Row: c.Width * Lanes}
}

func (c Covariance) features(x []float32, from, to int) []float32 {
	return x[from*c.Tokens*Lanes : to*c.Tokens*Lanes]
}

func (c Covariance) feature(x []float32, i int) []float32 { return c.features(x, i, i+1) }

// apply runs an op on all tokens of a feature.
func (c Covariance) apply(op planeOp, dst, x []float32, v *laneVector) {
	runPlane(op, &planeArgs{dst: &dst[0], x: &x[0], rows: 1, cols: c.Tokens, v: &v[0]})
}

// selected sets dst to a row of a selection.
func (r *covarianceRun) selected(dst []float32, s Selection, row int) []float32 {
	x := r.feature(r.x, s.Columns[row])
	Combine(dst, s.Gains[row], x, 0, x)
	return dst
}

// Forward sets y, which is one token.
func (c Covariance) Forward(y, x, weights []float32, left, right Selection, scratch []float32) {
	r, first := c.begin(x, weights, scratch), []int32{0}
	products, sums := spaced(covarianceRows, c.Tokens*Lanes), spaced(covarianceRows, Lanes)
	eachPart(len(left.Columns), covarianceRows, func(row, n int) {
		for i := range n {
			product := r.selected(c.feature(r.products, i), left, row+i)
			Multiply(product, product, r.selected(r.factor, right, row+i))
		}
		LaneProduct(y[row*Lanes:], r.weights, r.products, &ProductSpec{
			A: first, DstO: first, B: products[:n], DstT: sums[:n], Rows: 1, Cols: c.Tokens, APix: Lanes, BPix: Lanes,
		}, false)
	})
}

// AddBackward adds to dx the part of x's gradient that passes through one of the selections.
func (c Covariance) AddBackward(dx, dy, x, weights []float32, own, other Selection, scratch []float32) {
	r := c.begin(x, weights, scratch)
	Copy(c.extent(), c.byFeature(r.dx), c.byToken(dx))
	d, gradient := Linear{In: len(own.Columns), Out: Lanes, Packed: true}, c.feature(r.products, 0) // its chains keep the order of the sums
	d.eachBlock(Share{}, func(b weightBlock) {
		d.eachChain(b, func(first, size, _ int) {
			columns := own.Columns[first:][:size]
			from, to := slices.Min(columns), slices.Max(columns)+1
			clear(c.features(r.sums, from, to))
			for i, column := range columns {
				row := first + i
				gain := broadcast(own.Gains[row])
				c.apply(opScale, gradient, r.weights, (*laneVector)(dy[row*Lanes:]))
				Multiply(gradient, gradient, r.selected(r.factor, other, row))
				c.apply(opAxpy, c.feature(r.sums, column), gradient, &gain)
			}
			AddScaled(c.features(r.dx, from, to), 1, c.features(r.sums, from, to))
		})
	})
	Copy(c.extent(), c.byToken(dx), c.byFeature(r.dx))
}
