package kernel

// SelfAttention computes attention over a sequence [token][query, key, value][head][feature][16] by
// products of lanes. It copies a head to the scratch, where its tokens lie an odd number of lines
// apart, and takes the queries in blocks, so that the scores stay in the caches.
type SelfAttention struct {
	tokens, heads, width int
	scale                float32
	block                int // queries
	// Offsets: of the tokens of a copied head, of the rows of scores, of adjacent lines, and of the
	// tokens of a result and of a gradient.
	copied, rows, lines, results, gradients []int32
}

// mostQueries is the number of queries in a full block.
const mostQueries = 72

// spaced lists n offsets that are step apart.
func spaced(n, step int) []int32 {
	offsets := make([]int32, n)
	for i := range offsets {
		offsets[i] = checkedInt32(i * step)
	}
	return offsets
}

// NewSelfAttention describes one for heads of so many features.
func NewSelfAttention(tokens, heads, width int, scale float32) *SelfAttention {
	a := &SelfAttention{tokens: tokens, heads: heads, width: width, scale: scale, block: min(tokens, mostQueries)}
	a.copied, a.rows, a.lines = spaced(tokens, a.tokenStep()), spaced(a.block, a.rowStep()), spaced(max(tokens, width), Lanes)
	a.results, a.gradients = spaced(tokens, a.part()), spaced(tokens, 3*a.part())
	return a
}

func (a *SelfAttention) tokenStep() int { return (a.width | 1) * Lanes }
func (a *SelfAttention) rowStep() int   { return (a.tokens | 1) * Lanes }

// part is the floats of a token's query, key, value or result.
func (a *SelfAttention) part() int { return a.heads * a.width * Lanes }

// ScratchLen is the length of the scratch of Forward and Backward.
func (a *SelfAttention) ScratchLen() int { return 4*a.tokens*a.tokenStep() + 2*a.block*a.rowStep() }

// copyHead moves a head's features, of tokens that are step floats apart, to the start of the scratch.
func (a *SelfAttention) copyHead(scratch, from []float32, step int) (head, rest []float32) {
	head, rest = cut(scratch, a.tokens*a.tokenStep())
	e, to := Extent{1, a.tokens, a.width}, View{Data: head, Row: a.tokenStep()}
	check2(e, to, View{Data: from, Row: step})
	walk(opCopy, e, to, View{Data: from, Row: step}, View{}, nil)
	return head, rest
}

// scores sets s[i][j] = Σ_d x[i][d]·y[j][d] for n tokens i.
func (a *SelfAttention) scores(s, x, y []float32, n int) {
	LaneProduct(s, x, y, &ProductSpec{
		A: a.copied[:n], DstO: a.rows[:n], B: a.copied, DstT: a.lines[:a.tokens], Rows: 1, Cols: a.width, APix: Lanes, BPix: Lanes,
	}, false)
}

// rowsTimes sets dst[i][d] = Σ_j s[i][j]·y[j][d] for the tokens i at some offsets.
func (a *SelfAttention) rowsTimes(dst []float32, offsets []int32, s, y []float32) {
	LaneProduct(dst, s, y, &ProductSpec{
		A: a.rows[:len(offsets)], DstO: offsets, B: a.lines[:a.width], DstT: a.lines[:a.width], Rows: 1, Cols: a.tokens, APix: Lanes, BPix: a.tokenStep(),
	}, false)
}

// columnsTimes is dst[j][d] (+)= Σ_i s[i][j]·x[i][d] over n tokens i, where dst is a gradient.
func (a *SelfAttention) columnsTimes(dst, s, x []float32, n int, accumulate bool) {
	LaneProduct(dst, s, x, &ProductSpec{
		A: a.lines[:a.tokens], DstO: a.gradients, B: a.lines[:a.width], DstT: a.lines[:a.width], Rows: 1, Cols: n, APix: a.rowStep(), BPix: a.tokenStep(),
	}, accumulate)
}

func (a *SelfAttention) probabilities(p, q, k []float32, n int) {
	a.scores(p, q, k, n)
	Softmax(p, n, a.tokens, a.rowStep(), a.scale)
}

// Forward sets a share of the heads of y [token][head][feature][16].
func (a *SelfAttention) Forward(y, x, scratch []float32, share Share) {
	checkLen("scratch", len(scratch), a.ScratchLen())
	for h, end := share.Span(a.heads); h < end; h++ {
		at, part := h*a.width*Lanes, a.part()
		q, rest := a.copyHead(scratch, x[at:], 3*part)
		k, rest := a.copyHead(rest, x[at+part:], 3*part)
		v, p := a.copyHead(rest, x[at+2*part:], 3*part)
		eachPart(a.tokens, a.block, func(first, n int) {
			a.probabilities(p, q[a.copied[first]:], k, n)
			a.rowsTimes(y[at:], a.results[first:][:n], p, v)
		})
	}
}

// Backward sets a share of the heads of dx. It computes the probabilities again.
func (a *SelfAttention) Backward(dx, dy, x, scratch []float32, share Share) {
	checkLen("scratch", len(scratch), a.ScratchLen())
	for h, end := share.Span(a.heads); h < end; h++ {
		at, part := h*a.width*Lanes, a.part()
		q, rest := a.copyHead(scratch, x[at:], 3*part)
		k, rest := a.copyHead(rest, x[at+part:], 3*part)
		v, rest := a.copyHead(rest, x[at+2*part:], 3*part)
		dy, rest := a.copyHead(rest, dy[at:], part)
		p, ds := cut(rest, a.block*a.rowStep())
		eachPart(a.tokens, a.block, func(first, n int) {
			q, dy := q[a.copied[first]:], dy[a.copied[first]:]
			a.probabilities(p, q, k, n)
			a.columnsTimes(dx[at+2*part:], p, dy, n, first > 0)
			a.scores(ds, dy, v, n)
			SoftmaxBackward(ds, p, n, a.tokens, a.rowStep(), a.scale)
			a.rowsTimes(dx[at:], a.gradients[first:][:n], ds, k)
			a.columnsTimes(dx[at+part:], ds, q, n, first > 0)
		})
	}
}
