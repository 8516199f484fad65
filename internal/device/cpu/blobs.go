package cpu

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

func (c *compiler) blobs(o *device.Blobs) step {
	y, x := c.layout(o.Y), c.layout(o.X)
	return eachLane(func(s *stream, lane int) {
		f, found := perStream(s, o, func() *blobFinder { return newBlobFinder(o.BlobSearch, x.H, x.W) }), y.lane(s, lane)
		for _, weights := range o.Planes {
			f.load(x.lane(s, lane), weights)
			for circle := range o.Circles {
				f.measure(circle)
				for _, sign := range [2]float32{1, -1} {
					best := f.best(sign)
					found = found[copy(found, best[:]):]
				}
			}
		}
	})
}

// A blobFinder measures one circle around all pixels of a plane at once.
type blobFinder struct {
	h, w, margin, stride    int
	evenness                float32
	inner, outer            [][]int32 // [circle][probe]: offsets in padded
	padded                  []float32 // the plane, with its edges repeated
	mean, deviation, scores []float32 // of each pixel's steps
}

func newBlobFinder(s *device.BlobSearch, h, w int) *blobFinder {
	f := &blobFinder{h: h, w: w, evenness: s.Evenness, mean: make([]float32, h*w), deviation: make([]float32, h*w), scores: make([]float32, h*w)}
	for _, circle := range s.Circles {
		for _, p := range circle {
			for axis := range 2 {
				f.margin = max(f.margin, int(max(p.Inner[axis], -p.Inner[axis], p.Outer[axis], -p.Outer[axis])))
			}
		}
	}
	f.stride = w + 2*f.margin
	f.padded = make([]float32, (h+2*f.margin)*f.stride)
	offset := func(at [2]int32) int32 { return int32((f.margin+int(at[0]))*f.stride + f.margin + int(at[1])) }
	for _, circle := range s.Circles {
		var inner, outer []int32
		for _, p := range circle {
			inner, outer = append(inner, offset(p.Inner)), append(outer, offset(p.Outer))
		}
		f.inner, f.outer = append(f.inner, inner), append(f.outer, outer)
	}
	return f
}

func (f *blobFinder) load(image, weights []float32) {
	plane := f.scores
	clear(plane)
	kernel.AddRows(plane, weights, image)
	for y := range f.h + 2*f.margin {
		from, to := plane[min(max(y-f.margin, 0), f.h-1)*f.w:][:f.w], f.padded[y*f.stride:][:f.stride]
		linalg.Fill(to[:f.margin], from[0])
		copy(to[f.margin:], from)
		linalg.Fill(to[f.margin+f.w:], from[f.w-1])
	}
}

func (f *blobFinder) measure(circle int) {
	for y := range f.h {
		linalg.Differences(f.mean[y*f.w:][:f.w], f.deviation[y*f.w:], f.padded[y*f.stride:], f.inner[circle], f.outer[circle])
	}
}

func (f *blobFinder) best(sign float32) (blob [device.BlobValues]float32) {
	kernel.Combine(f.scores, sign, f.mean, -f.evenness, f.deviation)
	clear(f.scores[:f.w])
	clear(f.scores[(f.h-1)*f.w:])
	for y := range f.h {
		f.scores[y*f.w], f.scores[(y+1)*f.w-1] = 0, 0
	}
	_, i := kernel.ArgMinMax(f.scores)
	if !(f.scores[i] > 0) {
		return blob
	}
	score := func(i int) float32 { return float32(sign*f.mean[i]) - float32(f.evenness*f.deviation[i]) }
	row, column := float32(i/f.w)+vertex(score(i-f.w), score(i), score(i+f.w)), float32(i%f.w)+vertex(score(i-1), score(i), score(i+1))
	return [...]float32{row, column, sign * f.mean[i], score(i)}
}

// vertex returns where the parabola through three consecutive values peaks, within half a step of the middle one.
func vertex(before, middle, after float32) float32 {
	return min(max((after-before)/(2*max(middle-before+(middle-after), 1e-12)), -0.5), 0.5)
}
