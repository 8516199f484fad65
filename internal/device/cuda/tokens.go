package cuda

import (
	"math"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// sequences are the vectors that only the ops of a transformer and pointwise ones touch, one of the
// former at least. They are stored as images are.
func sequences(l *device.OpList) map[device.Value]bool {
	found, vectors := map[device.Value]bool{}, map[device.Value]bool{}
	mark := func(set map[device.Value]bool, values ...device.Value) {
		for _, v := range values {
			set[v] = true
		}
	}
	for _, op := range l.Ops {
		switch o := op.(type) {
		case *device.Dense:
			mark(found, o.X, o.Y)
		case *device.Patches, *device.PatchesBackward, *device.LayerNorm, *device.LayerNormBackward, *device.SelfAttention, *device.SelfAttentionBackward,
			*device.MixTokens, *device.GELU, *device.GELUBackward, *device.SiLU, *device.SiLUBackward, *device.Multiply, *device.Add, *device.Scale:
		default:
			mark(vectors, append(op.Reads(), op.Writes()...)...)
		}
	}
	for v := range vectors {
		delete(found, v)
	}
	return found
}

// sensitive are the values of a transformer that stay in float32 in every precision: its image, the
// patches, and the residual stream. A trained embedding amplifies faint detail, and so the rounding of
// pixels. Only that layer then multiplies in float32.
func sensitive(l *device.OpList) map[device.Value]bool {
	found := map[device.Value]bool{}
	for _, op := range l.Ops {
		switch o := op.(type) {
		case *device.Patches:
			found[o.X], found[o.Y] = true, true
		case *device.LayerNorm:
			found[o.X] = true
		}
	}
	return found
}

// tokens is a sequence as an image with a pixel for each.
func (c *compiler) tokens(v device.Value, n int) *layout {
	l := *c.layout(v)
	l.Shape, l.rows, l.stride = device.Shape{C: l.C / n, H: 1, W: n}, n, l.C/n
	return &l
}

// tokenStep returns nil for an op that it does not know.
func (c *compiler) tokenStep(op device.Op) step {
	switch o := op.(type) {
	case *device.Patches:
		return c.patches("patches", o.Y, o.X, o.Size, o.Skip)
	case *device.PatchesBackward:
		return c.patches("patches_backward", o.DY, o.DX, o.Size, o.Skip)
	case *device.Dense:
		return c.dense(o)
	case *device.LayerNorm:
		return c.layerNorm("layer_norm", o.X, o.Y, o.Y, o.Stats, o.Tokens, o.Eps, false)
	case *device.LayerNormBackward:
		return c.layerNorm("layer_norm_backward", o.X, o.DY, o.DX, o.Stats, o.Tokens, 0, o.Accumulate)
	case *device.GELU:
		return c.pointwise("gelu", o.Y, o.X, device.NoValue, 0, false)
	case *device.GELUBackward:
		return c.pointwise("gelu_backward", o.DX, o.DY, o.X, 0, false)
	case *device.Multiply:
		return c.pointwise("product_of_two", o.Z, o.X, o.Y, 0, false)
	case *device.SelfAttention:
		return c.selfAttention(o)
	case *device.SelfAttentionBackward:
		return c.selfAttentionBackward(o)
	case *device.MixTokens:
		return c.mixTokens(o)
	}
	return nil
}

func (c *compiler) patches(kernel string, sequence, image device.Value, size, skip int) step {
	x := c.layout(image)
	y := c.tokens(sequence, skip+x.rows/(size*size))
	return func(s *stream) {
		launch(s, kernel, blocks(c.pass*y.Len()), 0, struct { // kernels' Patches
			tokens, image                                 tensor
			examples, channels, height, width, size, skip int32
		}{y.of(s), x.of(s), int32(c.pass), int32(x.C), int32(x.H), int32(x.W), int32(size), int32(skip)})
	}
}

func (c *compiler) dense(o *device.Dense) step {
	product := c.convolve(c.tokens(o.Y, o.Tokens), c.tokens(o.X, o.Tokens), o.W, o.Bias, o.Transposed, one, o.Addend != device.NoValue)
	if o.Addend == device.NoValue || o.Addend == o.Y {
		return product
	}
	begin := c.pointwise("scale", o.Y, o.Addend, device.NoValue, 1, false)
	return func(s *stream) {
		begin(s)
		product(s)
	}
}

func (c *compiler) layerNorm(kernel string, x, y, dx, stats device.Value, tokens int, eps float32, accumulate bool) step {
	const warps = 8 // of a block
	rows := c.pass * tokens
	return func(s *stream) {
		of := func(v device.Value) tensor { return c.tokens(v, tokens).of(s) }
		launch(s, kernel, [3]int{(rows + warps - 1) / warps, 1, 1}, 0, struct { // kernels' LayerNorm
			x, y, dx, stats tensor
			rows, tokens    int32
			eps             float32
			accumulate      int32
		}{of(x), of(y), of(dx), c.layout(stats).of(s), int32(rows), int32(tokens), eps, flag(accumulate)})
	}
}

func (c *compiler) mixTokens(o *device.MixTokens) step {
	y, x := c.layout(o.Y), c.tokens(o.X, c.layout(o.X).C/o.Width)
	rows := y.C / o.Width
	rowStep, tokenStep := x.rows, 1
	if o.Transposed {
		rowStep, tokenStep = 1, rows
	}
	return func(s *stream) {
		args := struct { // kernels' Mix
			y                                octetsArgs
			x                                tensor
			weights                          driver.Address
			rows, tokens, rowStep, tokenStep int32
		}{octetsOf(y, s, o.Accumulate), x.of(s), s.raw(o.W), int32(rows), int32(x.rows), int32(rowStep), int32(tokenStep)}
		launchOctets(s, "mix_tokens", args.y, args)
	}
}

// selfAttentionArgs are kernels' SelfAttention.
type selfAttentionArgs struct {
	x, y, dx, dy, stats, dots tensor
	tokens, width             int32
	scale                     float32
	_                         int32
}

// Those of kernels/selfattention.cuh: a block's threads, its own and its passing tokens, and bytes of
// shared memory.
const (
	fusedThreads, ownTokens, passingTokens = 128, 64, 32

	fusedToken    = 4 * (device.MaxHeadWidth + 4)
	fusedForward  = 4*ownTokens*(passingTokens+4) + (2*passingTokens+ownTokens)*fusedToken
	fusedBackward = fusedForward + ownTokens*fusedToken
)

// fused returns the arguments and the grid of attention, and the suffix of its kernels.
func (s *stream) fused(x, y, stats device.Value, tokens, heads int) (selfAttentionArgs, [3]int, string) {
	c := s.plan
	width := c.layout(y).C / tokens / heads
	args := selfAttentionArgs{
		x: c.tokens(x, tokens).of(s), y: c.tokens(y, tokens).of(s), stats: c.layout(stats).of(s),
		tokens: int32(tokens), width: int32(width), scale: float32(1 / math.Sqrt(float64(width))),
	}
	return args, [3]int{(tokens + ownTokens - 1) / ownTokens, heads, c.pass}, strings.TrimPrefix(string(c.gpu.Precision), "f32-")
}

func (c *compiler) selfAttention(o *device.SelfAttention) step {
	return func(s *stream) {
		args, grid, suffix := s.fused(o.X, o.Y, o.Stats, o.Tokens, o.Heads)
		launchBlocks(s, "self_attention_"+suffix, grid, fusedThreads, fusedForward, args)
	}
}

func (c *compiler) selfAttentionBackward(o *device.SelfAttentionBackward) step {
	return func(s *stream) {
		args, grid, suffix := s.fused(o.X, o.Y, o.Stats, o.Tokens, o.Heads)
		args.dx, args.dy, args.dots = c.tokens(o.DX, o.Tokens).of(s), c.tokens(o.DY, o.Tokens).of(s), c.layout(o.Dots).of(s)
		launchBlocks(s, "self_attention_dots", grid, ownTokens, 0, args)
		launchBlocks(s, "self_attention_queries_"+suffix, grid, fusedThreads, fusedBackward, args)
		launchBlocks(s, "self_attention_keys_"+suffix, grid, fusedThreads, fusedBackward, args)
	}
}
