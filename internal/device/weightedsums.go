package device

// WeightedSums is Y = W·X, where the rows of X and Y are tokens of Width features. Unlike in [MixTokens], each
// example has its own weights W, [token of Y][token of X].
type WeightedSums struct {
	Y, X, W Value
	Width   int
}

// WeightedSums makes a token of each row of w {rows·tokens,1,1}: the sum of the tokens of x with these weights.
func (b *Builder) WeightedSums(x, w Value, width int) Value {
	tokens := b.tokens(x, width)
	rows := b.Shape(w).C / tokens
	b.checkShape("weights", w, Shape{rows * tokens, 1, 1})
	y := b.value(Shape{rows * width, 1, 1})
	return b.record(y, &WeightedSums{Y: y, X: x, W: w, Width: width})
}

func (o *WeightedSums) Reads() []Value      { return []Value{o.X, o.W} }
func (o *WeightedSums) Writes() []Value     { return []Value{o.Y} }
func (o *WeightedSums) backward(r *reverse) { r.refuse(o.Y, "weighted sums have no gradient") }
