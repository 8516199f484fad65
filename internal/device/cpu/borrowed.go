package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// A list that borrows its weights has too many to be packed beforehand: Stable Diffusion's 3.4 GB would be 7 GB
// in the orders of both passes, and 20 GB in Winograd's form. Its convolutions pack a block at a time.

// borrows reports whether the convolutions by a weight read it where the caller has it.
func (r *rewriting) borrows(w device.ParamID) bool { return r.Borrows && !r.params[w].Trainable }

// unpacked returns a weight in PyTorch's order.
func (c *compiler) unpacked(w device.ParamID) func(*stream) []float32 {
	if !c.list.borrows(w) {
		return c.raw(w).of
	}
	c.store.borrowed[w] = nil
	return func(s *stream) []float32 { return s.executable.store.borrowed[w] }
}

// blockedTiles is packedTiles for borrowed weights.
func (c *compiler) blockedTiles(o *tiledConvolution, cin, cout int, plane *layout) tiles {
	conv := kernel.NewBlockedConv(cin, cout, plane.H, plane.W)
	c.scratch = max(c.scratch, conv.ScratchLen())
	var weights []func(*stream) []float32
	for _, l := range o.layers {
		weights = append(weights, c.unpacked(l.w))
	}
	return func(s *stream, results []kernel.TiledResult, inputs []kernel.TiledInput) {
		layers := make([]kernel.TiledLayer, len(o.layers))
		for i, l := range o.layers {
			layers[i] = kernel.TiledLayer{TiledPart: l.TiledPart, W: weights[i](s)}
		}
		conv.Run(results, inputs, layers, s.scratch, s.share)
	}
}
