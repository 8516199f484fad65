package device

import (
	"fmt"
	"slices"
)

// OpList is a static program for one group of examples. It is read-only: a
// device reads its fields, a model's code only its methods.
type OpList struct {
	Mode    GradMode
	Ops     []Op
	Shapes  []Shape // by Value
	Inputs  []NamedValue
	Indexes []NamedIndex
	Outputs []NamedValue
	Borrows bool // see [Builder.BorrowWeights]

	params []Param
	size   int
}

// Params returns all declared parameters, in order of declaration; a ParamID
// is an index of it.
func (l *OpList) Params() []Param { return l.params }

// Trainable is the number of trainable coordinates.
func (l *OpList) Trainable() int { return l.size }

// CheckMode refuses a method of a Stream that the list's mode of gradient does not
// offer.
func (l *OpList) CheckMode(mode GradMode, method string) error {
	if l.Mode != mode {
		return fmt.Errorf("device: %s needs an op list of another mode of gradient", method)
	}
	return nil
}

// CheckVector compares a caller's slice with the number of trainable coordinates.
func (l *OpList) CheckVector(name string, n int) error {
	if n != l.size {
		return fmt.Errorf("device: the %s has %d coordinates, the op list %d", name, n, l.size)
	}
	return nil
}

// Forward returns the list that computes the outputs.
func (b *Builder) Forward() (*OpList, error) {
	if b.err != nil {
		return nil, b.err
	}
	l := b.list(NoGradient)
	l.Ops = plain(needed(b.ops, b.outputValues()))
	l.fuse()
	return l, l.check()
}

// Gradient returns the list that computes the outputs and the gradient of loss
// {1,1,1} with respect to the trainable parameters.
func (b *Builder) Gradient(loss Value, mode GradMode) (*OpList, error) {
	if mode != PerExample && mode != Summed {
		b.fail("%d is not a mode of gradient", mode)
	}
	return b.reversed(mode, loss, NamedValue{Value: NoValue})
}

// InputGradient returns the list of a frozen network that computes the outputs and one more:
// under a name, the gradient of loss {1,1,1} with respect to an input.
func (b *Builder) InputGradient(name string, loss, input Value) (*OpList, error) {
	b.declare("output", name)
	if b.size > 0 || !slices.ContainsFunc(b.inputs, func(in NamedValue) bool { return in.Value == input }) {
		b.fail("gradient %q must be that of an input, in a network without trainable parameters", name)
	}
	return b.reversed(NoGradient, loss, NamedValue{name, input})
}

func (b *Builder) reversed(mode GradMode, loss Value, input NamedValue) (*OpList, error) {
	if b.err == nil && b.Shape(loss) != (Shape{1, 1, 1}) {
		b.fail("a loss is one number, not %v", b.Shape(loss))
	}
	if b.err != nil {
		return nil, b.err
	}
	l := b.list(mode)
	forward := needed(b.ops, append(b.outputValues(), loss))
	r, err := differentiate(b.attached(forward), l.Shapes, b.params, loss, NoValue, input.Value)
	if err != nil {
		return nil, err
	}
	l.Ops, l.Shapes = append(plain(forward), r.ops...), r.shapes
	if input.Value != NoValue {
		l.Outputs = append(l.Outputs, NamedValue{input.Name, r.gradient(input.Value)})
	}
	l.fuse()
	return l, l.check()
}

// attached applies ScaleGradient. It leaves out the ops whose factor is 0, so that a reverse list takes their results for inputs.
func (b *Builder) attached(ops []forwardOp) (kept []forwardOp) {
	for _, op := range ops {
		switch factor, scaled := b.scaled[result(op)]; {
		case !scaled || factor == 1:
			kept = append(kept, op)
		case factor != 0:
			kept = append(kept, scaledGradient{op, factor})
		}
	}
	return kept
}

func (b *Builder) list(mode GradMode) *OpList {
	return &OpList{
		Mode: mode, Borrows: b.borrows, Shapes: append([]Shape(nil), b.shapes...),
		Inputs: append([]NamedValue(nil), b.inputs...), Indexes: append([]NamedIndex(nil), b.indexes...),
		Outputs: append([]NamedValue(nil), b.outputs...),
		params:  append([]Param(nil), b.params...), size: b.size,
	}
}

func (b *Builder) outputValues() []Value {
	var v []Value
	for _, o := range b.outputs {
		v = append(v, o.Value)
	}
	return v
}

// needed returns the ops that the roots depend on, in order.
func needed(ops []forwardOp, roots []Value) []forwardOp {
	use := map[Value]bool{}
	for _, v := range roots {
		use[v] = true
	}
	keep := make([]bool, len(ops))
	n := 0
	for i := len(ops) - 1; i >= 0; i-- {
		if keep[i] = use[result(ops[i])]; keep[i] {
			n++
			for _, v := range ops[i].Reads() {
				use[v] = true
			}
		}
	}
	out := make([]forwardOp, 0, n)
	for i, op := range ops {
		if keep[i] {
			out = append(out, op)
		}
	}
	return out
}

func plain(ops []forwardOp) (out []Op) {
	for _, op := range ops {
		if p, ok := op.(*pullback); ok {
			out = append(out, p.ops...)
		} else {
			out = append(out, op)
		}
	}
	return out
}

// check refuses a list in which a value is read before it is written: a mistake
// in a rule.
func (l *OpList) check() error {
	written := make([]bool, len(l.Shapes))
	for _, in := range l.Inputs {
		written[in.Value] = true
	}
	for i, op := range l.Ops {
		for _, v := range op.Reads() {
			if v != NoValue && !written[v] {
				return fmt.Errorf("device: op %d, %T, reads a value that nothing wrote", i, op)
			}
		}
		for _, v := range op.Writes() {
			if v != NoValue {
				written[v] = true
			}
		}
	}
	for _, out := range l.Outputs {
		if !written[out.Value] {
			return fmt.Errorf("device: nothing writes output %q", out.Name)
		}
	}
	return nil
}

// FLOPs is the analytic number of floating-point operations of one example in
// one run: that of all ops.
func (l *OpList) FLOPs() int64 {
	var n int64
	for _, op := range l.Ops {
		n += l.OpFLOPs(op)
	}
	return n
}

// OpFLOPs is the least number of floating-point operations that the definition
// of an op asks for, for one example: two for each multiply-add of
// convolutions, linear maps and attention. Taps that fall on padding do not
// count, nor does element-wise work.
func (l *OpList) OpFLOPs(op Op) int64 {
	switch o := op.(type) {
	case *Convolution:
		return l.convolutionFLOPs(o.X, o.Y, o.Kernel, o.Conv)
	case *ConvolutionData:
		return l.convolutionFLOPs(o.DX, o.DY, o.Kernel, o.Conv)
	case *ConvolutionWeights:
		if o.W != NoParam {
			return l.convolutionFLOPs(o.X, o.DY, o.Kernel, o.Conv)
		}
	case *Dense:
		return 2 * int64(o.Tokens) * int64(l.params[o.W].Len())
	case *SelfAttention:
		return 4 * int64(o.Tokens) * int64(l.Shapes[o.Y].C)
	case *SelfAttentionBackward:
		return 8 * int64(o.Tokens) * int64(l.Shapes[o.Y].C)
	case *Attention:
		return 2 * l.attentionFLOPs(o.Q, o.K)
	case *AttentionBackward:
		n := l.attentionFLOPs(o.Q, o.K) // of the probabilities
		for _, v := range []Value{o.DQ, o.DK, o.DV} {
			if v != NoValue {
				n += l.attentionFLOPs(o.Q, o.K)
			}
		}
		return n
	}
	return 0
}

// convolutionFLOPs counts the pairs of an input and an output pixel that a
// kernel position joins: the same for the convolution and both its gradients.
func (l *OpList) convolutionFLOPs(x, y Value, kernel [2]int, c Conv) int64 {
	in, out := l.Shapes[x], l.Shapes[y]
	pairs := int64(joined(in.H, out.H, kernel[0], c.Stride, c.Top)) * int64(joined(in.W, out.W, kernel[1], c.Stride, c.Left))
	return 2 * int64(in.C) * int64(out.C) * pairs
}

// joined counts, in one direction, the output positions and taps that meet an
// input position and not padding.
func joined(in, out, kernel, stride, pad int) int {
	n := 0
	for q := range out {
		first := q*stride - pad
		n += max(0, min(in, first+kernel)-max(0, first))
	}
	return n
}

// attentionFLOPs is one product of queries and keys or of probabilities and
// values, over all heads.
func (l *OpList) attentionFLOPs(q, k Value) int64 {
	return 2 * int64(l.Shapes[q].Len()) * int64(l.Shapes[k].H*l.Shapes[k].W)
}
