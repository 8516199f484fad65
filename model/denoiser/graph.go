package denoiser

import "github.com/dploda/dploda/internal/device"

// Graph is a network while a family records it. Layers with weights go through its methods, which
// see to what is trained and adapted; all other ops go to B.
type Graph struct {
	B       *device.Builder
	Options Options
	// Rename, unless nil, gives a module's Name for its Place. Without it the two are the same.
	Rename func(place string) string

	net    Net
	trains bool // a layer so far is trained or adapted, the class embedding aside
}

// Declare adds a module at m.Place and returns it with its Name and tensors; bias is NoParam where it has none.
func (g *Graph) Declare(m Module) (named Module, weight, bias device.ParamID) {
	return g.declare(m, false)
}

func (g *Graph) declare(m Module, trainable bool) (named Module, weight, bias device.ParamID) {
	if m.Name = m.Place; g.Rename != nil {
		m.Name = g.Rename(m.Place)
	}
	g.net.Modules = append(g.net.Modules, m)
	trainable = trainable || g.Options.Trainable != nil && g.Options.Trainable(m)
	g.trains = g.trains || trainable && m.Role != RoleClass
	ids := [2]device.ParamID{device.NoParam, device.NoParam}
	for i, p := range m.Parameters() {
		ids[i] = g.B.Param(p.Name, trainable, p.Dims...)
	}
	return m, ids[0], ids[1]
}

// Layer is the convolution or linear layer m on the channels of x, with its adapter if it gets one.
func (g *Graph) Layer(m Module, x device.Value) device.Value {
	m.In, m.Kernel = g.B.Shape(x).C, max(m.Kernel, 1)
	m, weight, bias := g.Declare(m)
	var y device.Value
	if m.Role == RoleConv {
		y = g.B.Conv2D(x, weight, bias, m.Conv)
	} else {
		y = g.B.Linear(x, weight, bias)
	}
	if g.Options.Adapt == nil {
		return y
	}
	adapted := g.Options.Adapt(g.B, m, x, y)
	g.trains = g.trains || adapted != y
	return adapted
}

// Conv is a Layer: a square convolution with a bias.
func (g *Graph) Conv(place string, x device.Value, out, kernel int, c device.Conv) device.Value {
	return g.Layer(Module{Place: place, Role: RoleConv, Out: out, Kernel: kernel, Conv: c}, x)
}

// Linear is a Layer: a linear map of each pixel's channels, with a bias.
func (g *Graph) Linear(place string, role Role, x device.Value, out int) device.Value {
	return g.Layer(Module{Place: place, Role: role, Out: out}, x)
}

// GroupNorm normalises x, and then applies SiLU if silu is set.
func (g *Graph) GroupNorm(place string, x device.Value, groups int, eps float64, silu bool) device.Value {
	n := g.B.Shape(x).C
	_, gamma, beta := g.Declare(Module{Place: place, Role: RoleNorm, In: n, Out: n, Kernel: 1})
	return g.B.GroupNorm(x, gamma, beta, groups, float32(eps), silu)
}

// Class declares InputClass, an index below rows, and makes the network conditional.
func (g *Graph) Class(rows int) device.Index {
	g.net.Class, g.net.Conditional = g.B.Index(InputClass, rows), true
	return g.net.Class
}

// AddClass adds the example's row of the class embedding to the vector v. The embedding is the
// fresh one of the options or else the network's own, of that many rows; without either, v stays.
func (g *Graph) AddClass(v device.Value, rows int) device.Value {
	fresh := g.Options.ClassRows > 0
	if fresh {
		rows = g.Options.ClassRows
	}
	if rows == 0 {
		return v
	}
	_, table, _ := g.declare(Module{Place: ClassEmbedding, Role: RoleClass, In: rows, Out: g.B.Shape(v).C, Kernel: 1, NoBias: true}, fresh)
	return g.B.Add(v, scaleGradient(g.B, g.B.Embedding(table, g.Class(rows)), g.Options.ClassGradientScale))
}

// Condition returns v, which holds the class embedding, as the next block is to take it: see
// Options.TruncateClassGradient.
func (g *Graph) Condition(v device.Value) device.Value {
	if g.Options.TruncateClassGradient && !g.trains {
		return g.B.Detach(v)
	}
	return v
}

// scaleGradient returns x, bit for bit, with its gradient multiplied by s; 0 stands for 1.
func scaleGradient(b *device.Builder, x device.Value, s float32) device.Value {
	if s == 0 || s == 1 {
		return x
	}
	fixed := b.Detach(x)
	zero := b.Add(x, b.Scale(fixed, -1))
	return b.Add(fixed, b.Scale(zero, s))
}
