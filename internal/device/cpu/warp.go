package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/warp"
)

// warp stages its images in scratch, and transposes them all at once.
func (c *compiler) warp(o *device.Warp) step {
	y, pixels, maps := c.layout(o.Y), c.layout(o.Pixels), c.layout(o.Map)
	n, stride := y.Len(), stagingStride(y.Len())
	c.scratch = max(c.scratch, lanes*stride)
	return func(s *stream) {
		for lane := range lanes {
			image := s.scratch[lane*stride:][:n]
			linalg.Levels(image, device.Bytes(pixels.read(s, lane))[:n])
			if m := warp.Similarity(maps.read(s, lane)); m != warp.Identity() {
				m.Apply(image, image, y.H, y.W)
			}
		}
		y.loadAll(s, s.scratch, stride)
	}
}
