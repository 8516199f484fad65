package device

// The ops of a transformer inside a U-Net. Its tokens are the pixels of an image, so that its linear
// layers are [Builder.Linear], and can be trained and adapted as convolutions are.

// GEGLU is Y = the first half of X's channels times the GELU of the second.
type GEGLU struct{ Y, X Value }

// GEGLUBackward sets DX.
type GEGLUBackward struct{ DX, DY, X Value }

// Sequence sets Y to a row of Table, with a pixel for each token.
type Sequence struct {
	Y     Value
	Table ParamID
	Row   Index
}

// ChannelNorm is [Builder.LayerNorm] of the channels of every pixel, times gamma and plus beta.
func (b *Builder) ChannelNorm(x Value, gamma, beta ParamID, eps float32) Value {
	s := b.Shape(x)
	if gamma == NoParam || beta == NoParam {
		b.fail("a layer norm needs gamma and beta")
	}
	b.checkVector("gamma", gamma, s.C)
	b.checkVector("beta", beta, s.C)
	y := b.value(s)
	return b.record(y, &LayerNorm{Y: y, Stats: NoValue, X: x, Gamma: gamma, Beta: beta, Eps: eps})
}

// GEGLU multiplies the first half of x's channels by the GELU of the second (Shazeer 2020, arXiv 2002.05202).
func (b *Builder) GEGLU(x Value) Value {
	s := b.Shape(x)
	if s.C%2 != 0 {
		b.fail("the %d channels of a gate are no two halves", s.C)
		return x
	}
	y := b.value(Shape{s.C / 2, s.H, s.W})
	return b.record(y, &GEGLU{Y: y, X: x})
}

// Sequence is the given row of the frozen table [rows, tokens, width], as {width, 1, tokens}.
func (b *Builder) Sequence(table ParamID, row Index) Value {
	d := b.dims(table, 3)
	b.checkFrozen(table)
	b.checkRows(table, d[0], row)
	y := b.value(Shape{d[2], 1, d[1]})
	return b.record(y, &Sequence{Y: y, Table: table, Row: row})
}

func (o *GEGLU) Reads() []Value          { return []Value{o.X} }
func (o *GEGLU) Writes() []Value         { return []Value{o.Y} }
func (o *GEGLUBackward) Reads() []Value  { return []Value{o.DY, o.X} }
func (o *GEGLUBackward) Writes() []Value { return []Value{o.DX} }
func (o *Sequence) Reads() []Value       { return nil }
func (o *Sequence) Writes() []Value      { return []Value{o.Y} }

func (o *GEGLU) backward(r *reverse) {
	r.setting(o.X, func(dx Value) Op { return &GEGLUBackward{DX: dx, DY: r.gradient(o.Y), X: o.X} })
}

func (o *Sequence) backward(*reverse) {}
