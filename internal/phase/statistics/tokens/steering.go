package tokens

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

const targetName, pullName = "tokens.target", "tokens.pull"

// Objective implements statistics.Kind.
func (k *Kind) Objective(p statistics.Pass, gains []float32, first int) statistics.Objective {
	o := k.Kind.Objective(p, gains, first)
	o.Metric = append(o.Metric, slices.Repeat([]float32{k.settings.Covariance}, k.settings.Pairs())...)
	return o
}

// Gradient implements statistics.Kind. Both directions are normalised, so that their ratio depends on no data set.
func (k *Kind) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	normalised := func(x device.Value) device.Value { return g.LayerNorm(x, g.Shape(x).C, 1e-12) }
	values, tokens, net := k.record(g)
	both, shape := g.Concat(values, tokens), g.Shape(tokens)
	pull := g.Multiply(k.pulls(g), normalised(g.Add(g.Input(targetName, shape), g.Scale(tokens, -1))))
	direction := g.Concat(normalised(match(values)), pull)
	if g.Regional != nil && net != nil {
		own, toward := g.Regional.Tokens(g, net)
		both, direction = g.Concat(both, own), g.Concat(direction, toward)
	}
	return g.Pullback(both, direction, g.Image)
}

// pulls spreads the pull, which the host sets as one short token, over the values of a crop's tokens.
func (k *Kind) pulls(g *statistics.Graph) device.Value {
	n := k.settings.Grid[0] * k.settings.Grid[1] * k.settings.Map.Channels / device.TokenAlignment
	return g.MixTokens(g.Input(pullName, device.Shape{C: device.TokenAlignment, H: 1, W: 1}), g.Constant("tokens.ones", slices.Repeat([]float32{1}, n), n, 1))
}

// Schedule implements statistics.Kind.
func (k *Kind) Schedule(stream device.Stream, first int, c sampler.Cohort, done float32) (err error) {
	s, maps := k.settings, c.Targets[tokenmap.Name]
	pull := s.Pull * max(0, 1-done/s.Until)
	if maps == nil {
		maps, pull = slices.Repeat([][]float32{make([]float32, s.Map.Len())}, len(c.Images)), 0
	}
	boxes, pulls := make([][]float32, len(maps)), slices.Repeat([]float32{pull}, device.TokenAlignment)
	for i, m := range maps {
		if len(m) != s.Map.Len() {
			return fmt.Errorf("the mixture's maps have %d values, and the guide takes %d", len(m), s.Map.Len())
		}
		var objects []regions.Object
		if c.Annotations != nil {
			objects = c.Annotations[i].Objects
		}
		boxes[i] = k.encoder.Crop(objects, c.Random)
		err = errors.Join(err, stream.SetInput(statistics.BoxName, first+i, boxes[i]), stream.SetInput(pullName, first+i, pulls))
	}
	copy(c.Crops, boxes)
	if pull == 0 && done > 0 { // the targets of an earlier step stay, and count for nothing
		return err
	}
	for i, target := range k.targets(maps, boxes) {
		err = errors.Join(err, stream.SetInput(targetName, first+i, target))
	}
	return err
}

// targets crops each image's map as the image is cropped, and leaves the cohort's mean token to the pooled features.
func (k *Kind) targets(maps, boxes [][]float32) (targets [][]float32) {
	s, n := k.settings, k.settings.Grid[0]*k.settings.Grid[1]
	common, shares := make([]float32, s.Map.Channels), slices.Repeat([]float32{1 / float32(n*len(maps))}, n)
	for i, m := range maps {
		targets = append(targets, s.Map.Crop(m, boxes[i], s.Grid))
		linalg.AddRows(common, shares, targets[i])
	}
	common = slices.Repeat(common, n)
	for _, target := range targets {
		linalg.WeightedSum(target, s.Contrast, target, -s.Contrast, common)
	}
	return targets
}
