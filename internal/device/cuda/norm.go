package cuda

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// norm puts the kernels of a group norm, forward or backward, into streams.
type norm struct {
	kernel      string
	x, stats    *layout
	gamma, beta device.ParamID
	groups      int
	chunks      int // of channels that a block does
	shared      int // bytes
	eps         float32
	silu        bool
}

// norm returns nil if a group has too many channels for a block. A block keeps what it
// reads, its part of so many images, in shared memory, or reads it again where that is
// too small.
func (c *compiler) norm(kernel string, x, stats device.Value, gamma, beta device.ParamID, groups int, eps float32, silu bool, images int) *norm {
	const (
		threads = 256
		widest  = threads / 2 // chunks: the sums of channels and of their groups share a room
	)
	most := 64 << 10 // bytes: three blocks run on a multiprocessor of an H100
	if c.gpu.Precision == SIMT {
		most = 32 << 10 // a T4 has 64 KiB in all
	}
	n := &norm{x: c.layout(x), stats: c.layout(stats), gamma: gamma, beta: beta, groups: groups, eps: eps, silu: silu}
	n.kernel = fmt.Sprintf("%s_%s", kernel, n.x.format)
	all, least := chunks(n.x.C), 1 // least holds whole groups
	for n.x.C%8 == 0 && 8*least%(n.x.C/groups) != 0 {
		least++
	}
	if n.x.C%8 != 0 {
		least = all
	}
	if least > widest {
		return nil
	}
	n.chunks, n.shared = least, sharesBytes
	for wide := min(all, widest); wide >= least; wide-- {
		rows := threads / wide
		kept := images * (n.x.rows + rows - 1) / rows * threads * 8 * int(n.x.format.size())
		if all%wide == 0 && wide%least == 0 && kept <= most {
			n.kernel, n.chunks, n.shared = n.kernel+"_kept", wide, sharesBytes+kept
			break
		}
	}
	return n
}

// launch starts the kernel: y is the result, or its gradient.
func (n *norm) launch(s *stream, y, dx tensor, dgamma, dbeta parts, accumulate bool) {
	launch(s, n.kernel, [3]int{chunks(n.x.C) / n.chunks, s.plan.pass, 1}, n.shared, struct { // kernels' Norm
		x, y, dx, stats         tensor
		gamma, beta             driver.Address
		dgamma, dbeta           parts
		pixels, channels, width int32
		chunks                  int32
		eps                     float32
		silu, accumulate        int32
		_                       int32
	}{
		n.x.of(s), y, dx, n.stats.of(s), s.raw(n.gamma), s.raw(n.beta), dgamma, dbeta,
		int32(n.x.rows), int32(n.x.C), int32(n.x.C / n.groups), int32(n.chunks), n.eps, flag(n.silu), flag(accumulate), 0,
	})
}

func (c *compiler) groupNorm(o *device.GroupNorm) step {
	n, y := c.norm("group_norm", o.X, o.Stats, o.Gamma, o.Beta, o.Groups, o.Eps, o.SiLU, 1), c.layout(o.Y)
	if n == nil {
		return nil
	}
	return func(s *stream) { n.launch(s, y.of(s), tensor{}, parts{}, parts{}, false) }
}

func (c *compiler) groupNormBackward(o *device.GroupNormBackward) step {
	n, dy, dx := c.norm("group_norm_backward", o.X, o.Stats, o.Gamma, o.Beta, o.Groups, o.Eps, o.SiLU, 2), c.layout(o.DY), c.layout(o.DX)
	if n == nil {
		return nil
	}
	var gradients [2]*parameterGradient // nil of what is frozen
	var last *parameterGradient
	for i, p := range []device.ParamID{o.Gamma, o.Beta} {
		if c.store.params[p].Trainable {
			last = c.gradient(p, c.batch, last)
			gradients[i] = last
		}
	}
	return func(s *stream) {
		var to [2]parts
		for i, g := range gradients {
			if g != nil {
				to[i] = g.of(s)
			}
		}
		n.launch(s, dy.of(s), dx.of(s), to[0], to[1], o.Accumulate)
		for _, g := range gradients {
			if g != nil {
				g.finish(s)
			}
		}
	}
}
