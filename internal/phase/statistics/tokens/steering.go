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
	pull := g.Multiply(g.Input(pullName, shape), normalised(g.Add(g.Input(targetName, shape), g.Scale(tokens, -1))))
	direction := g.Concat(normalised(match(values)), pull)
	if g.Regional != nil && net != nil {
		own, toward := g.Regional.Tokens(g, net)
		both, direction = g.Concat(both, own), g.Concat(direction, toward)
	}
	return g.Pullback(both, direction, g.Image)
}

// Schedule implements statistics.Kind. It crops each image's map as the image is cropped, and leaves the cohort's
// mean token to the pooled features.
func (k *Kind) Schedule(stream device.Stream, first int, c sampler.Cohort, done float32) (err error) {
	s, n, size := k.settings, k.settings.Grid[0]*k.settings.Grid[1], len(c.Images)
	maps, pull := c.Targets[tokenmap.Name], s.Pull*max(0, 1-done/s.Until)
	if maps == nil {
		maps, pull = slices.Repeat([][]float32{make([]float32, s.Map.Len())}, size), 0
	}
	targets, common := make([][]float32, size), make([]float32, s.Map.Channels)
	for i, m := range maps {
		if len(m) != s.Map.Len() {
			return fmt.Errorf("the mixture's maps have %d values, and the guide takes %d", len(m), s.Map.Len())
		}
		var objects []regions.Object
		if c.Annotations != nil {
			objects = c.Annotations[i].Objects
		}
		box := k.encoder.Crop(objects, c.Random)
		if c.Crops != nil {
			c.Crops[i] = box
		}
		targets[i], err = s.Map.Crop(m, box, s.Grid), errors.Join(err, stream.SetInput(statistics.BoxName, first+i, box))
		linalg.AddRows(common, slices.Repeat([]float32{1 / float32(n*size)}, n), targets[i])
	}
	pulls := slices.Repeat([]float32{pull}, n*s.Map.Channels)
	for i, target := range targets {
		for token := range slices.Chunk(target, s.Map.Channels) {
			linalg.WeightedSum(token, s.Contrast, token, -s.Contrast, common)
		}
		err = errors.Join(err, stream.SetInput(targetName, first+i, target), stream.SetInput(pullName, first+i, pulls))
	}
	return err
}
