package kernel

// Attention computes one head example by example, with 16 pixels in the lanes of a register.
// The scores of one example fit the second-level cache, where those of 16 do not, and a
// product of matrices loads less than one of lanes. Every sum has the order that
// [LaneProduct], [Softmax] and [SoftmaxBackward] give it, and so their bits, but for that of dk
// and dv in one value.
//
// Its views must have no halo, and begin at the head's first channel.
type Attention struct {
	Pixels, Channels int // the latter a multiple of 16
	Scale            float32
}

// AttentionPays reports whether [Attention] takes a head, and is faster than products of lanes:
// it transposes every value, and rounds the pixels up to 16.
func AttentionPays(pixels, channels int) bool {
	return channels%Lanes == 0 && (pixels >= 128 || pixels >= 64 && pixels%Lanes == 0)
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

func (m matrices) of(example int) matrices { return matrices{m.panels, m.data[example*m.len():]} }

// The shapes of values with pixels as columns, with channels as columns, and of scores, whose
// rows are keys and whose columns are queries.
func (a Attention) wide() panels   { return panels{a.Channels, (a.Pixels + Lanes - 1) / Lanes} }
func (a Attention) tall() panels   { return panels{a.Pixels, a.Channels / Lanes} }
func (a Attention) scores() panels { return panels{a.Pixels, a.wide().groups} }

// ProbabilitiesLen is the length of what Forward keeps for Backward.
func (a Attention) ProbabilitiesLen() int { return Lanes * a.scores().len() }

// ScratchLen is the length of the scratch of Forward, or of Backward.
func (a Attention) ScratchLen(backward bool) int {
	wide, tall := Lanes*a.wide().len(), Lanes*a.tall().len()
	if backward {
		return square + 2*a.scores().len() + 3*wide + 4*tall
	}
	return square + a.scores().len() + 2*wide + tall
}

// attentionWork hands the scratch out.
type attentionWork struct {
	Attention
	tail, free []float32
}

func (a Attention) work(scratch []float32, backward bool, views ...View) *attentionWork {
	checkLen("scratch", len(scratch), a.ScratchLen(backward))
	for _, v := range views {
		if v.Data != nil {
			v.check("a value of attention", Extent{a.Channels, 1, a.Pixels})
		}
	}
	return &attentionWork{a, scratch[:square], scratch[square:]}
}

func (w *attentionWork) take(p panels, n int) (m matrices) {
	m.panels = p
	m.data, w.free = cut(w.free, n*p.len())
	return m
}

// Forward sets y to softmax(Scale·qᵀk) times v and, unless it is nil, kept to the probabilities.
func (a Attention) Forward(y, q, k, v View, kept, scratch []float32) {
	w := a.work(scratch, false, y, q, k, v)
	queries, keys, values, p := w.toWide(q), w.toTall(k), w.toWide(v), w.take(a.scores(), 1)
	for e := range Lanes {
		if kept != nil {
			p = w.kept(kept, e)
		}
		w.probabilities(p, queries.of(e), keys.of(e))
		queries.of(e).multiply(values.of(e), p)
	}
	w.fromWide(y, queries)
}

// Backward sets those of dq, dk and dv that have data; if dk is dv, to their sum. Without kept it
// computes the probabilities again.
func (a Attention) Backward(dq, dk, dv, dy, q, k, v View, kept, scratch []float32) {
	w := a.work(scratch, true, dq, dk, dv, dy, q, k, v)
	wideDY, tallDY, tallQ, wideK, tallV := w.toWide(dy), w.toTall(dy), w.toTall(q), w.toWide(k), w.toTall(v)
	p, ds := w.take(a.scores(), 1), w.take(a.scores(), 1)
	var wideQ, tallK matrices
	if kept == nil {
		wideQ, tallK = w.toWide(q), w.toTall(k)
	}
	shared := dk.Data != nil && dv.Data != nil && &dk.Data[0] == &dv.Data[0]
	// Each result takes the place of a factor that is no longer needed.
	for e := range Lanes {
		if kept == nil {
			w.probabilities(p, wideQ.of(e), tallK.of(e))
		} else {
			p = w.kept(kept, e)
		}
		ds.multiply(tallV.of(e), wideDY.of(e))
		SoftmaxBackward(ds.data, p.data, ds.groups, a.Pixels, ds.step(), a.Scale)
		if dq.Data != nil {
			wideDY.of(e).multiply(wideK.of(e), ds)
		}
		if dv.Data != nil {
			tallV.of(e).multiply(p, tallDY.of(e))
		}
		if shared {
			tallV.of(e).product(ds, tallQ.of(e), true)
		} else if dk.Data != nil {
			tallDY.of(e).multiply(ds, tallQ.of(e))
		}
	}
	w.fromWide(dq, wideDY)
	if !shared {
		w.fromTall(dk, tallDY)
	}
	w.fromTall(dv, tallV)
}

func (w *attentionWork) kept(kept []float32, example int) matrices {
	checkLen("probabilities", len(kept), w.ProbabilitiesLen())
	return matrices{w.scores(), kept}.of(example)
}

func (w *attentionWork) probabilities(p, queries, keys matrices) {
	p.multiply(keys, queries)
	Softmax(p.data, p.groups, w.Pixels, p.step(), w.Scale)
}

// multiply sets m to x·y.
func (m matrices) multiply(x, y matrices) { m.product(x, y, false) }

func (m matrices) product(x, y matrices, accumulate bool) {
	summedArgs{
		dst: &m.data[0], dstRow: 4 * Lanes, dstGroup: 4 * m.step(), accumulate: accumulate,
		x: &x.data[0], xRow: 4 * Lanes, xRun: 4 * x.step(), runs: y.rows / Lanes, tail: y.rows % Lanes,
		dy: &y.data[0], dyLane: 4 * Lanes, dyGroup: 4 * y.step(),
	}.multiply(m.rows, m.groups)
}

// wideSquares is the transposition of a group of pixels of all channels into m.
func (w *attentionWork) wideSquares(m matrices, v View, group int) transposeArgs {
	return transposeArgs{
		dst: &m.data[group*m.step()], dstRow: 4 * m.len(), dstStep: 4 * Lanes, n: w.Channels,
		src: &v.Data[group*square], srcRow: 4 * Lanes, srcStep: 4 * v.Chan,
	}
}

// tallSquares is the transposition of a group of channels at all pixels into m.
func (w *attentionWork) tallSquares(m matrices, v View, group int) transposeArgs {
	return transposeArgs{
		dst: &m.data[group*m.step()], dstRow: 4 * m.len(), dstStep: 4 * Lanes, n: w.Pixels,
		src: &v.Data[group*Lanes*v.Chan], srcRow: 4 * v.Chan, srcStep: 4 * Lanes,
	}
}

// eachTail visits the channels of v where its last pixels are no whole group: those pixels, and
// the transposition of w.tail into their place in m.
func (w *attentionWork) eachTail(m matrices, v View, f func(pixels []float32, a transposeArgs)) {
	whole := w.Pixels / Lanes
	for c := 0; c < w.Channels && whole < m.groups; c++ {
		f(v.Data[c*v.Chan:][whole*square:w.Pixels*Lanes], transposeArgs{
			dst: &m.data[whole*m.step()+c*Lanes], dstRow: 4 * m.len(), src: &w.tail[0], srcRow: 4 * Lanes, n: 1,
		})
	}
}

func (w *attentionWork) toWide(v View) matrices {
	m := w.take(w.wide(), Lanes)
	for g := range w.Pixels / Lanes {
		w.wideSquares(m, v, g).run()
	}
	clear(w.tail)
	w.eachTail(m, v, func(pixels []float32, a transposeArgs) {
		copy(w.tail, pixels)
		a.run()
	})
	return m
}

func (w *attentionWork) fromWide(v View, m matrices) {
	if v.Data == nil {
		return
	}
	for g := range w.Pixels / Lanes {
		w.wideSquares(m, v, g).reversed().run()
	}
	w.eachTail(m, v, func(pixels []float32, a transposeArgs) {
		a.reversed().run()
		copy(pixels, w.tail)
	})
}

func (w *attentionWork) toTall(v View) matrices {
	m := w.take(w.tall(), Lanes)
	for g := range m.groups {
		w.tallSquares(m, v, g).run()
	}
	return m
}

func (w *attentionWork) fromTall(v View, m matrices) {
	for g := 0; g < m.groups && v.Data != nil; g++ {
		w.tallSquares(m, v, g).reversed().run()
	}
}
