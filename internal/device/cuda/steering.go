package cuda

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// The argument structs of this file are those of kernels/steering.cuh, field by field.

// steeredOnly marks the values that no other ops use. They are float32 in every precision.
func steeredOnly(l *device.OpList) []bool {
	steered, other := make([]bool, len(l.Shapes)), make([]bool, len(l.Shapes))
	for _, op := range l.Ops {
		for _, v := range slices.Concat(op.Reads(), op.Writes()) {
			if v != device.NoValue {
				other[v] = other[v] || !device.ByExample(op)
				steered[v] = !other[v]
			}
		}
	}
	return steered
}

func (c *compiler) steering(op device.Op) step {
	w := c.workspace()
	switch o := op.(type) {
	case *device.Texture:
		w.texture(o)
	case *device.TextureBackward:
		w.textureBackward(o)
	case *device.Crop:
		w.crop("crop", o.Y, o.X, o.Box, false)
	case *device.CropBackward:
		w.crop("crop_backward", o.DX, o.DY, o.Box, o.Accumulate)
	case *device.Warp:
		w.warp(o)
	case *device.CropMap:
		w.cropMap(o)
	case *device.WeightedSums:
		w.weightedSums(o)
	case *device.Blobs:
		w.blobs(o)
	case *device.Match:
		w.match(o)
	case *device.Momentum:
		w.momentum(o)
	case *device.Step:
		w.descend(o)
	}
	return w.run
}

type weightedSumsArgs struct {
	y, x, weights          planesArgs
	rows, tokens, width, _ int32
}

func (w *workspace) weightedSums(o *device.WeightedSums) {
	y, x := w.planes(o.Y), w.planes(o.X)
	enqueue(w, "weighted_sums", blocksFor(y.C), 0, func(s *stream) weightedSumsArgs {
		return weightedSumsArgs{y.of(s), x.of(s), w.planes(o.W).of(s), int32(y.C / o.Width), int32(x.C / o.Width), int32(o.Width), 0}
	})
}

type matchArgs struct {
	x                                                                                   tensor
	d, mismatch, input, logits, residual, ascent                                        planesArgs
	row, target, centre, gains, metric, pooled, relevance, means, weights, known, skews driver.Address
	features, first, inputs, classes, cohort, whole                                     int32
	classifier, temperature                                                             float32
}

func (w *workspace) match(o *device.Match) {
	w.splitsSum = w.splitsSum || w.pass < w.batch && w.pass%o.Cohort != 0
	d, features, whole := w.planes(o.D), w.store.params[o.Centre].Len(), w.pass-w.pass%o.Cohort
	classes, inputs := w.store.params[o.Weights].Dims[0], w.store.params[o.Weights].Dims[1]
	mismatch, input, ascent, logits, residual := w.vector(features), w.vector(features), w.vector(features), w.vector(classes), w.vector(classes)
	skews := w.store.table(asBytes(skewFactors(o.Skews, d.C)))
	w.steps = append(w.steps, func(s *stream) {
		args := matchArgs{
			w.layout(o.X).of(s), d.of(s), mismatch.of(s), input.of(s), logits.of(s), residual.of(s), ascent.of(s),
			s.index(o.Class, s.first), s.index(o.Target, s.first), s.raw(o.Centre), s.raw(o.Gains), s.raw(o.Metric), s.raw(o.Pooled), s.raw(o.Relevance),
			s.raw(o.Means), s.raw(o.Weights), s.raw(o.Known), s.table(skews),
			int32(features), int32(features - d.C), int32(inputs), int32(classes), int32(o.Cohort), int32(whole), o.Classifier, o.Temperature,
		}
		if whole > 0 {
			launch(s, "match_means", [3]int{blocksFor(features), whole, 1}, 0, args)
			launch(s, "match_input", [3]int{1, whole, 1}, blockSharedBytes, args)
			launch(s, "match_logits", [3]int{classes, whole, 1}, blockSharedBytes, args)
			launch(s, "match_residual", [3]int{1, whole, 1}, blockSharedBytes, args)
			launch(s, "match_ascent", [3]int{blocksFor(features), whole, 1}, 0, args)
		}
		launch(s, "match_direction", [3]int{1, w.pass, 1}, blockSharedBytes, args)
	})
}

// skewFactors are, for each of n elements, what all skews make of a positive and of a negative one.
func skewFactors(skews []device.Skew, n int) [][2]float32 {
	factors := slices.Repeat([][2]float32{{1, 1}}, n)
	for _, s := range skews {
		for i, sign := range [2]float32{1, -1} {
			if sign*factors[s.At][i] > 0 {
				factors[s.At][i] *= s.Up
			} else {
				factors[s.At][i] *= s.Down
			}
		}
	}
	return factors
}

type momentumArgs struct {
	velocity, variance, averaging, image, direction, chroma, power, norm, contrast, mean planesArgs
	channels, area                                                                       int32
	decay, gain, epsilon, masking, floor, _                                              float32
}

func (w *workspace) momentum(o *device.Momentum) {
	g := w.planes(o.G)
	area := g.H * g.W
	direction, chroma, power, norm := w.reserve(g.Shape), w.reserve(g.Shape), w.reserve(device.Shape{C: 1, H: g.H, W: g.W}), w.vector(1)
	contrast, mean := w.reserve(power.Shape), w.vector(1)
	args := func(s *stream) momentumArgs {
		return momentumArgs{
			w.planes(o.Velocity).of(s), w.planes(o.Variance).of(s), w.planes(o.Averaging).of(s), w.planes(o.X).of(s),
			direction.of(s), chroma.of(s), power.of(s), norm.of(s), contrast.of(s), mean.of(s),
			int32(g.C), int32(area), o.Decay, o.Gain, o.Epsilon, o.Masking, device.ContrastFloor, 0,
		}
	}
	w.blur(direction, g, o.Blur, 1, false)
	enqueue(w, "momentum_split", blocksFor(area), 0, args)
	w.blur(direction, chroma, o.ChromaBlur, o.Chroma, true)
	if o.Coarse != 0 {
		w.blur(direction, direction, o.CoarseBlur, o.Coarse, true)
	}
	enqueue(w, "momentum_norm", 1, blockSharedBytes, args)
	enqueue(w, "momentum_power", blocksFor(area), 0, args)
	w.blur(power, power, o.Window, 1, false)
	if o.Masking != 0 {
		w.blur(chroma, w.planes(o.X), o.CoarseBlur, 1, false)
		enqueue(w, "momentum_contrast", blocksFor(area), 0, args)
		w.blur(contrast, contrast, o.CoarseBlur, 1, false)
		enqueue(w, "momentum_mean", 1, blockSharedBytes, args)
		enqueue(w, "momentum_mask", blocksFor(area), 0, args)
	}
	enqueue(w, "momentum_update", blocksFor(area), 0, args)
}

type descentArgs struct {
	x, velocity, rate planesArgs
	channels, area    int32
}

func (w *workspace) descend(o *device.Step) {
	x := w.planes(o.X)
	enqueue(w, "descend", blocksFor(x.Len()), 0, func(s *stream) descentArgs {
		return descentArgs{x.of(s), w.planes(o.Velocity).of(s), w.planes(o.Rate).of(s), int32(x.C), int32(x.H * x.W)}
	})
}
