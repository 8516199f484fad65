package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/cpu/steering"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
)

// The steering ops take one example at a time, whose channels fit the cache.

// layOutByExample lays the examples of a value one after another, if only steering ops use it.
func (c *compiler) layOutByExample(l *device.OpList) {
	for v, ops := range users(l.Ops) {
		if !slices.ContainsFunc(ops, func(op device.Op) bool { return !device.ByExample(op) }) {
			n := c.layout(v)
			n.example = (n.Len() + lanes - 1) / lanes * lanes
			n.size = n.example * lanes
		}
	}
}

// perStream returns what a stream keeps for a key, and makes it at first.
func perStream[T any](s *stream, key any, create func() T) T {
	if s.kept == nil {
		s.kept = map[any]any{}
	}
	if s.kept[key] == nil {
		s.kept[key] = create()
	}
	return s.kept[key].(T)
}

// examples returns the lanes one after another: in place if the value lies by example, and else the copy that a steering op works on.
func (l *layout) examples(s *stream) (_ []float32, stride int) {
	if l.example > 0 {
		return l.buffer(s), l.example
	}
	stride = stagingStride(l.Len())
	return perStream(s, l, func() []float32 { return make([]float32, lanes*stride) }), stride
}

// lane is one of the examples.
func (l *layout) lane(s *stream, i int) []float32 {
	examples, stride := l.examples(s)
	return examples[i*stride:][:l.Len()]
}

func eachLane(f func(s *stream, lane int)) step {
	return func(s *stream) {
		for lane := range lanes {
			f(s, lane)
		}
	}
}

// steering transposes the operands that do not lie by example.
func (c *compiler) steering(op device.Op) step {
	inLanes := func(values []device.Value) (layouts []*layout) {
		for _, v := range values {
			if l := c.layout(v); l.example == 0 {
				layouts = append(layouts, l)
			}
		}
		return layouts
	}
	f, read, written := c.exampleStep(op), inLanes(op.Reads()), inLanes(op.Writes())
	if accumulates(op) {
		read = append(read, written...)
	}
	return func(s *stream) {
		for _, l := range read {
			examples, stride := l.examples(s)
			l.storeAll(s, examples, stride)
		}
		f(s)
		for _, l := range written {
			examples, stride := l.examples(s)
			l.loadAll(s, examples, stride)
		}
	}
}

func accumulates(op device.Op) bool {
	switch o := op.(type) {
	case *device.TextureBackward:
		return o.Accumulate
	case *device.CropBackward:
		return o.Accumulate
	}
	return false
}

func (c *compiler) exampleStep(op device.Op) step {
	switch o := op.(type) {
	case *device.Texture:
		return c.texture(o)
	case *device.TextureBackward:
		return c.textureBackward(o)
	case *device.Crop:
		return c.crop(o)
	case *device.CropBackward:
		return c.cropBackward(o)
	case *device.Warp:
		return c.warp(o)
	case *device.CropMap:
		return c.cropMap(o)
	case *device.WeightedSums:
		return c.weightedSums(o)
	case *device.Blobs:
		return c.blobs(o)
	case *device.Match:
		return c.match(o)
	case *device.Momentum:
		return c.momentum(o)
	}
	return c.descend(op.(*device.Step))
}

func (c *compiler) weightedSums(o *device.WeightedSums) step {
	y, x, w := c.layout(o.Y), c.layout(o.X), c.layout(o.W)
	tokens := x.C / o.Width
	return eachLane(func(s *stream, lane int) {
		sums := y.lane(s, lane)
		clear(sums)
		for row := range y.C / o.Width {
			kernel.AddRows(sums[row*o.Width:][:o.Width], w.lane(s, lane)[row*tokens:][:tokens], x.lane(s, lane))
		}
	})
}

// keptPixels bound the memory of the lanes' snapshots. Larger images are described again.
const keptPixels = 128 * 128

// keepsChannels reports that the list's only ops on a pyramid are the statistics of such an image and then, before it changes, their gradient.
func (c *compiler) keepsChannels(p *texture.Pyramid) bool {
	ops := c.list.Ops
	forward := slices.DeleteFunc(opsOf[*device.Texture](ops), func(o *device.Texture) bool { return o.Pyramid != p })
	backward := slices.DeleteFunc(opsOf[*device.TextureBackward](ops), func(o *device.TextureBackward) bool { return o.Pyramid != p })
	if size := p.Levels[0].Size; size[0]*size[1] > keptPixels || len(forward) != 1 || len(backward) != 1 || forward[0].X != backward[0].X {
		return false
	}
	between := ops[slices.Index(ops, device.Op(forward[0])):slices.Index(ops, device.Op(backward[0]))]
	return !slices.ContainsFunc(between, func(op device.Op) bool { return writes(op, forward[0].X) })
}

// An extractor serves all lanes in turn.
type extractor struct {
	*steering.Extractor
	snapshots []steering.Snapshot // of each lane, if it keeps their channels
}

func extractorOf(s *stream, p *texture.Pyramid, keep bool) extractor {
	return perStream(s, p, func() extractor {
		e := extractor{Extractor: steering.NewExtractor(p)}
		for keep && len(e.snapshots) < lanes {
			e.snapshots = append(e.snapshots, e.NewSnapshot())
		}
		return e
	})
}

func (c *compiler) texture(o *device.Texture) step {
	y, x, whitening, keep := c.layout(o.Y), c.layout(o.X), c.raw(o.Whitening), c.keepsChannels(o.Pyramid)
	return eachLane(func(s *stream, lane int) {
		e := extractorOf(s, o.Pyramid, keep)
		if keep {
			e.Prefetch(e.snapshots[lane], y.lane(s, lane))
		}
		e.Describe(x.lane(s, lane)).Statistics(y.lane(s, lane), whitening.of(s))
		if keep && lane < lanes-1 {
			e.Save(e.snapshots[lane])
		}
	})
}

// textureBackward begins with the last lane, which the extractor may still have.
func (c *compiler) textureBackward(o *device.TextureBackward) step {
	dx, dy, x, whitening, kept := c.layout(o.DX), c.layout(o.DY), c.layout(o.X), c.raw(o.Whitening), c.keepsChannels(o.Pyramid)
	return func(s *stream) {
		e := extractorOf(s, o.Pyramid, kept)
		for lane := lanes - 1; lane >= 0; lane-- {
			if !kept {
				e.Describe(x.lane(s, lane))
			} else if lane < lanes-1 {
				e.Restore(e.snapshots[lane], x.lane(s, lane))
			}
			if kept && lane > 0 {
				e.Prefetch(e.snapshots[lane-1], dy.lane(s, lane-1))
			}
			gradient := e.Gradient(dy.lane(s, lane), whitening.of(s))
			if o.Accumulate {
				kernel.AddScaled(gradient, 1, dx.lane(s, lane))
			}
			copy(dx.lane(s, lane), gradient)
		}
	}
}

func (c *compiler) crop(o *device.Crop) step {
	y, x, box := c.layout(o.Y), c.layout(o.X), c.layout(o.Box)
	return eachLane(func(s *stream, lane int) {
		cropper := perStream(s, o, func() *steering.Cropper { return steering.NewCropper(x.Shape, y.Shape) })
		cropper.Crop(y.lane(s, lane), x.lane(s, lane), box.lane(s, lane))
	})
}

func (c *compiler) cropBackward(o *device.CropBackward) step {
	dx, dy, box := c.layout(o.DX), c.layout(o.DY), c.layout(o.Box)
	return eachLane(func(s *stream, lane int) {
		cropper := perStream(s, o, func() *steering.Cropper { return steering.NewCropper(dx.Shape, dy.Shape) })
		if !o.Accumulate {
			clear(dx.lane(s, lane))
		}
		cropper.AddAdjoint(dx.lane(s, lane), dy.lane(s, lane), box.lane(s, lane))
	})
}

func (c *compiler) match(o *device.Match) step {
	d, x := c.layout(o.D), c.layout(o.X)
	centre, gains, metric, means, known := c.raw(o.Centre), c.raw(o.Gains), c.raw(o.Metric), c.raw(o.Means), c.raw(o.Known)
	pooled, relevance, weights := c.raw(o.Pooled), c.raw(o.Relevance), c.raw(o.Weights)
	return func(s *stream) {
		m := perStream(s, o, func() *steering.Matcher {
			return steering.NewMatcher(o.Matching, steering.Targets{
				Classifier: logistic.Classifier{Pooled: pooled.of(s), Relevance: relevance.of(s), Weights: weights.of(s)},
				Centre:     centre.of(s), Gains: gains.of(s), Metric: metric.of(s), Means: means.of(s), Known: known.of(s),
			})
		})
		var statistics, directions [lanes][]float32
		for lane := range lanes {
			statistics[lane], directions[lane] = x.lane(s, lane), d.lane(s, lane)
		}
		whole := lanes - lanes%o.Cohort
		for first := 0; first < whole; first += o.Cohort {
			m.Match(directions[first:], statistics[first:], s.indexes[o.Class][first], s.indexes[o.Target][first:][:o.Cohort])
		}
		for _, direction := range directions[whole:] {
			clear(direction)
		}
	}
}

func (c *compiler) momentum(o *device.Momentum) step {
	velocities, variances, g, x, averaging := c.layout(o.Velocity), c.layout(o.Variance), c.layout(o.G), c.layout(o.X), c.layout(o.Averaging)
	return eachLane(func(s *stream, lane int) {
		p := perStream(s, o, func() *steering.Preconditioner { return steering.NewPreconditioner(o, g.Shape) })
		p.Update(velocities.lane(s, lane), variances.lane(s, lane), g.lane(s, lane), x.lane(s, lane), averaging.lane(s, lane)[0])
	})
}

func (c *compiler) descend(o *device.Step) step {
	x, velocity, rate := c.layout(o.X), c.layout(o.Velocity), c.layout(o.Rate)
	return eachLane(func(s *stream, lane int) {
		kernel.AddScaled(x.lane(s, lane), rate.lane(s, lane)[0], velocity.lane(s, lane))
		kernel.Clamp(x.lane(s, lane), 1)
	})
}
