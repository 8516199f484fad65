package conformance

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// Denoising compares a sampler's steps with their definition, on a device whose streams are a [device.Resident].
func Denoising() Float32Case {
	const name = "steps of a sampler"
	return Float32Case{name, func(t T, dev device.Device, within Tolerances) {
		shape := device.Shape{C: 3, H: 11, W: 9}
		f := recorded(t, dev, name, func(b *device.Builder) { // the input's last channels are not the image's
			b.Output("p", b.Conv2D(b.Input("x", device.Shape{C: shape.C + 2, H: shape.H, W: shape.W}), b.Param("w", false, shape.C, shape.C+2, 1, 1), device.NoParam, device.Pad(0)))
		})
		s := f.compile(t, f.list)
		f.setAll(t, s)
		checkDenoising(t, f, s.(device.Resident), shape.Len(), within)
	}}
}

// checkDenoising steps in all lanes but the last. A second stream, whose inputs the host sets, shows that each Run sees the new images.
func checkDenoising(t T, f *fixture, s device.Resident, n int, within Tolerances) {
	lanes, second := f.examples[:max(1, len(f.examples)-1)], f.compile(t, f.list)
	conditional, last := make([]float32, len(lanes)*n), make([]float32, len(lanes)*n)
	for i, step := range []device.DenoisingStep{
		{CleanFromX: 1.2, CleanFromPrediction: -0.7, Limit: 1, FromX: 0.8, FromClean: 0.3},
		{Conditional: true},
		{CleanFromX: 0.9, CleanFromPrediction: -0.5, Limit: 1, FromX: 0.7, FromClean: 0.4}, // so that the next prediction differs
		{Guidance: 2.5, CleanFromX: 0.6, CleanFromPrediction: 0.4, Limit: 100, FromX: 0.5, FromClean: 0.9, FromLast: -0.4},
		{CleanFromX: 1, Limit: 0.5, FromClean: 1, FromLast: 0.2, Noise: device.Noise{Signal: 1, Noise: 0.3, Count: int32(n)}},
	} {
		f.setAll(t, second)
		must(t, second.Run())
		must(t, s.Run())
		steps, want := slices.Repeat([]device.DenoisingStep{step}, len(lanes)), make([][]float32, len(lanes))
		for lane, e := range lanes {
			want[lane] = f.output(t, s, "p", lane)
			compare(t, fmt.Sprintf("step %d, lane %d: the prediction", i, lane), want[lane], widened(f.output(t, second, "p", lane)), within.Forward)
			steps[lane].Noise.Seed[0], steps[lane].FromX = uint32(lane), step.FromX+0.01*float32(lane)
			steps[lane].Apply(e.inputs["x"], want[lane], conditional[lane*n:][:n], last[lane*n:][:n])
		}
		must(t, s.Denoise("x", "p", steps))
		for lane := range lanes {
			compare(t, fmt.Sprintf("step %d, lane %d", i, lane), f.output(t, s, "p", lane), widened(want[lane]), Float32.Forward)
		}
	}
}

func widened(x []float32) []float64 {
	return vector(len(x), func(i int) float64 { return float64(x[i]) })
}
