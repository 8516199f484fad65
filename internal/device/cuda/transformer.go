package cuda

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// The structs of this file are those of kernels/transformer.cuh, field by field.

// transformerStep returns nil for an op that it does not know.
func (c *compiler) transformerStep(op device.Op) step {
	switch o := op.(type) {
	case *device.GEGLU:
		return c.gated("geglu", o.X, o.Y, o.Y)
	case *device.GEGLUBackward:
		return c.gated("geglu_backward", o.X, o.DY, o.DX)
	case *device.Sequence:
		return c.sequence(o)
	}
	return nil
}

// gated starts a kernel with a warp for each pixel. y is the result, or its gradient.
func (c *compiler) gated(kernel string, x, y, dx device.Value) step {
	result := c.layout(y)
	rows := c.pass * result.rows
	return func(s *stream) {
		launch(s, kernel, warpEach(rows), 0, struct {
			x, y, dx       tensor
			rows, channels int32
		}{c.layout(x).of(s), result.of(s), c.layout(dx).of(s), int32(rows), int32(result.C)})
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
