package conformance

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
)

func weightedSumsCases() (cases []Float32Case) {
	for _, c := range []struct{ rows, tokens, width int }{{5, 9, 3 * device.TokenAlignment}, {37, 1, device.TokenAlignment}} {
		name := fmt.Sprintf("%d weighted sums of %d tokens", c.rows, c.tokens)
		cases = append(cases, Float32Case{name, func(t T, dev device.Device, _ Tolerances) {
			f := recorded(t, dev, name, func(b *device.Builder) {
				x, w := b.Input("x", device.Shape{C: c.tokens * c.width, H: 1, W: 1}), b.Input("w", device.Shape{C: c.rows * c.tokens, H: 1, W: 1})
				b.Output("y", b.WeightedSums(x, w, c.width))
			})
			s := f.ran(t)
			for lane, e := range f.examples {
				want := vector(c.rows*c.width, func(i int) (sum float64) {
					for token := range c.tokens {
						sum += float64(e.inputs["w"][i/c.width*c.tokens+token]) * float64(e.inputs["x"][token*c.width+i%c.width])
					}
					return sum
				})
				compare(t, fmt.Sprintf("lane %d", lane), f.output(t, s, "y", lane), want, Float32.Forward)
			}
			f.outputsAlone(t, s)
		}})
	}
	return cases
}
