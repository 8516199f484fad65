package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/dct"
)

func (c *compiler) cropMap(o *device.CropMap) step {
	y, x, box, tokens := c.layout(o.Y), c.layout(o.X), c.layout(o.Box), o.Grid[0]*o.Grid[1]
	shares, whole := slices.Repeat([]float32{1 / float32(tokens*o.Cohort)}, tokens), lanes-lanes%o.Cohort
	return func(s *stream) {
		for first := 0; first < whole; first += o.Cohort {
			mean := make([]float32, y.C/tokens)
			for lane := first; lane < first+o.Cohort; lane++ {
				copy(y.lane(s, lane), dct.Interpolate(x.lane(s, lane), o.Frequencies, box.lane(s, lane), o.Grid))
				kernel.AddRows(mean, shares, y.lane(s, lane))
			}
			mean = slices.Repeat(mean, tokens)
			for lane := first; lane < first+o.Cohort; lane++ {
				kernel.Combine(y.lane(s, lane), o.Contrast, y.lane(s, lane), -o.Contrast, mean)
			}
		}
		for lane := whole; lane < lanes; lane++ {
			clear(y.lane(s, lane))
		}
	}
}
