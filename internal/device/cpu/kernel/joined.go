package kernel

// Layer is the parameters of a square linear layer, or their gradients: W [N][N] and Bias [N].
type Layer struct{ W, Bias []float32 }

// Joined is the linear layer that does what an inner and then an outer one do, on N channels, a
// multiple of 16. With Adjoint, the outer one is applied transposed and without its bias.
type Joined struct {
	N       int
	Adjoint bool
}

// JoiningPays reports whether two layers on so many pixels of 16 examples are better joined, which
// takes two products of their weights for each gradient. It decides about bits.
func JoiningPays(channels, pixels int) bool { return channels%Lanes == 0 && channels <= 8*pixels }

// ScratchLen is the length of the scratch of Join and Backward.
func (j Joined) ScratchLen() int { return 2 * j.N * j.N }

// Join sets dst to the joined layer.
func (j Joined) Join(dst, outer, inner Layer, scratch []float32) {
	j.check(len(scratch), dst, outer, inner)
	clear(dst.W)
	clear(dst.Bias)
	if !j.Adjoint {
		copy(dst.Bias, outer.Bias)
	}
	j.addProduct(dst.W, factor{outer.W, j.Adjoint}, factor{inner.W, false}, scratch)
	j.addApplied(dst.Bias, factor{outer.W, j.Adjoint}, inner.Bias, scratch)
}

// Backward adds to dOuter and dInner their gradients, from d, that of the joined layer.
func (j Joined) Backward(dOuter, dInner, d, outer, inner Layer, scratch []float32) {
	j.check(len(scratch), dOuter, dInner, d, outer, inner)
	j.addProduct(dInner.W, factor{outer.W, !j.Adjoint}, factor{d.W, false}, scratch)
	j.addApplied(dInner.Bias, factor{outer.W, !j.Adjoint}, d.Bias, scratch)
	left, right := d, inner
	if j.Adjoint {
		left, right = inner, d
	} else {
		AddScaled(dOuter.Bias[:j.N], 1, d.Bias[:j.N])
	}
	j.addProduct(dOuter.W, factor{left.W, false}, factor{right.W, true}, scratch)
	for i := range j.N {
		AddScaled(dOuter.W[i*j.N:][:j.N], left.Bias[i], right.Bias[:j.N])
	}
}

func (j Joined) check(scratch int, layers ...Layer) {
	checkLen("scratch", scratch, j.ScratchLen())
	for _, l := range layers {
		checkLen("weights", len(l.W), j.N*j.N)
		checkLen("bias", len(l.Bias), j.N)
	}
}

// factor is a matrix [N][N], or its transpose.
type factor struct {
	data       []float32
	transposed bool
}

// rows returns a factor row by row, in scratch if need be.
func (j Joined) rows(f factor, scratch []float32) []float32 {
	if !f.transposed {
		return f.data
	}
	Transpose(scratch, f.data, j.N, j.N)
	return scratch
}

// addProduct adds a·b to dst, each sum one chain of fused multiply-adds from 0.
func (j Joined) addProduct(dst []float32, a, b factor, scratch []float32) {
	panels, rest := cut(scratch, j.N*j.N)
	packPanels(panels, j.rows(b, rest), j.N, j.N)
	addPanelProduct(dst, j.rows(a, rest), panels, j.N, j.N, j.N)
}

// addApplied adds a·v to dst, column after column.
func (j Joined) addApplied(dst []float32, a factor, v, scratch []float32) {
	columns := j.rows(factor{a.data, !a.transposed}, scratch)
	for i := range j.N {
		AddScaled(dst[:j.N], v[i], columns[i*j.N:][:j.N])
	}
}
