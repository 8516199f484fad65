package optim

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Matrix is where a weight matrix [Rows][Cols] lies among the parameters.
type Matrix struct{ Offset, Rows, Cols int }

// Muon moves weight matrices along their orthogonalised Nesterov momentum (Jordan et al. 2024),
// and all other parameters by Adam. Its updates are scaled to the size of Adam's, so that one
// learning rate serves both (Liu et al. 2025, arXiv 2502.16982, section 2.2).
//
// Only the matrices decay. Their updates have a fixed size, so they outgrow the decay; the norms'
// gains do not, and with small gains the activations behind them are nearly linear.
type Muon struct {
	adam     *Adam // its first moment is the matrices' momentum, too
	matrices []Matrix
	decay    float32
	moved    []float32 // the matrices after a step, one behind the other
	polar    polar
}

// NewMuon returns an optimizer of dim parameters. Beta1 is also the matrices' momentum. Without
// matrices it is AdamW, in which all parameters decay.
func NewMuon(dim int, matrices []Matrix, c AdamConfig) (*Muon, error) {
	decay := c.WeightDecay
	if len(matrices) > 0 {
		c.WeightDecay = 0
	}
	adam, err := NewAdam(dim, c)
	if err != nil {
		return nil, err
	}
	total := 0
	for _, m := range matrices {
		if m.Offset < 0 || m.Rows < 1 || m.Cols < 1 || m.Offset+m.Rows*m.Cols > dim {
			return nil, fmt.Errorf("a matrix of %dx%d at %d does not lie among %d parameters", m.Rows, m.Cols, m.Offset, dim)
		}
		total += m.Rows * m.Cols
	}
	return &Muon{adam: adam, matrices: matrices, decay: decay, moved: make([]float32, total)}, nil
}

// Step implements Optimizer.
func (o *Muon) Step(params, grad []float32, lr float32) error {
	if err := checkLengths(len(o.adam.m), params, grad); err != nil {
		return err
	}
	beta := float32(o.adam.c.Beta1)
	ahead, keep := float32(beta*beta), 1-float32(lr*o.decay)
	rest := o.moved
	for _, m := range o.matrices {
		n := m.Rows * m.Cols
		update := rest[:n]
		rest = rest[n:]
		kernel.Combine(update, ahead, o.adam.m[m.Offset:][:n], 1-ahead, grad[m.Offset:][:n])
		o.polar.orthogonalise(update, m.Rows, m.Cols)
		rate := lr * float32(0.2*math.Sqrt(float64(max(m.Rows, m.Cols))))
		kernel.Combine(update, keep, params[m.Offset:][:n], -rate, update)
	}
	if err := o.adam.Step(params, grad, lr); err != nil {
		return err
	}
	rest = o.moved
	for _, m := range o.matrices {
		rest = rest[copy(params[m.Offset:][:m.Rows*m.Cols], rest):]
	}
	return nil
}

// MarshalState implements Optimizer.
func (o *Muon) MarshalState() ([]byte, error) { return o.adam.MarshalState() }

// StatePieces implements Optimizer.
func (o *Muon) StatePieces() [][]byte { return o.adam.StatePieces() }

// UnmarshalState implements Optimizer.
func (o *Muon) UnmarshalState(state []byte) error { return o.adam.UnmarshalState(state) }

// polar is the scratch of orthogonalise.
type polar struct{ memory []float32 }

// orthogonalise brings the singular values of a [rows][cols] near 1, by five steps of the
// Newton-Schulz iteration X ← (3.4445 - 4.775 G + 2.0315 G²) X with G = X Xᵀ. It iterates on G,
// which is small, and multiplies X once at the end.
func (p *polar) orthogonalise(a []float32, rows, cols int) {
	padded := func(n int) int { return (n + kernel.Lanes - 1) / kernel.Lanes * kernel.Lanes }
	r, c := padded(rows), padded(cols)
	n := min(r, c)
	if need := 3*r*c + 4*n*n; len(p.memory) < need {
		p.memory = make([]float32, need)
	}
	free := p.memory
	take := func(size int) []float32 {
		part := free[:size]
		free = free[size:]
		return part
	}
	x, other, scratch := take(r*c), take(r*c), take(r*c)
	gram, factor, product, spare := take(n*n), take(n*n), take(n*n), take(n*n)
	multiply := func(dst, a, b []float32, m, k, n int) {
		clear(dst)
		kernel.AddProduct(dst, a, b, scratch, m, k, n)
	}

	clear(x)
	for i := range rows {
		copy(x[i*c:], a[i*cols:][:cols])
	}
	kernel.Transpose(other, x, r, c)
	if r <= c {
		multiply(gram, x, other, r, c, r)
	} else {
		multiply(gram, other, x, c, r, c)
	}
	var trace float32
	for i := range n {
		trace += gram[i*n+i]
	}
	if trace < 1e-30 {
		clear(a)
		return
	}
	kernel.Combine(gram, 1/trace, gram, 0, gram)
	clear(product)
	for i := range n {
		product[i*n+i] = float32(1 / math.Sqrt(float64(trace)))
	}
	for step := range 5 {
		if step > 0 {
			multiply(spare, factor, gram, n, n, n)
			multiply(gram, spare, factor, n, n, n)
		}
		multiply(factor, gram, gram, n, n, n)
		kernel.Combine(factor, 2.0315, factor, -4.775, gram)
		for i := range n {
			factor[i*n+i] += 3.4445
		}
		multiply(spare, factor, product, n, n, n)
		product, spare = spare, product
	}
	if r <= c {
		multiply(other, product, x, r, r, c)
	} else {
		multiply(other, x, product, r, c, c)
	}
	for i := range rows {
		copy(a[i*cols:][:cols], other[i*c:])
	}
}
