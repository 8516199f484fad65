package device

import "slices"

// The ops of a frozen transformer. A sequence of tokens is a vector in PyTorch's order,
// [token][feature], and a token's width is a multiple of TokenAlignment.

// TokenAlignment divides the width of every token.
const TokenAlignment = 16

// PatchWidth is the width of the token of a square patch: its values, and zeros up to the alignment.
func PatchWidth(channels, size int) int {
	return (channels*size*size + TokenAlignment - 1) / TokenAlignment * TokenAlignment
}

// Patches sets Y to Skip tokens of zeros and then one for each square of Size pixels of X, row by
// row, in the order [channel][row][column].
type Patches struct {
	Y, X       Value
	Size, Skip int
}

// PatchesBackward puts the tokens of DY back into the image DX.
type PatchesBackward struct {
	DX, DY     Value
	Size, Skip int
}

// Dense is Y = X·Wᵀ + Bias + Addend for each token, or with W for Wᵀ if Transposed. Bias and
// Addend may be absent, and Addend may be Y.
type Dense struct {
	Y, X, Addend Value
	W, Bias      ParamID
	Tokens       int
	Transposed   bool
	// Int8 allows a device to round both factors to 8 bits. Processors of all kinds do, and to the same bits.
	Int8 bool
	// Columns, unless nil, has the only column of each row of W that is not zero. A device may skip the others.
	Columns []int
}

// LayerNorm normalises each of the Tokens of a sequence, and sets Stats (2·Tokens numbers) for its backward op.
// If Tokens is 0, it normalises the channels of each pixel, and has no Stats. Only then may it have Gamma and Beta.
type LayerNorm struct {
	Y, Stats, X Value
	Gamma, Beta ParamID
	Tokens      int
	Eps         float32
}

// LayerNormBackward sets DX, or adds to it. Without Stats, it computes them again.
type LayerNormBackward struct {
	DX, DY, X, Stats Value
	Gamma            ParamID
	Tokens           int
	Eps              float32
	Accumulate       bool
}

// GELU is Y = X·Φ(X).
type GELU struct{ Y, X Value }

// GELUBackward is DX = DY·gelu'(X).
type GELUBackward struct{ DX, DY, X Value }

// Multiply is Z = X·Y, element by element.
type Multiply struct{ Z, X, Y Value }

// SelfAttention sets Y from the tokens of X, which hold a query, a key and a value each. Stats has
// a number for each head and token, which a device may leave for the backward op.
type SelfAttention struct {
	Y, Stats, X   Value
	Tokens, Heads int
}

// SelfAttentionBackward sets DX. Dots is scratch of the shape of Stats.
type SelfAttentionBackward struct {
	DX, Dots, DY, Y, Stats, X Value
	Tokens, Heads             int
}

// MixTokens is Y (+)= W·X, or Wᵀ·X if Transposed, where the rows of X are its tokens. A token of
// weight 0 is not read.
type MixTokens struct {
	Y, X                   Value
	W                      ParamID
	Width                  int
	Transposed, Accumulate bool
}

// Patches cuts an image into tokens of [PatchWidth], after skip tokens of zeros.
func (b *Builder) Patches(x Value, size, skip int) Value {
	s := b.Shape(x)
	if size < 1 || skip < 0 || s.H%size != 0 || s.W%size != 0 {
		b.fail("cannot cut %v into patches of %d pixels after %d tokens", s, size, skip)
		return x
	}
	y := b.value(Shape{(skip + s.H/size*(s.W/size)) * PatchWidth(s.C, size), 1, 1})
	return b.record(y, &Patches{Y: y, X: x, Size: size, Skip: skip})
}

// Dense multiplies every token of x by the frozen w [out, in], and adds the frozen bias [out] and
// the sequence addend, which may be [NoParam] and [NoValue].
func (b *Builder) Dense(x Value, w, bias ParamID, addend Value) Value {
	return b.dense(Dense{X: x, W: w, Bias: bias, Addend: addend})
}

// Int8Dense is Dense where errors of a few percent do not matter, in its result and in its gradient.
func (b *Builder) Int8Dense(x Value, w, bias ParamID, addend Value) Value {
	return b.dense(Dense{X: x, W: w, Bias: bias, Addend: addend, Int8: true})
}

// Select is Dense for a w that is zero but for the given column of each row.
func (b *Builder) Select(x Value, w ParamID, columns []int) Value {
	if d := b.dims(w, 2); len(columns) != d[0] || slices.ContainsFunc(columns, func(c int) bool { return c < 0 || c >= d[1] }) {
		b.fail("%q needs one of its %d columns for each of its %d rows", b.name(w), d[1], d[0])
	}
	return b.dense(Dense{X: x, W: w, Bias: NoParam, Addend: NoValue, Columns: columns})
}

func (b *Builder) dense(o Dense) Value {
	d := b.dims(o.W, 2)
	b.checkVector("bias", o.Bias, d[0])
	b.checkFrozen(o.W, o.Bias)
	o.Tokens = b.tokens(o.X, d[1])
	o.Y = b.value(Shape{o.Tokens * d[0], 1, 1})
	b.tokens(o.Y, d[0])
	if o.Addend != NoValue {
		b.checkSame("add", o.Y, o.Addend)
	}
	return b.record(o.Y, &o)
}

// LayerNorm gives every token of x mean 0 and variance 1 (Ba et al. 2016, arXiv 1607.06450). It has
// no parameters: those of a frozen network fold into the layer that follows.
func (b *Builder) LayerNorm(x Value, width int, eps float32) Value {
	tokens := b.tokens(x, width)
	y, stats := b.value(b.Shape(x)), b.value(Shape{2 * tokens, 1, 1})
	return b.record(y, &LayerNorm{Y: y, Stats: stats, X: x, Gamma: NoParam, Beta: NoParam, Tokens: tokens, Eps: eps})
}

// GELU is x·Φ(x) with the normal distribution's Φ (Hendrycks, Gimpel 2016, arXiv 1606.08415).
func (b *Builder) GELU(x Value) Value {
	y := b.value(b.Shape(x))
	return b.record(y, &GELU{Y: y, X: x})
}

// Multiply is x·y element by element, of equal shapes.
func (b *Builder) Multiply(x, y Value) Value {
	b.checkSame("multiply", x, y)
	z := b.value(b.Shape(x))
	return b.record(z, &Multiply{Z: z, X: x, Y: y})
}

// MaxHeadWidth is the most features of a head of [Builder.SelfAttention].
const MaxHeadWidth = 64

// SelfAttention is [Builder.Attention] over tokens. Each token of x is a query, a key and a value of
// so many features, one after another.
func (b *Builder) SelfAttention(x Value, width, heads int) Value {
	tokens := b.tokens(x, 3*width)
	if heads < 1 || width%(heads*TokenAlignment) != 0 || width/heads > MaxHeadWidth {
		b.fail("%d features are not %d heads of a multiple of %d up to %d", width, heads, TokenAlignment, MaxHeadWidth)
		return x
	}
	y, stats := b.value(Shape{tokens * width, 1, 1}), b.value(Shape{heads * tokens, 1, 1})
	return b.record(y, &SelfAttention{Y: y, Stats: stats, X: x, Tokens: tokens, Heads: heads})
}

// MixTokens makes a token of each row of the frozen w [rows, tokens]: the sum of the tokens of x with
// these weights.
func (b *Builder) MixTokens(x Value, w ParamID) Value {
	d := b.dims(w, 2)
	b.checkFrozen(w)
	width := b.Shape(x).C / max(1, d[1])
	if b.tokens(x, width) != d[1] {
		b.fail("%q weighs %d tokens, which %v has not", b.name(w), d[1], b.Shape(x))
	}
	y := b.value(Shape{d[0] * width, 1, 1})
	return b.record(y, &MixTokens{Y: y, X: x, W: w, Width: width})
}

// tokens counts those of a sequence, 1 on misuse.
func (b *Builder) tokens(x Value, width int) int {
	s := b.Shape(x)
	if width < 1 || width%TokenAlignment != 0 || s.H*s.W != 1 || s.C%width != 0 {
		b.fail("%v is no sequence of tokens of %d features, a multiple of %d", s, width, TokenAlignment)
		return 1
	}
	return s.C / width
}

func (b *Builder) checkFrozen(params ...ParamID) {
	if b.err == nil && slices.ContainsFunc(params, func(p ParamID) bool { return p != NoParam && b.params[p].Trainable }) {
		b.fail("the layer of %q works on tokens, and must be frozen", b.name(params[0]))
	}
}

func (o *Patches) Reads() []Value                { return []Value{o.X} }
func (o *Patches) Writes() []Value               { return []Value{o.Y} }
func (o *PatchesBackward) Reads() []Value        { return []Value{o.DY} }
func (o *PatchesBackward) Writes() []Value       { return []Value{o.DX} }
func (o *Dense) Reads() []Value                  { return present(o.X, o.Addend) }
func (o *Dense) Writes() []Value                 { return []Value{o.Y} }
func (o *LayerNorm) Reads() []Value              { return []Value{o.X} }
func (o *LayerNorm) Writes() []Value             { return present(o.Y, o.Stats) }
func (o *LayerNormBackward) Reads() []Value      { return present(o.DY, o.X, o.Stats) }
func (o *LayerNormBackward) Writes() []Value     { return []Value{o.DX} }
func (o *GELU) Reads() []Value                   { return []Value{o.X} }
func (o *GELU) Writes() []Value                  { return []Value{o.Y} }
func (o *GELUBackward) Reads() []Value           { return []Value{o.DY, o.X} }
func (o *GELUBackward) Writes() []Value          { return []Value{o.DX} }
func (o *Multiply) Reads() []Value               { return []Value{o.X, o.Y} }
func (o *Multiply) Writes() []Value              { return []Value{o.Z} }
func (o *SelfAttention) Reads() []Value          { return []Value{o.X} }
func (o *SelfAttention) Writes() []Value         { return []Value{o.Y, o.Stats} }
func (o *SelfAttentionBackward) Reads() []Value  { return []Value{o.DY, o.Y, o.Stats, o.X} }
func (o *SelfAttentionBackward) Writes() []Value { return []Value{o.DX, o.Dots} }
func (o *MixTokens) Reads() []Value              { return []Value{o.X} }
func (o *MixTokens) Writes() []Value             { return []Value{o.Y} }

// setting is contribute for an op that cannot add: it emits the op that sets a buffer of its own.
func (r *reverse) setting(v Value, op func(dv Value) Op) {
	if r.wanted[v] {
		dv := r.scratch(r.shape(v))
		r.emit(op(dv))
		r.pass(v, dv)
	}
}

func (o *Patches) backward(r *reverse) {
	r.setting(o.X, func(dx Value) Op { return &PatchesBackward{DX: dx, DY: r.gradient(o.Y), Size: o.Size, Skip: o.Skip} })
}

func (o *Dense) backward(r *reverse) {
	dy := r.gradient(o.Y)
	if dx, add := r.contribute(o.X); dx != NoValue {
		back := &Dense{Y: dx, X: dy, Addend: NoValue, W: o.W, Bias: NoParam, Tokens: o.Tokens, Transposed: true, Int8: o.Int8, Columns: o.Columns}
		if add {
			back.Addend = dx
		}
		r.emit(back)
	}
	if o.Addend != NoValue {
		r.pass(o.Addend, dy)
	}
}

func (o *LayerNorm) params() []ParamID { return []ParamID{o.Gamma, o.Beta} }

func (o *LayerNorm) backward(r *reverse) {
	dy, s := r.gradient(o.Y), r.shape(o.X)
	// The gradients of gamma and beta are sums over the pixels, as that of a convolution's bias is.
	sum := func(p ParamID, v Value) {
		r.emit(&ConvolutionWeights{X: v, DY: v, W: NoParam, Bias: p, Conv: Pad(0), Kernel: [2]int{1, 1}})
	}
	if r.trained(o.Gamma) != NoParam {
		normal, product := r.scratch(s), r.scratch(s)
		r.emit(&LayerNorm{Y: normal, Stats: NoValue, X: o.X, Gamma: NoParam, Beta: NoParam, Eps: o.Eps})
		r.emit(&Multiply{Z: product, X: normal, Y: dy})
		sum(o.Gamma, product)
	}
	if r.trained(o.Beta) != NoParam {
		sum(o.Beta, dy)
	}
	if dx, add := r.contribute(o.X); dx != NoValue {
		r.emit(&LayerNormBackward{DX: dx, DY: dy, X: o.X, Stats: o.Stats, Gamma: o.Gamma, Tokens: o.Tokens, Eps: o.Eps, Accumulate: add})
	}
}

func (o *GELU) backward(r *reverse) {
	r.setting(o.X, func(dx Value) Op { return &GELUBackward{DX: dx, DY: r.gradient(o.Y), X: o.X} })
}

func (o *Multiply) backward(r *reverse) {
	r.setting(o.X, func(dx Value) Op { return &Multiply{Z: dx, X: r.gradient(o.Z), Y: o.Y} })
	r.setting(o.Y, func(dy Value) Op { return &Multiply{Z: dy, X: r.gradient(o.Z), Y: o.X} })
}

func (o *SelfAttention) backward(r *reverse) {
	r.setting(o.X, func(dx Value) Op {
		return &SelfAttentionBackward{
			DX: dx, Dots: r.scratch(r.shape(o.Stats)), DY: r.gradient(o.Y), Y: o.Y, Stats: o.Stats, X: o.X, Tokens: o.Tokens, Heads: o.Heads,
		}
	})
}

func (o *MixTokens) backward(r *reverse) {
	if dx, add := r.contribute(o.X); dx != NoValue {
		r.emit(&MixTokens{Y: dx, X: r.gradient(o.Y), W: o.W, Width: o.Width, Transposed: true, Accumulate: add})
	}
}
