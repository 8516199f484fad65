package cuda

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// The structs of this file are those of kernels/transformer.cuh, field by field.

// transformerStep returns nil for an op that it does not know.
func (c *compiler) transformerStep(op device.Op) step {
	switch o := op.(type) {
	case *device.ChannelNorm:
		return c.pixelwise("channel_norm", o.X, o.Y, o.Y, o.Gamma, o.Beta, o.Eps, false)
	case *device.ChannelNormBackward:
		return c.pixelwise("channel_norm_backward", o.X, o.DY, o.DX, o.Gamma, device.NoParam, o.Eps, o.Accumulate)
	case *device.GEGLU:
		return c.pixelwise("geglu", o.X, o.Y, o.Y, device.NoParam, device.NoParam, 0, false)
	case *device.GEGLUBackward:
		return c.pixelwise("geglu_backward", o.X, o.DY, o.DX, device.NoParam, device.NoParam, 0, false)
	case *device.Sequence:
		return c.sequence(o)
	}
	return nil
}

// pixelwise starts a kernel with a warp for each pixel. y is the result, or its gradient.
func (c *compiler) pixelwise(kernel string, x, y, dx device.Value, gamma, beta device.ParamID, eps float32, accumulate bool) step {
	const warps = 8 // of a block
	result := c.layout(y)
	rows := c.pass * result.rows
	return func(s *stream) {
		launch(s, kernel, [3]int{(rows + warps - 1) / warps, 1, 1}, 0, struct {
			x, y, dx       tensor
			gamma, beta    driver.Address
			rows, channels int32
			eps            float32
			accumulate     int32
		}{c.layout(x).of(s), result.of(s), c.layout(dx).of(s), s.raw(gamma), s.raw(beta), int32(rows), int32(result.C), eps, flag(accumulate)})
	}
}

func (c *compiler) sequence(o *device.Sequence) step {
	y := c.layout(o.Y)
	return func(s *stream) {
		launch(s, "sequence", blocks(c.pass*y.Len()), 0, struct {
			y                          tensor
			table, row                 driver.Address
			examples, tokens, channels int32
			_                          int32
		}{y.of(s), s.raw(o.Table), s.index(o.Row, s.first), int32(c.pass), int32(y.rows), int32(y.C), 0})
	}
}
