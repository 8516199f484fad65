package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/warp"
)

func (c *compiler) warp(o *device.Warp) step {
	y, pixels, maps := c.layout(o.Y), c.layout(o.Pixels), c.layout(o.Map)
	return eachLane(func(s *stream, lane int) {
		image := y.lane(s, lane)
		linalg.Levels(image, device.Bytes(pixels.lane(s, lane))[:len(image)])
		if m := warp.Similarity(maps.lane(s, lane)); m != warp.Identity() {
			m.Apply(image, image, y.H, y.W)
		}
	})
}
