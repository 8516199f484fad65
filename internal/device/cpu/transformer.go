package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// transformerStep returns nil for an op that it does not know.
func (c *compiler) transformerStep(op device.Op) step {
	switch o := op.(type) {
	case *device.GEGLU:
		y, x := c.layout(o.Y), c.layout(o.X)
		return func(s *stream) { kernel.GEGLU(y.extent(), y.view(s), x.view(s), s.share) }
	case *device.GEGLUBackward:
		dx, dy, x := c.layout(o.DX), c.layout(o.DY), c.layout(o.X)
		return func(s *stream) { kernel.GEGLUBackward(dy.extent(), dx.view(s), dy.view(s), x.view(s), s.share) }
	case *device.Sequence:
		return c.sequence(o)
	}
	return nil
}

func (c *compiler) sequence(o *device.Sequence) step {
	y, table := c.layout(o.Y), c.raw(o.Table)
	return func(s *stream) {
		t, rows := table.of(s), &s.indexes[o.Row]
		for token := range y.W {
			for i := range y.C {
				v := y.interior(s)[i*y.plane+token*lanes:][:lanes]
				for l := range v {
					v[l] = t[(rows[l]*y.W+token)*y.C+i]
				}
			}
		}
	}
}
