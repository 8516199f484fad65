package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// Self-attention of one head needs two of its four linear layers. With x and x' two pixels,
//
//	(Wq x + bq)·(Wk x' + bk) = (Wkᵀ Wq x + Wkᵀ bq)·x' + what is the same for all x',
//
// which the softmax ignores; and as probabilities add up to 1,
//
//	Wo Σ p (Wv x' + bv) + bo = Wo Wv Σ p x' + Wo bv + bo.
//
// So the pixels themselves serve as keys and values.

// layer is the parameters of a linear layer.
type layer struct{ w, bias device.ParamID }

func layerOf(o *device.Convolution) layer { return layer{o.W, o.Bias} }

// A joinedLayer stands for two, see [kernel.Joined]. Its parameters are none of the caller's.
type joinedLayer struct {
	layer
	outer, inner layer
	kernel.Joined
}

// joinedBackward passes the gradient of a joinedLayer on to its two, and leaves it zero.
type joinedBackward struct{ joinedLayer }

func (*joinedBackward) Reads() []device.Value  { return nil }
func (*joinedBackward) Writes() []device.Value { return nil }

// selfAttention is an attention with its layers.
type selfAttention struct {
	*device.Attention
	q, k, v, out *device.Convolution
}

func (r *rewriting) joinProjections() {
	forward := r.Ops
	if seed := opsOf[*device.Fill](r.Ops); seed != nil {
		forward = r.Ops[:slices.Index(r.Ops, device.Op(seed[0]))]
	}
	uses, layers := users(forward), opsOf[*device.Convolution](forward)
	for _, o := range opsOf[*device.Attention](forward) {
		if a, ok := r.selfAttention(o, uses); ok && r.joinable(a, layers) {
			r.join(a)
		}
	}
}

// selfAttention finds the layers of an attention whose values nothing else in the forward pass uses.
func (r *rewriting) selfAttention(o *device.Attention, uses map[device.Value][]device.Op) (a selfAttention, ok bool) {
	var layers [4]*device.Convolution
	for i, v := range []device.Value{o.Q, o.K, o.V, o.Y} {
		found := opsOf[*device.Convolution](uses[v])
		if len(uses[v]) != 2 || len(found) != 1 || r.Named(v) || writes(found[0], v) == (v == o.Y) {
			return a, false
		}
		layers[i] = found[0]
	}
	a = selfAttention{o, layers[0], layers[1], layers[2], layers[3]}
	x := uses[a.q.X]
	if len(x) < 3 || slices.ContainsFunc(x[:len(x)-3], func(op device.Op) bool { return !writes(op, a.q.X) }) {
		return a, false
	}
	last := opsOf[*device.Convolution](x[len(x)-3:])
	return a, len(last) == 3 && !r.Named(a.q.X) && !slices.ContainsFunc(last, func(c *device.Convolution) bool { return !slices.Contains(layers[:3], c) })
}

// joinable reports whether the layers are square, with biases and weights of their own among all,
// and all frozen, or all trained in a summed list.
func (r *rewriting) joinable(a selfAttention, all []*device.Convolution) bool {
	shape, trained := r.Shapes[a.Q], r.params[a.q.W].Trainable
	if a.Heads != 1 || r.Borrows || !kernel.JoiningPays(shape.C, shape.H*shape.W) || trained && r.Mode == device.PerExample {
		return false
	}
	return !slices.ContainsFunc([]*device.Convolution{a.q, a.k, a.v, a.out}, func(o *device.Convolution) bool {
		shared := func(other *device.Convolution) bool { return other != o && (other.W == o.W || other.Bias == o.Bias) }
		return o.Kernel != [2]int{1, 1} || o.Conv.Stride != 1 || r.Shapes[o.X] != shape || r.Shapes[o.Y] != shape || o.Bias == device.NoParam ||
			r.params[o.W].Trainable != trained || r.params[o.Bias].Trainable != trained || slices.ContainsFunc(all, shared)
	})
}

func (r *rewriting) join(a selfAttention) {
	x, dx := a.q.X, device.NoValue
	n := r.Shapes[x].C
	joined := map[device.ParamID]joinedLayer{
		a.q.W:   r.newJoined(layerOf(a.k), layerOf(a.q), kernel.Joined{N: n, Adjoint: true}),
		a.out.W: r.newJoined(layerOf(a.out), layerOf(a.v), kernel.Joined{N: n}),
	}
	// each rewrites an op of the weights w: none is left of the keys' and the values'.
	each := func(op device.Op, w device.ParamID, change func(joinedLayer) []device.Op) {
		if j, ok := joined[w]; ok {
			r.replace(op, change(j)...)
		} else if w == a.k.W || w == a.v.W {
			r.replace(op)
		}
	}
	for _, op := range slices.Clone(r.Ops) {
		switch o := op.(type) {
		case *device.Convolution:
			each(o, o.W, func(j joinedLayer) []device.Op {
				c := *o
				c.W, c.Bias = j.w, j.bias
				return []device.Op{&c}
			})
		case *device.ConvolutionWeights:
			each(o, o.W, func(j joinedLayer) []device.Op {
				c := *o
				c.W, c.Bias = j.w, j.bias
				return []device.Op{&c, &joinedBackward{j}}
			})
		case *device.ConvolutionData:
			each(o, o.W, func(j joinedLayer) []device.Op {
				c := *o
				if c.W = j.w; j.Adjoint {
					dx, c.Accumulate = o.DX, true
				}
				return []device.Op{&c}
			})
		}
	}
	forward := *a.Attention
	forward.K, forward.V = x, x
	r.replace(a.Attention, &forward)
	for _, o := range opsOf[*device.AttentionBackward](r.Ops) {
		if o.Q == a.Q {
			backward := *o
			backward.K, backward.V, backward.DK, backward.DV, backward.AddV = x, x, dx, dx, true
			r.replace(o, &backward)
		}
	}
}

// newJoined declares the parameters of a joined layer. Their gradients lie after the caller's.
func (r *rewriting) newJoined(outer, inner layer, k kernel.Joined) joinedLayer {
	like := func(id device.ParamID) device.ParamID {
		p := r.params[id]
		if p.Trainable {
			p.Offset = r.gradients
			r.gradients += p.Len()
		}
		r.params = append(r.params, p)
		return device.ParamID(len(r.params) - 1)
	}
	j := joinedLayer{layer{like(inner.w), like(inner.bias)}, outer, inner, k}
	r.joined = append(r.joined, j)
	return j
}
