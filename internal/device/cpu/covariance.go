package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// An op list has the covariance of tokens as the mean of the product of two selections. These have thousands of
// features, which would take longer to store than to compute.

// covariance replaces the mean, see [kernel.Covariance].
type covariance struct {
	mean        *device.MixTokens
	left, right *device.Dense
}

func (o *covariance) Reads() []device.Value  { return o.left.Reads() }
func (o *covariance) Writes() []device.Value { return o.mean.Writes() }

// covarianceBackward replaces the adjoint of one selection.
type covarianceBackward struct {
	mean           *device.MixTokens // transposed
	adjoint, other *device.Dense
}

func (o *covarianceBackward) Reads() []device.Value {
	return append([]device.Value{o.mean.X, o.other.X}, o.adjoint.Reads()[1:]...)
}

func (o *covarianceBackward) Writes() []device.Value { return o.adjoint.Writes() }

// source returns the op that alone writes a value, if it has this type and could as well run later.
func source[T device.Op](uses map[device.Value][]device.Op, v device.Value) (op T, ok bool) {
	settled := func(v device.Value) bool {
		later := uses[v][slices.Index(uses[v], device.Op(op))+1:]
		return !slices.ContainsFunc(later, func(other device.Op) bool { return writes(other, v) })
	}
	op, ok = uses[v][0].(T)
	return op, ok && writes(op, v) && !reads(op, v) && settled(v) && settled(op.Reads()[0])
}

// fuseCovariances replaces the ops that read such a product, and removes those that are then unused.
func (r *rewriting) fuseCovariances() {
	uses, fused := users(r.Ops), map[device.Op]bool{}
	selection := func(v device.Value) (*device.Dense, bool) {
		o, ok := source[*device.Dense](uses, v)
		return o, ok && o.Columns != nil && !o.Transposed
	}
	for _, product := range opsOf[*device.Multiply](r.Ops) {
		right, ok := selection(product.Y)
		if !ok || len(uses[product.Z]) != 2 {
			continue
		}
		isToken := func(v device.Value) bool { return r.Shapes[v].C == len(right.Columns) }
		switch next := uses[product.Z][1].(type) {
		case *device.MixTokens:
			if left, ok := selection(product.X); ok && left.X == right.X && isToken(next.Y) && next.Width == len(right.Columns) && !next.Accumulate {
				r.replace(next, &covariance{next, left, right})
				fused[left], fused[right], fused[product] = true, true, true
			}
		case *device.Dense:
			mean, ok := source[*device.MixTokens](uses, product.X)
			if ok && isToken(mean.X) && mean.Width == len(right.Columns) && next.Columns != nil && next.Transposed && r.Shapes[next.Y] == r.Shapes[right.X] {
				r.replace(next, &covarianceBackward{mean, next, right})
				fused[mean], fused[right], fused[product] = true, true, true
			}
		}
	}
	for _, op := range slices.Backward(slices.Clone(r.Ops)) {
		if !fused[op] {
			continue
		}
		if y := op.Writes()[0]; !r.Named(y) && !slices.ContainsFunc(r.Ops, func(other device.Op) bool { return reads(other, y) }) {
			r.replace(op)
		}
	}
}

func (c *compiler) covarianceKernel(selection *device.Dense) kernel.Covariance {
	k := kernel.Covariance{Tokens: selection.Tokens, Width: c.layout(selection.X).C / selection.Tokens}
	c.scratch = max(c.scratch, k.ScratchLen())
	return k
}

func (c *compiler) selection(o *device.Dense) func(*stream) kernel.Selection {
	gains := c.store.reserve(packing{param: o.W, columns: o.Columns}, len(o.Columns))
	return func(s *stream) kernel.Selection { return kernel.Selection{Columns: o.Columns, Gains: gains.of(s)} }
}

func (c *compiler) covariance(o *covariance) step {
	k, y, x := c.covarianceKernel(o.left), c.layout(o.mean.Y), c.layout(o.left.X)
	w, left, right := c.raw(o.mean.W), c.selection(o.left), c.selection(o.right)
	return func(s *stream) { k.Forward(y.buffer(s), x.buffer(s), w.of(s), left(s), right(s), s.scratch) }
}

func (c *compiler) covarianceBackward(o *covarianceBackward) step {
	k, dx, dy, x := c.covarianceKernel(o.other), c.layout(o.adjoint.Y), c.layout(o.mean.X), c.layout(o.other.X)
	w, own, other := c.raw(o.mean.W), c.selection(o.adjoint), c.selection(o.other)
	return func(s *stream) {
		if o.adjoint.Addend == device.NoValue { // or else it is dx
			clear(dx.buffer(s))
		}
		k.AddBackward(dx.buffer(s), dy.buffer(s), x.buffer(s), w.of(s), own(s), other(s), s.scratch)
	}
}
