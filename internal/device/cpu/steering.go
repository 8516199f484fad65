package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/cpu/steering"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/numeric/logistic"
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

// read returns a lane's values: in place if the value lies by example, and else a copy.
func (l *layout) read(s *stream, lane int) []float32 {
	if l.example > 0 {
		return l.buffer(s)[lane*l.example:][:l.Len()]
	}
	values := perStream(s, l, func() []float32 { return make([]float32, l.Len()) })
	l.store(s, lane, values)
	return values
}

// update lets f change a lane's values.
func (l *layout) update(s *stream, lane int, f func(values []float32)) {
	values := l.read(s, lane)
	f(values)
	if l.example == 0 {
		l.load(s, lane, values)
	}
}

func eachLane(f func(s *stream, lane int)) step {
	return func(s *stream) {
		for lane := range lanes {
			f(s, lane)
		}
	}
}

func (c *compiler) steering(op device.Op) step {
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
	case *device.Match:
		return c.match(o)
	case *device.Momentum:
		return c.momentum(o)
	}
	return c.descend(op.(*device.Step))
}

// keptPixels are the most whose channels are worth keeping for all lanes. More would leave the caches, and are computed again.
const keptPixels = 32 * 32

// keepsChannels reports that the list's only ops on a pyramid are the statistics of a small image and then, before it changes, their gradient.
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
		if e.Describe(x.read(s, lane)); keep {
			e.Prefetch(e.snapshots[lane])
			defer e.Save(e.snapshots[lane])
		}
		y.update(s, lane, func(statistics []float32) { e.Statistics(statistics, whitening.of(s)) })
	})
}

func (c *compiler) textureBackward(o *device.TextureBackward) step {
	dx, dy, x, whitening, kept := c.layout(o.DX), c.layout(o.DY), c.layout(o.X), c.raw(o.Whitening), c.keepsChannels(o.Pyramid)
	return eachLane(func(s *stream, lane int) {
		e := extractorOf(s, o.Pyramid, kept)
		if kept {
			e.Restore(e.snapshots[lane])
			e.Prefetch(e.snapshots[(lane+1)%lanes])
		} else {
			e.Describe(x.read(s, lane))
		}
		gradient := e.Gradient(dy.read(s, lane), whitening.of(s))
		if o.Accumulate {
			kernel.AddScaled(gradient, 1, dx.read(s, lane))
		}
		dx.load(s, lane, gradient)
	})
}

func (c *compiler) crop(o *device.Crop) step {
	y, x, box := c.layout(o.Y), c.layout(o.X), c.layout(o.Box)
	return eachLane(func(s *stream, lane int) {
		cropper := perStream(s, o, func() *steering.Cropper { return steering.NewCropper(x.Shape, y.Shape) })
		y.update(s, lane, func(crop []float32) { cropper.Crop(crop, x.read(s, lane), box.read(s, lane)) })
	})
}

func (c *compiler) cropBackward(o *device.CropBackward) step {
	dx, dy, box := c.layout(o.DX), c.layout(o.DY), c.layout(o.Box)
	return eachLane(func(s *stream, lane int) {
		cropper := perStream(s, o, func() *steering.Cropper { return steering.NewCropper(dx.Shape, dy.Shape) })
		dx.update(s, lane, func(gradient []float32) {
			if !o.Accumulate {
				clear(gradient)
			}
			cropper.AddAdjoint(gradient, dy.read(s, lane), box.read(s, lane))
		})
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
		whole := lanes - lanes%o.Cohort
		for first := 0; first < whole; first += o.Cohort {
			for member := range o.Cohort {
				m.Set(member, x.read(s, first+member))
			}
			m.Match(s.indexes[o.Class][first], s.indexes[o.Target][first:][:o.Cohort], d.Len(), func(member int, direction []float32) { d.load(s, first+member, direction) })
		}
		for lane := whole; lane < lanes; lane++ {
			d.update(s, lane, func(direction []float32) { clear(direction) })
		}
	}
}

func (c *compiler) momentum(o *device.Momentum) step {
	velocities, variances, g, x, averaging := c.layout(o.Velocity), c.layout(o.Variance), c.layout(o.G), c.layout(o.X), c.layout(o.Averaging)
	return eachLane(func(s *stream, lane int) {
		p := perStream(s, o, func() *steering.Preconditioner { return steering.NewPreconditioner(o, g.Shape) })
		velocities.update(s, lane, func(velocity []float32) {
			variances.update(s, lane, func(variance []float32) {
				p.Update(velocity, variance, g.read(s, lane), x.read(s, lane), averaging.read(s, lane)[0])
			})
		})
	})
}

func (c *compiler) descend(o *device.Step) step {
	x, velocity, rate := c.layout(o.X), c.layout(o.Velocity), c.layout(o.Rate)
	return eachLane(func(s *stream, lane int) {
		x.update(s, lane, func(image []float32) {
			kernel.AddScaled(image, rate.read(s, lane)[0], velocity.read(s, lane))
			kernel.Clamp(image, 1)
		})
	})
}
