package conformance

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

func cropMapCases() (cases []Float32Case) {
	for _, c := range []struct {
		channels int
		device.MapCropping
	}{
		{16, device.MapCropping{Frequencies: [2]int{4, 5}, Grid: [2]int{3, 7}, Cohort: 2, Contrast: 1.4}},
		{5, device.MapCropping{Frequencies: [2]int{3, 1}, Grid: [2]int{2, 2}, Cohort: 3, Contrast: -0.5}},
	} {
		name := fmt.Sprintf("crop of a map in cohorts of %d", c.Cohort)
		cases = append(cases, Float32Case{name, func(t T, dev device.Device, _ Tolerances) { checkCropMap(t, dev, name, c.channels, c.MapCropping) }})
	}
	return cases
}

func checkCropMap(t T, dev device.Device, name string, channels int, m device.MapCropping) {
	f := recorded(t, dev, name, func(b *device.Builder) {
		b.Output("y", b.CropMap(b.Input("x", device.Shape{C: m.Frequencies[0] * m.Frequencies[1] * channels, H: 1, W: 1}), b.Input("box", device.Shape{C: 4, H: 1, W: 1}), m))
	})
	boxes, tokens := [][]float32{{0.13, 0.3, 0.8, 0.55}, {0, 0, 1, 1}, {0.61, 0.07, 0.11, 0.2}}, m.Grid[0]*m.Grid[1]
	var interpolated [][]float64
	for lane, e := range f.examples {
		copy(e.inputs["box"], boxes[lane%len(boxes)])
		basis := func(axis, k, point int) float64 {
			at := float64(e.inputs["box"][axis]) + float64(e.inputs["box"][2+axis])*(float64(point)+0.5)/float64(m.Grid[axis])
			return math.Sqrt(float64(min(k+1, 2))/float64(m.Frequencies[axis])) * math.Cos(math.Pi*float64(k)*at)
		}
		interpolated = append(interpolated, vector(tokens*channels, func(i int) (sum float64) {
			for term := range m.Frequencies[0] * m.Frequencies[1] {
				down, across := basis(0, term/m.Frequencies[1], i/channels/m.Grid[1]), basis(1, term%m.Frequencies[1], i/channels%m.Grid[1])
				sum += down * across * float64(e.inputs["x"][term*channels+i%channels])
			}
			return sum
		}))
	}
	s := f.ran(t)
	for lane, own := range interpolated {
		want := make([]float64, len(own))
		if first := lane / m.Cohort * m.Cohort; first+m.Cohort <= len(interpolated) {
			mean := make([]float64, channels)
			for _, member := range interpolated[first:][:m.Cohort] {
				for i, v := range member {
					mean[i%channels] += v / float64(tokens*m.Cohort)
				}
			}
			want = vector(len(own), func(i int) float64 { return float64(m.Contrast) * (own[i] - mean[i%channels]) })
		}
		compare(t, fmt.Sprintf("lane %d", lane), f.output(t, s, "y", lane), want, Float32.Forward)
	}
}
