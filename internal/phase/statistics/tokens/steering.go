package tokens

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

const mapName, pullName = "tokens.map", "tokens.pull"

// Objective implements statistics.Kind.
func (f *Features) Objective(p statistics.Pass, gains []float32, first int) statistics.Objective {
	o := f.Features.Objective(p, gains, first)
	o.Metric = append(o.Metric, slices.Repeat([]float32{f.settings.Covariance}, f.settings.Pairs())...)
	return o
}

// Gradient implements statistics.Kind. Both directions are normalised, so that their ratio depends on no data set.
func (f *Features) Gradient(g *statistics.Graph, match func(device.Value) device.Value) device.Value {
	normalised := func(x device.Value) device.Value { return g.LayerNorm(x, g.Shape(x).C, 1e-12) }
	values, tokens, net := f.record(g)
	both := g.Concat(values, tokens)
	pull := g.Multiply(f.pulls(g), normalised(g.Add(f.target(g), g.Scale(tokens, -1))))
	direction := g.Concat(normalised(match(values)), pull)
	if g.Regional != nil && net != nil {
		own, toward := g.Regional.Tokens(g, net)
		both, direction = g.Concat(both, own), g.Concat(direction, toward)
	}
	return g.Pullback(both, direction, g.Image)
}

// target crops an image's map as the image is cropped, and leaves the cohort's mean token to the pooled features.
func (f *Features) target(g *statistics.Graph) device.Value {
	s := f.settings
	return g.CropMap(g.Input(mapName, device.Shape{C: s.Map.Len(), H: 1, W: 1}), g.Box(), device.MapCropping{Frequencies: s.Map.Grid, Grid: s.Grid, Cohort: g.Cohort, Contrast: s.Contrast})
}

// pulls spreads the pull, which the host sets as one short token, over the values of a crop's tokens.
func (f *Features) pulls(g *statistics.Graph) device.Value {
	n := f.settings.Grid[0] * f.settings.Grid[1] * f.settings.Map.Channels / device.TokenAlignment
	return g.MixTokens(g.Input(pullName, device.Shape{C: device.TokenAlignment, H: 1, W: 1}), g.Constant("tokens.ones", slices.Repeat([]float32{1}, n), n, 1))
}

// Schedule implements statistics.Kind. The maps stay on the device from the first step on.
func (f *Features) Schedule(stream device.Stream, first int, c sampler.Cohort, done float32) (err error) {
	s, maps := f.settings, c.Targets[tokenmap.Name]
	pull := s.Pull * max(0, 1-done/s.Until)
	if maps == nil {
		maps, pull = slices.Repeat([][]float32{make([]float32, s.Map.Len())}, len(c.Images)), 0
	}
	pulls := slices.Repeat([]float32{pull}, device.TokenAlignment)
	for i, m := range maps {
		if len(m) != s.Map.Len() {
			return fmt.Errorf("the mixture's maps have %d values, and the guide takes %d", len(m), s.Map.Len())
		}
		if done == 0 {
			err = errors.Join(err, stream.SetInput(mapName, first+i, m))
		}
		var objects []regions.Object
		if c.Annotations != nil {
			objects = c.Annotations[i].Objects
		}
		box := f.encoder.Crop(objects, c.Random)
		if c.Crops != nil {
			c.Crops[i] = box
		}
		err = errors.Join(err, stream.SetInput(statistics.BoxName, first+i, box), stream.SetInput(pullName, first+i, pulls))
	}
	return err
}
