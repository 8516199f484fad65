package conformance

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

func blobCases() (cases []Float32Case) {
	for _, shape := range []device.Shape{{C: 3, H: 19, W: 37}, {C: 1, H: 6, W: 5}, {C: 1, H: 2, W: 9}} { // the last is all border
		name := fmt.Sprintf("blobs %dx%dx%d", shape.C, shape.H, shape.W)
		cases = append(cases, Float32Case{name, func(t T, dev device.Device, _ Tolerances) { checkBlobs(t, dev, name, shape) }})
	}
	return cases
}

func checkBlobs(t T, dev device.Device, name string, shape device.Shape) {
	g, search := newGenerator(name+" search"), device.BlobSearch{Evenness: 0.7}
	search.Planes = [][]float32{g.normal(shape.C, 1), g.normal(shape.C, 1), make([]float32, shape.C)}
	for _, reach := range []int32{1, 3, 7} {
		at := func() [2]int32 { return [2]int32{g.Int32N(2*reach+1) - reach, g.Int32N(2*reach+1) - reach} }
		search.Circles = append(search.Circles, []device.Probe{{Inner: at(), Outer: at()}, {Inner: at(), Outer: at()}, {Inner: at(), Outer: at()}, {Outer: at()}, {Outer: at()}})
	}
	f := recorded(t, dev, name, func(b *device.Builder) { b.Output("y", b.Blobs(b.Input("x", shape), search)) })
	s := f.ran(t)
	for lane, e := range f.examples {
		var want []float64
		for _, weights := range search.Planes {
			plane := vector(shape.H*shape.W, func(i int) (sum float64) {
				for c, w := range weights {
					sum += float64(w) * float64(e.inputs["x"][c*shape.H*shape.W+i])
				}
				return sum
			})
			for _, circle := range search.Circles {
				want = append(append(want, bestBlob(plane, shape, circle, 1, search.Evenness)...), bestBlob(plane, shape, circle, -1, search.Evenness)...)
			}
		}
		compare(t, fmt.Sprintf("lane %d", lane), f.output(t, s, "y", lane), want, Float32.Forward)
	}
	f.outputsAlone(t, s)
}

func bestBlob(plane []float64, s device.Shape, circle []device.Probe, sign float64, evenness float32) []float64 {
	measure := func(row, column int) (contrast, score float64) {
		at := func(offset [2]int32) float64 {
			return plane[min(max(row+int(offset[0]), 0), s.H-1)*s.W+min(max(column+int(offset[1]), 0), s.W-1)]
		}
		var variance float64
		for _, p := range circle {
			contrast += sign * (at(p.Inner) - at(p.Outer)) / float64(len(circle))
		}
		for _, p := range circle {
			variance += math.Pow(sign*(at(p.Inner)-at(p.Outer))-contrast, 2) / float64(len(circle))
		}
		return contrast, contrast - float64(evenness)*math.Sqrt(variance)
	}
	best := make([]float64, device.BlobValues)
	for row := 1; row < s.H-1; row++ {
		for column := 1; column < s.W-1; column++ {
			contrast, score := measure(row, column)
			peak := func(down, across int) float64 {
				_, before := measure(row-down, column-across)
				_, after := measure(row+down, column+across)
				return min(max((after-before)/(2*max(2*score-before-after, 1e-12)), -0.5), 0.5)
			}
			if score > best[3] {
				best = []float64{float64(row) + peak(1, 0), float64(column) + peak(0, 1), contrast, score}
			}
		}
	}
	return best
}
