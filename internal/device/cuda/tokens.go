package cuda

import (
	"cmp"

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
		case *device.Patches, *device.PatchesBackward, *device.LayerNorm, *device.LayerNormBackward, *attention, *attentionBackward,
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
			if o.Tokens > 0 {
				found[o.X] = true
			}
		}
	}
	return found
}

// tokens is a sequence as an image with a pixel for each of its n tokens. An image of n pixels stays as it is.
func (c *compiler) tokens(v device.Value, n int) *layout {
	l := *c.layout(v)
	if l.rows != n {
		l.Shape, l.rows, l.stride = device.Shape{C: l.C / n, H: 1, W: n}, n, l.C/n
	}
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
		return c.layerNorm("layer_norm", *o, o.Y, false)
	case *device.LayerNormBackward:
		return c.layerNorm("layer_norm_backward", device.LayerNorm{Y: o.DY, Stats: o.Stats, X: o.X, Gamma: o.Gamma, Beta: device.NoParam, Tokens: o.Tokens, Eps: o.Eps}, o.DX, o.Accumulate)
	case *device.GELU:
		return c.pointwise("gelu", o.Y, o.X, device.NoValue, 0, false)
	case *device.GELUBackward:
		return c.pointwise("gelu_backward", o.DX, o.DY, o.X, 0, false)
	case *device.Multiply:
		return c.pointwise("product_of_two", o.Z, o.X, o.Y, 0, false)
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

// warpEach is a grid with a warp for each of so many rows.
func warpEach(rows int) [3]int { return [3]int{(rows + 7) / 8, 1, 1} }

// layerNorm serves both directions: n.Y is the result, or its gradient.
func (c *compiler) layerNorm(kernel string, n device.LayerNorm, written device.Value, accumulate bool) step {
	tokens := cmp.Or(n.Tokens, c.layout(n.X).rows)
	x, y, dx, rows := c.tokens(n.X, tokens), c.tokens(n.Y, tokens), c.tokens(written, tokens), c.pass*tokens
	return func(s *stream) {
		launch(s, kernel, warpEach(rows), 0, struct { // kernels' LayerNorm
			x, y, dx, stats        tensor
			gamma, beta            driver.Address
			rows, tokens, channels int32
			eps                    float32
			accumulate, _          int32
		}{x.of(s), y.of(s), dx.of(s), s.optional(n.Stats), s.raw(n.Gamma), s.raw(n.Beta), int32(rows), int32(tokens), int32(x.C), n.Eps, flag(accumulate), 0})
	}
}

func (c *compiler) mixTokens(o *device.MixTokens) step {
	rows := c.layout(o.Y).C / o.Width
	y, x := c.tokens(o.Y, rows), c.tokens(o.X, c.layout(o.X).C/o.Width)
	rowStep, tokenStep := x.rows, 1
	if o.Transposed {
		rowStep, tokenStep = 1, rows
	}
	return func(s *stream) {
		args := struct { // kernels' Mix
			y                                chunksArgs
			x                                tensor
			weights                          driver.Address
			rows, tokens, rowStep, tokenStep int32
		}{chunksOf(y, s, o.Accumulate), x.of(s), s.raw(o.W), int32(rows), int32(x.rows), int32(rowStep), int32(tokenStep)}
		launchChunks(s, "mix_tokens", args.y, args)
	}
}
