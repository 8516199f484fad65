package kernel

// Attention computes one head example by example, with 16 queries in the lanes of a register.
// The scores of one example fit the second-level cache, where those of 16 do not, and a
// product of matrices loads less than one of lanes. Every sum has the order that
// [LaneProduct], [Softmax] and [SoftmaxBackward] give it, and so their bits, but for that of dk
// and dv in one value, or over several blocks.
//
// Its views must have no halo, and begin at the head's first channel.
type Attention struct {
	Queries, Keys, Channels int
	Scale                   float32
	// Blocked takes blockGroups of queries at a time, for heads whose scores outgrow that cache.
	Blocked bool
}

const blockGroups = 4

// Pays reports whether this is faster than products of lanes: it transposes every value, and rounds
// the pixels and the channels up to 16.
func (a Attention) Pays() bool {
	return (a.Channels%Lanes == 0 || a.Blocked && a.Channels > Lanes) && (a.Queries >= 128 || a.Queries >= 64 && a.Queries%Lanes == 0)
}

// panels is the shape of a matrix [group][row][16], whose columns are cut into groups of 16.
type panels struct{ rows, groups int }

// step is the floats of a group: an odd number of lines, which spreads groups over the caches' sets.
func (p panels) step() int { return p.rows*Lanes | Lanes }
func (p panels) len() int  { return (p.groups*p.step()/Lanes | 1) * Lanes }

// matrices holds one for each example, or a single one.
type matrices struct {
	panels
	data []float32
}

// A matrix is one of those, or some of its rows or groups.
type matrix struct {
	rows, groups, step int
	data               []float32
}

func (m matrices) of(example int) matrix {
	return matrix{m.rows, m.groups, m.step(), m.data[example*m.len():]}
}

// columns are so many groups from one on, and lines the rows of the same numbers.
func (m matrix) columns(group, n int) matrix {
	return matrix{m.rows, n, m.step, m.data[group*m.step:]}
}

func (m matrix) lines(group, n int) matrix {
	return matrix{min(n*Lanes, m.rows-group*Lanes), m.groups, m.step, m.data[group*square:]}
}

// The shapes of values with pixels as columns, with channels as columns, and of scores, whose
// rows are keys and whose columns are queries.
func (a Attention) wide(pixels int) panels { return panels{a.Channels, wholeLanes(pixels) / Lanes} }
func (a Attention) tall(pixels int) panels { return panels{pixels, wholeLanes(a.Channels) / Lanes} }
func (a Attention) scores() panels         { return panels{a.Keys, a.wide(a.Queries).groups} }

// block is the scores that are computed together.
func (a Attention) block() panels {
	all := a.scores()
	return choose(a.Blocked, panels{a.Keys, min(all.groups, blockGroups)}, all)
}

// ProbabilitiesLen is the length of what Forward keeps for Backward.
func (a Attention) ProbabilitiesLen() int { return Lanes * a.scores().len() }

// ScratchLen is the length of the scratch of Forward, or of Backward.
func (a Attention) ScratchLen(backward bool) int {
	wideQ, wideK, tallQ, tallK := a.wide(a.Queries).len(), a.wide(a.Keys).len(), a.tall(a.Queries).len(), a.tall(a.Keys).len()
	if backward {
		return square + 2*a.block().len() + Lanes*(2*wideQ+wideK+2*tallQ+2*tallK) + 2*tallK
	}
	return square + a.block().len() + Lanes*(wideQ+wideK+tallK)
}

// attentionWork hands the scratch out.
type attentionWork struct {
	Attention
	tail, free []float32
}

func (a Attention) work(scratch []float32, backward bool) *attentionWork {
	checkLen("scratch", len(scratch), a.ScratchLen(backward))
	return &attentionWork{a, scratch[:square], scratch[square:]}
}

func (a Attention) check(pixels int, views ...View) {
	for _, v := range views {
		if v.Data != nil {
			v.check("a value of attention", Extent{a.Channels, 1, pixels})
		}
	}
}

func (w *attentionWork) take(p panels, n int) (m matrices) {
	m.panels = p
	m.data, w.free = cut(w.free, n*p.len())
	return m
}

// Forward sets y to softmax(Scale·qᵀk) times v and, unless it is nil, kept to the probabilities.
func (a Attention) Forward(y, q, k, v View, kept, scratch []float32) {
	a.check(a.Queries, y, q)
	a.check(a.Keys, k, v)
	w := a.work(scratch, false)
	queries, keys, values, scores := w.toWide(q, a.Queries), w.toTall(k, a.Keys), w.toWide(v, a.Keys), w.take(a.block(), 1).of(0)
	for e := range Lanes {
		eachPart(queries.groups, scores.groups, func(group, n int) {
			p, block := scores.columns(0, n), queries.of(e).columns(group, n)
			if kept != nil {
				p = w.kept(kept, e).columns(group, n)
			}
			w.probabilities(p, block, keys.of(e))
			block.multiply(values.of(e), p, false)
		})
	}
	w.fromWide(y, queries)
}

// Backward sets those of dq, dk and dv that have data; if dk is dv, to their sum. Without kept it
// computes the probabilities again.
func (a Attention) Backward(dq, dk, dv, dy, q, k, v View, kept, scratch []float32) {
	a.check(a.Queries, dq, dy, q)
	a.check(a.Keys, dk, dv, k, v)
	w := a.work(scratch, true)
	wideDY, wideK, tallV := w.toWide(dy, a.Queries), w.toWide(k, a.Keys), w.toTall(v, a.Keys)
	var tallDY, tallQ matrices
	if dv.Data != nil {
		tallDY = w.toTall(dy, a.Queries)
	}
	if dk.Data != nil {
		tallQ = w.toTall(q, a.Queries)
	}
	scores, dScores := w.take(a.block(), 1).of(0), w.take(a.block(), 1).of(0)
	var wideQ, tallK matrices
	if kept == nil {
		wideQ, tallK = w.toWide(q, a.Queries), w.toTall(k, a.Keys)
	} else {
		tallK = w.take(tallV.panels, Lanes)
	}
	dKeys, dValues := w.take(tallV.panels, 1), w.take(tallV.panels, 1)
	shared := dk.Data != nil && dv.Data != nil && &dk.Data[0] == &dv.Data[0]
	if shared {
		dKeys = dValues
	}
	// Each result takes the place of a factor that is no longer needed.
	for e := range Lanes {
		eachPart(wideDY.groups, scores.groups, func(group, n int) {
			p, ds, block := scores.columns(0, n), dScores.columns(0, n), wideDY.of(e).columns(group, n)
			if kept == nil {
				w.probabilities(p, wideQ.of(e).columns(group, n), tallK.of(e))
			} else {
				p = w.kept(kept, e).columns(group, n)
			}
			ds.multiply(tallV.of(e), block, false)
			SoftmaxBackward(ds.data, p.data, n, a.Keys, ds.step, a.Scale)
			if dq.Data != nil {
				block.multiply(wideK.of(e), ds, false)
			}
			if dv.Data != nil {
				dValues.of(0).multiply(p, tallDY.of(e).lines(group, n), group > 0)
			}
			if dk.Data != nil {
				dKeys.of(0).multiply(ds, tallQ.of(e).lines(group, n), group > 0 || shared)
			}
		})
		copy(tallK.of(e).data, dKeys.data)
		copy(tallV.of(e).data, dValues.data)
	}
	w.fromWide(dq, wideDY)
	if !shared {
		w.fromTall(dk, tallK)
	}
	w.fromTall(dv, tallV)
}

func (w *attentionWork) kept(kept []float32, example int) matrix {
	checkLen("probabilities", len(kept), w.ProbabilitiesLen())
	return matrices{w.scores(), kept}.of(example)
}

func (w *attentionWork) probabilities(p, queries, keys matrix) {
	p.multiply(keys, queries, false)
	Softmax(p.data, p.groups, w.Keys, p.step, w.Scale)
}

// multiply sets m to x·y, or adds that.
func (m matrix) multiply(x, y matrix, accumulate bool) {
	summedArgs{
		dst: &m.data[0], dstRow: 4 * Lanes, dstGroup: 4 * m.step, accumulate: accumulate,
		x: &x.data[0], xRow: 4 * Lanes, xRun: 4 * x.step, runs: y.rows / Lanes, tail: y.rows % Lanes,
		dy: &y.data[0], dyLane: 4 * Lanes, dyGroup: 4 * y.step,
	}.multiply(m.rows, m.groups)
}

// A table is a value as it is transposed into matrices, in floats: lines of 16 lanes, in rows and columns.
type table struct {
	data                []float32
	columns             int
	rowStep, columnStep int
}

func wideTable(v View, pixels int) table { return table{v.Data, pixels, v.Chan, Lanes} }

func (a Attention) tallTable(v View) table { return table{v.Data, a.Channels, Lanes, v.Chan} }

// transpose copies t into m, or back. Columns that are no whole group go through w.tail, row by row.
func (w *attentionWork) transpose(m matrices, t table, back bool) {
	run := func(a transposeArgs) { choose(back, a.reversed(), a).run() }
	whole := t.columns / Lanes
	for group := range whole {
		run(transposeArgs{
			dst: &m.data[group*m.step()], dstRow: 4 * m.len(), dstStep: 4 * Lanes, n: m.rows,
			src: &t.data[group*Lanes*t.columnStep], srcRow: 4 * t.columnStep, srcStep: 4 * t.rowStep,
		})
	}
	clear(w.tail)
	rest, tail := Extent{1, t.columns % Lanes, 1}, View{Data: w.tail, Row: Lanes}
	for row := 0; row < m.rows && whole < m.groups; row++ {
		last := View{Data: t.data[row*t.rowStep+whole*Lanes*t.columnStep:], Row: t.columnStep}
		if !back {
			Copy(rest, tail, last)
		}
		run(transposeArgs{dst: &m.data[whole*m.step()+row*Lanes], dstRow: 4 * m.len(), src: &w.tail[0], srcRow: 4 * Lanes, n: 1})
		if back {
			Copy(rest, last, tail)
		}
	}
}

func (w *attentionWork) toWide(v View, pixels int) matrices {
	m := w.take(w.wide(pixels), Lanes)
	w.transpose(m, wideTable(v, pixels), false)
	return m
}

func (w *attentionWork) toTall(v View, pixels int) matrices {
	m := w.take(w.tall(pixels), Lanes)
	w.transpose(m, w.tallTable(v), false)
	return m
}

// fromWide and fromTall leave out a view without data. The first is for values of the queries' pixels.
func (w *attentionWork) fromWide(v View, m matrices) {
	if v.Data != nil {
		w.transpose(m, wideTable(v, w.Queries), true)
	}
}

func (w *attentionWork) fromTall(v View, m matrices) {
	if v.Data != nil {
		w.transpose(m, w.tallTable(v), true)
	}
}
