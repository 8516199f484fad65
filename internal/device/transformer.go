package device

// The ops of a transformer inside a U-Net. Its tokens are the pixels of an image, so that its linear
// layers are [Builder.Linear], and can be trained and adapted as convolutions are.

// ChannelNorm is layer normalisation of each pixel's channels. Gamma and Beta may both be [NoParam].
type ChannelNorm struct {
	Y, X        Value
	Gamma, Beta ParamID
	Eps         float32
}

// ChannelNormBackward sets DX, or adds to it. It computes the statistics of X again.
type ChannelNormBackward struct {
	DX, DY, X  Value
	Gamma      ParamID
	Eps        float32
	Accumulate bool
}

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

// ChannelNorm gives the channels of every pixel mean 0 and variance 1, then multiplies them by gamma
// and adds beta (Ba et al. 2016, arXiv 1607.06450).
func (b *Builder) ChannelNorm(x Value, gamma, beta ParamID, eps float32) Value {
	s := b.Shape(x)
	if gamma == NoParam || beta == NoParam {
		b.fail("a layer norm needs gamma and beta")
	}
	b.checkVector("gamma", gamma, s.C)
	b.checkVector("beta", beta, s.C)
	y := b.value(s)
	return b.record(y, &ChannelNorm{Y: y, X: x, Gamma: gamma, Beta: beta, Eps: eps})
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

func (o *ChannelNorm) Reads() []Value          { return []Value{o.X} }
func (o *ChannelNorm) Writes() []Value         { return []Value{o.Y} }
func (o *ChannelNormBackward) Reads() []Value  { return []Value{o.DY, o.X} }
func (o *ChannelNormBackward) Writes() []Value { return []Value{o.DX} }
func (o *GEGLU) Reads() []Value                { return []Value{o.X} }
func (o *GEGLU) Writes() []Value               { return []Value{o.Y} }
func (o *GEGLUBackward) Reads() []Value        { return []Value{o.DY, o.X} }
func (o *GEGLUBackward) Writes() []Value       { return []Value{o.DX} }
func (o *Sequence) Reads() []Value             { return nil }
func (o *Sequence) Writes() []Value            { return []Value{o.Y} }

func (o *ChannelNorm) result() Value     { return o.Y }
func (o *ChannelNorm) params() []ParamID { return []ParamID{o.Gamma, o.Beta} }

func (o *ChannelNorm) backward(r *reverse) {
	dy, s := r.gradient(o.Y), r.shape(o.X)
	// The gradients of gamma and beta are sums over the pixels, as that of a convolution's bias is.
	sum := func(p ParamID, v Value) {
		r.emit(&ConvolutionWeights{X: v, DY: v, W: NoParam, Bias: p, Conv: Pad(0), Kernel: [2]int{1, 1}})
	}
	if r.trained(o.Gamma) != NoParam {
		normal, product := r.scratch(s), r.scratch(s)
		r.emit(&ChannelNorm{Y: normal, X: o.X, Gamma: NoParam, Beta: NoParam, Eps: o.Eps})
		r.emit(&Multiply{Z: product, X: normal, Y: dy})
		sum(o.Gamma, product)
	}
	if r.trained(o.Beta) != NoParam {
		sum(o.Beta, dy)
	}
	if dx, add := r.contribute(o.X); dx != NoValue {
		r.emit(&ChannelNormBackward{DX: dx, DY: dy, X: o.X, Gamma: o.Gamma, Eps: o.Eps, Accumulate: add})
	}
}

func (o *GEGLU) result() Value     { return o.Y }
func (o *GEGLU) params() []ParamID { return nil }

func (o *GEGLU) backward(r *reverse) {
	r.setting(o.X, func(dx Value) Op { return &GEGLUBackward{DX: dx, DY: r.gradient(o.Y), X: o.X} })
}

func (o *Sequence) result() Value     { return o.Y }
func (o *Sequence) params() []ParamID { return nil }
func (o *Sequence) backward(*reverse) {}
