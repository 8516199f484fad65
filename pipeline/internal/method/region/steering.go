package region

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/regions"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/internal/statistics"
)

// steering says how images are steered toward their masks. The file carries it, so that new defaults leave stored runs as they are.
type steering struct {
	// Filters is the gain of their gradient beside the guide's textures', and Encoder the weight of its tokens beside the guide's.
	Filters   float32          `json:"filters"`
	Encoder   float32          `json:"encoder"`
	Smoothing device.Smoothing `json:"smoothing"`
	Zones     [zones]float32   `json:"zones"` // weigh the differences between a cohort's means and the released ones
	// Push weighs each token's move toward its own side of the outline: the filters' and the encoder's.
	Push      [2]float32 `json:"push"`
	Sharpness float32    `json:"sharpness"` // of the discriminant that tells a token's side
	Memory    float32    `json:"memory"`    // the decay of a cohort's means from step to step
	Contrast  float32    `json:"contrast"`
}

var defaultSteering = steering{
	Filters: 0.8, Encoder: 2, Smoothing: device.Smoothing{Blur: 0.6, ChromaBlur: 1, Chroma: 0.5, CoarseBlur: 3, Coarse: 1, Window: 2, Epsilon: 1},
	Zones: [zones]float32{0.5, 1, 1, 1, 1}, Push: [2]float32{0, 0.7}, Sharpness: 2.5, Memory: 0.4, Contrast: 1,
}

func (s steering) valid() bool {
	b := s.Smoothing
	return min(b.Blur, b.ChromaBlur, b.CoarseBlur, b.Window) >= statistics.MinBlur && b.Epsilon > 0 && b.Masking >= 0 && s.Memory >= 0 && s.Memory < 1
}

// target is the mean features of a kind's zone.
func (m *model) target(f featureMap, kind, zone int) []float32 {
	of := func(zone int) []float32 {
		return linalg.Scaled(1/f.gain(zone), row(m.features, kind*zones+zone, m.dim)[f.at:][:f.dim()])
	}
	target := of(zone)
	if zone != outside {
		linalg.Scale(target, m.Steering.Contrast)
	}
	if zone == inside || zone == edge {
		linalg.AddScaled(target, 1, of(outside))
	}
	return target
}

// A regionalPass is the regions' part of an op list that steers. It implements statistics.RegionalPass.
type regionalPass struct {
	*model
	steered []featureMap
	targets [][][zones][]float32 // [steered map][kind]
}

func (l link) NewPass() statistics.RegionalPass { return &regionalPass{model: l.model} }

// Filters implements statistics.RegionalPass.
func (p *regionalPass) Filters(g *statistics.Graph) (gradient device.Value, gain float32, _ device.Smoothing) {
	tokens := p.filtered(g)
	var directions []device.Value
	for i := range tokens {
		directions = append(directions, p.record(g, p.maps[i], tokens[i:i+1])...)
	}
	return g.Pullback(concat(g, tokens), concat(g, directions), g.Image), p.Steering.Filters, p.Steering.Smoothing
}

// Tokens implements statistics.RegionalPass.
func (p *regionalPass) Tokens(g *statistics.Graph, net *vit.Network) (values, direction device.Value) {
	tokens := p.layerTokens(net)
	return concat(g, tokens), concat(g, p.record(g, p.maps[len(p.maps)-1], tokens))
}

// record returns where the tokens of each layer should move. The host supplies the part that matches a cohort's means, from the
// tokens of the step before. To that the device adds each token's push, by a linear discriminant for each kind.
func (p *regionalPass) record(g *statistics.Graph, f featureMap, tokens []device.Value) (directions []device.Value) {
	const n = regions.MaxKinds
	targets := make([][zones][]float32, len(p.Kinds)+1)
	for kind := range targets {
		for zone := range zones {
			targets[kind][zone] = p.target(f, kind, zone)
		}
	}
	p.steered, p.targets = append(p.steered, f), append(p.targets, targets)
	g.Output(f.name+".tokens", concat(g, tokens))

	weights, transposed, biases := make([]float32, n*f.dim()), make([]float32, n*f.dim()), make([]float32, n)
	for kind := range p.Kinds {
		d, middle := slices.Clone(targets[kind][inside]), slices.Clone(targets[kind][outside])
		linalg.AddScaled(d, -1, middle)
		linalg.AddScaled(middle, 0.5, d)
		norm := linalg.Norm(d) + 1e-6
		biases[kind] = -p.Steering.Sharpness / (norm * norm) * linalg.Inner(d, middle)
		for j, v := range d {
			layer, feature := j/f.width, j%f.width
			weights[(layer*n+kind)*f.width+feature], transposed[j*n+kind] = p.Steering.Sharpness*v/(norm*norm), v*linalg.Sqrt(float32(len(d)))/norm
		}
	}
	logits, bias, shape := device.NoValue, g.Constant(f.name+".biases", biases, n), device.Shape{C: f.tokens() * n, H: 1, W: 1}
	for layer, t := range tokens {
		logits, bias = g.Dense(t, g.Constant(f.layerName("weights", layer), row(weights, layer, n*f.width), n, f.width), bias, logits), device.NoParam
	}
	errors := g.Multiply(g.Input(f.name+".gates", shape), g.Add(g.Input(f.name+".sides", shape), g.Scale(g.Tanh(logits), -1)))
	for layer, t := range tokens {
		back := g.Constant(f.layerName("pushes", layer), row(transposed, layer, n*f.width), f.width, n)
		directions = append(directions, g.Dense(errors, back, device.NoParam, g.Input(f.layerName("matches", layer), g.Shape(t))))
	}
	return directions
}

// A cohortState follows a cohort's mean features through a pass. It implements statistics.RegionalCohort.
type cohortState struct {
	*regionalPass
	cohort  sampler.Cohort
	first   int          // lane
	pools   [][]*pool    // [steered map][kind]
	covered [][]coverage // [steered map][image], in this step
}

// Begin takes all zones to look like the outside.
func (p *regionalPass) Begin(c sampler.Cohort, first int) statistics.RegionalCohort {
	const prior = 0.01
	s := &cohortState{regionalPass: p, cohort: c, first: first}
	for j, f := range p.steered {
		s.pools, s.covered = append(s.pools, nil), append(s.covered, make([]coverage, len(c.Images)))
		for _, target := range p.targets[j] {
			own := f.newPool()
			linalg.Fill(own.weights[:], prior)
			linalg.AddScaled(own.sums[:(edge+1)*f.dim()], prior, slices.Repeat(target[outside], edge+1))
			s.pools[j] = append(s.pools[j], own)
		}
	}
	return s
}

// mismatches are the targets less the cohort's means, [kind][zone][feature], at a root mean square of about 1.
func (s *cohortState) mismatches(j int) (all [][zones][]float32) {
	f, squares, weights := s.steered[j], float32(1e-12), float32(1e-12)
	all = make([][zones][]float32, len(s.pools[j]))
	for kind, p := range s.pools[j] {
		for zone, target := range s.targets[j][kind] {
			all[kind][zone] = linalg.Scaled(-1/(p.weights[zone]+1e-20), row(p.sums, zone, f.dim()))
			linalg.AddScaled(all[kind][zone], 1, target)
			if kind < len(s.Kinds) || zone == outside {
				squares, weights = squares+float32(p.weights[zone]*linalg.Inner(all[kind][zone], all[kind][zone])), weights+p.weights[zone]
			}
		}
	}
	for kind := range all {
		for zone, mismatch := range all[kind] {
			linalg.Scale(mismatch, s.Steering.Zones[zone]*linalg.Sqrt(weights*float32(f.dim())/squares))
		}
	}
	return all
}

// Schedule implements statistics.RegionalCohort.
func (s *cohortState) Schedule(stream device.Stream) (err error) {
	for j, f := range s.steered {
		mismatches, scale, push := s.mismatches(j), 1/linalg.Sqrt(float32(f.tokens())), s.Steering.Push[0]
		if f.encoded() { // the guide's means spread over all tokens
			scale, push = s.Steering.Encoder/float32(f.tokens()), s.Steering.Push[1]
		}
		matches := make([]float32, f.tokens()*f.width)
		for i, a := range s.cohort.Annotations {
			box, lane, kinds := s.cohort.Crops[i], s.first+i, s.kindsOf(a)
			if !f.encoded() {
				box = f.crop(a.Objects, s.image(), s.cohort.Random)
				err = errors.Join(err, stream.SetInput(f.name+".box", lane, box))
			}
			c := f.cover(a, kinds, box)
			s.covered[j][i] = c
			sides, gates := s.sides(c, kinds, scale*push)
			err = errors.Join(err, stream.SetInput(f.name+".sides", lane, sides), stream.SetInput(f.name+".gates", lane, gates))
			for layer := range f.layers {
				clear(matches)
				for k, kind := range kinds {
					for zone, weights := range c.weights(k) {
						if zone != outside || k == 0 {
							addOuter(matches, scale, weights, row(mismatches[kind][zone], layer, f.width))
						}
					}
				}
				err = errors.Join(err, stream.SetInput(f.layerName("matches", layer), lane, matches))
			}
		}
	}
	return err
}

// addOuter adds a direction to each token by its weight. The weights of a region that is smaller than a token are raised.
func addOuter(tokens []float32, scale float32, weights, direction []float32) {
	const faint = 0.25
	scale /= max(slices.Max(weights), -slices.Min(weights), faint)
	for t, w := range weights {
		if w != 0 {
			linalg.AddScaled(row(tokens, t, len(direction)), scale*w, direction)
		}
	}
}

// sides are from -1 for a token outside a kind to 1 within it, [token][kind]. The gates weigh the discriminants' errors. Those of
// an image's own kinds count, except within the others, and in an image without regions those of all.
func (s *cohortState) sides(c coverage, kinds []int, gain float32) (sides, gates []float32) {
	const n = regions.MaxKinds
	sides, gates = slices.Repeat([]float32{-1}, len(c.all)*n), make([]float32, len(c.all)*n)
	for t, covered := range c.all {
		if kinds[0] == len(s.Kinds) {
			linalg.Fill(row(gates, t, n)[:len(s.Kinds)], gain/linalg.Sqrt(float32(len(s.Kinds))))
			continue
		}
		for k, kind := range kinds {
			own := c.kinds[k][0][t]
			sides[t*n+kind], gates[t*n+kind] = float32(2*own)-1, gain*(1-covered+own)
		}
	}
	return sides, gates
}

// Observe implements statistics.RegionalCohort.
func (s *cohortState) Observe(stream device.Stream) (err error) {
	for j, f := range s.steered {
		for _, p := range s.pools[j] {
			linalg.Scale(p.sums, s.Steering.Memory)
			linalg.Scale(p.weights[:], s.Steering.Memory)
		}
		tokens := make([]float32, f.tokens()*f.dim())
		for i, a := range s.cohort.Annotations {
			err = errors.Join(err, stream.Output(f.name+".tokens", s.first+i, tokens))
			for k, kind := range s.kindsOf(a) {
				s.pools[j][kind].add(f, tokens, s.covered[j][i].weights(k))
			}
		}
	}
	return err
}
