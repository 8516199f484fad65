package region

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// steering says how images are steered toward their masks. The file carries it, so that new defaults leave stored runs as they are.
type steering struct {
	// Filters is the gain of their gradient beside the guide's textures', and Encoder the weight of its tokens beside the guide's.
	Filters   float32          `json:"filters"`
	Encoder   float32          `json:"encoder"`
	Smoothing device.Smoothing `json:"smoothing"`
	Zones     [zones]float32   `json:"zones"` // weigh the differences between a cohort's means and the released ones
	// Push weighs the move of each of the encoder's tokens toward its own side of the outline.
	Push      float32 `json:"push"`
	Sharpness float32 `json:"sharpness"` // of the discriminant that tells a token's side
	Memory    float32 `json:"memory"`    // the decay of a cohort's means from step to step
	// MaxNoise is the noise in the guide's means, in deviations of a statistic, beyond which they steer less.
	MaxNoise float32 `json:"max_noise"`
}

// Source: trials by the Dice of tools/pairs.py. On 96 polyps, five times this gain of the filters lowers it from 0.55 to 0.41.
// MaxNoise is from the gliomas of 87 patients, where noisy textures drown the regions.
var defaultSteering = steering{
	Filters: 0.12, Encoder: 1.4, Smoothing: device.Smoothing{Blur: 0.7, ChromaBlur: 1.5, Chroma: 0.5, CoarseBlur: 3, Coarse: 2, Window: 2, Epsilon: 0.1},
	Zones: [zones]float32{0.5, 1, 1, 1, 1}, Push: 0.45, Sharpness: 2.5, Memory: 0.4, MaxNoise: 1.2,
}

func (s steering) valid() bool {
	b := s.Smoothing
	return min(b.Blur, b.ChromaBlur, b.CoarseBlur, b.Window) >= statistics.MinBlur && b.Epsilon > 0 && b.Masking >= 0 && s.Memory >= 0 && s.Memory < 1
}

// Damping implements statistics.Regional. The encoder turns noise into plausible detail, and fixed filters turn it into stripes.
func (l link) Damping(kind statistics.Info, noise float32) float32 {
	damping := min(l.Steering.MaxNoise/noise, 1)
	if kind.Encoder != "" {
		return damping
	}
	return damping * damping
}

// target is the mean features of a kind's zone. Those of the outside have any origin, and the others are relative to them.
func (m *model) target(f featureMap, kind, zone int) []float32 {
	gain := float32(1)
	if zone == outside {
		gain = m.outsideGain() / (outsideGain * outsideGain)
	}
	return linalg.Scaled(gain, row(m.features, kind*zones+zone, m.dim)[f.at:][:f.dim()])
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
	if p.Encoder != nil {
		return device.NoValue, 0, device.Smoothing{}
	}
	tokens := p.filtered(g)
	var directions []device.Value
	for i := range tokens {
		directions = append(directions, g.Scale(p.matches(g, p.maps[i], tokens[i:i+1])[0], 1)) // a pullback overwrites it
	}
	return g.Pullback(concat(g, tokens), concat(g, directions), g.Image), p.Steering.Filters, p.Steering.Smoothing
}

// zoneRows is the number of zones that an image can have: those of each kind of region.
func (p *regionalPass) zoneRows() int { return max(1, len(p.Kinds)) * zones }

// matches move the tokens of each layer so that a cohort has the released means. The tokens stay on the device: it
// gives the host their sum in each zone, and in the next step spreads the zones' mismatches over them.
func (p *regionalPass) matches(g *statistics.Graph, f featureMap, tokens []device.Value) (matches []device.Value) {
	targets := make([][zones][]float32, len(p.Kinds)+1)
	for kind := range targets {
		for zone := range zones {
			targets[kind][zone] = p.target(f, kind, zone)
		}
	}
	p.steered, p.targets = append(p.steered, f), append(p.targets, targets)
	shape := device.Shape{C: p.zoneRows() * f.tokens(), H: 1, W: 1}
	weights, spread := g.Input(f.name+".zones", shape), g.Input(f.name+".spread", shape)
	for layer, t := range tokens {
		g.Output(f.layerName("sums", layer), g.WeightedSums(t, weights, f.width))
		mismatches := g.Input(f.layerName("mismatches", layer), device.Shape{C: p.zoneRows() * f.width, H: 1, W: 1})
		matches = append(matches, g.WeightedSums(mismatches, spread, f.width))
	}
	return matches
}

// Tokens implements statistics.RegionalPass. Means could be met by a few tokens, so a linear discriminant for each kind also pushes every
// token that lies on the wrong side.
func (p *regionalPass) Tokens(g *statistics.Graph, net *vit.Network) (values, direction device.Value) {
	const n = regions.MaxKinds
	f, tokens := p.maps[0], p.layerTokens(net)
	directions := p.matches(g, f, tokens)
	targets := p.targets[len(p.targets)-1]
	weights, transposed := make([]float32, n*f.dim()), make([]float32, n*f.dim())
	for kind := range p.Kinds {
		d := p.discriminant(targets[kind][inside])
		for j, v := range linalg.Scaled(linalg.Sqrt(float32(len(d)))/linalg.Norm(d), d) {
			weights[(j/f.width*n+kind)*f.width+j%f.width], transposed[j*n+kind] = d[j], v
		}
	}
	shape := device.Shape{C: f.tokens() * n, H: 1, W: 1}
	logits := g.Input(f.name+".biases", shape)
	for layer, t := range tokens {
		logits = g.Dense(t, g.Constant(f.layerName("weights", layer), row(weights, layer, n*f.width), n, f.width), device.NoParam, logits)
	}
	errors := g.Multiply(g.Input(f.name+".gates", shape), g.Add(g.Input(f.name+".sides", shape), g.Scale(g.Tanh(logits), -1)))
	for layer, match := range directions {
		directions[layer] = g.Dense(errors, g.Constant(f.layerName("pushes", layer), row(transposed, layer, n*f.width), f.width, n), device.NoParam, match)
	}
	return concat(g, tokens), concat(g, directions)
}

// discriminant rises by Sharpness along a contrast.
func (m *model) discriminant(contrast []float32) []float32 {
	return linalg.Scaled(m.Steering.Sharpness/(linalg.Inner(contrast, contrast)+1e-6), contrast)
}

// A cohortState follows a cohort's mean features through a pass. It implements statistics.RegionalCohort.
type cohortState struct {
	*regionalPass
	cohort  sampler.Cohort
	push    float32                // 0 until the outsides are known
	first   int                    // lane
	pools   [][]*pool              // [steered map][kind]
	weights [][][][zones][]float32 // [steered map][image][its kind], in this step
}

// Begin implements statistics.RegionalPass.
func (p *regionalPass) Begin(c sampler.Cohort, first int) statistics.RegionalCohort {
	s := &cohortState{regionalPass: p, cohort: c, first: first, pools: make([][]*pool, len(p.steered))}
	for j, f := range p.steered {
		for range p.targets[j] {
			s.pools[j] = append(s.pools[j], f.newPool())
		}
		s.weights = append(s.weights, make([][][zones][]float32, len(c.Images)))
	}
	return s
}

// outsides are the mean features that each kind's outside should have: the cohort's own, plus the released differences.
func (s *cohortState) outsides(j int) (outsides [][]float32) {
	common, total := make([]float32, s.steered[j].dim()), float32(1e-12)
	for kind, p := range s.pools[j] {
		if weight := p.weights[outside] + p.weights[inside]; weight > 0 {
			linalg.AddScaled(common, weight, p.around(s.steered[j]))
			linalg.AddScaled(common, -weight, s.targets[j][kind][outside])
			total += weight
		}
	}
	for _, target := range s.targets[j] {
		own := linalg.Scaled(1/total, common)
		linalg.AddScaled(own, 1, target[outside])
		outsides = append(outsides, own)
	}
	return outsides
}

// mismatches are the targets less the cohort's means, [kind][zone][feature], at a root mean square of about 1. A zone that no crop
// has shown yet counts as one that looks like the outside.
func (s *cohortState) mismatches(j int, outsides [][]float32) (all [][zones][]float32) {
	const unseen = 0.01
	f, squares, weights := s.steered[j], float32(1e-12), float32(1e-12)
	all = make([][zones][]float32, len(s.pools[j]))
	for kind, p := range s.pools[j] {
		for zone, target := range s.targets[j][kind] {
			mismatch, weight := linalg.Scaled(-1/(p.weights[zone]+unseen), row(p.sums, zone, f.dim())), p.weights[zone]+unseen
			if zone <= edge {
				linalg.AddScaled(mismatch, p.weights[zone]/weight, outsides[kind])
			}
			if all[kind][zone] = mismatch; zone != outside {
				linalg.AddScaled(mismatch, 1, target)
				if kind < len(s.Kinds) {
					squares, weights = squares+float32(weight*linalg.Inner(mismatch, mismatch)), weights+weight
				}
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

// biases put each discriminant's zero halfway between its kind's outside and inside, [token][kind].
func (s *cohortState) biases(j int, outsides [][]float32) []float32 {
	biases := make([]float32, regions.MaxKinds)
	for kind := range s.Kinds {
		biases[kind] = -linalg.Inner(s.discriminant(s.targets[j][kind][inside]), outsides[kind]) - float32(s.Steering.Sharpness/2)
	}
	return slices.Repeat(biases, s.steered[j].tokens())
}

// Schedule implements statistics.RegionalCohort.
func (s *cohortState) Schedule(stream device.Stream) (err error) {
	for j, f := range s.steered {
		outsides := s.outsides(j)
		var biases []float32
		mismatches, scale := s.mismatches(j, outsides), 1/linalg.Sqrt(float32(f.tokens()))
		if f.encoded() { // the guide's means spread over all tokens
			scale, biases = s.Steering.Encoder/float32(f.tokens()), s.biases(j, outsides)
		}
		ofLayer := make([]float32, s.zoneRows()*f.width)
		for i, a := range s.cohort.Annotations {
			box, lane, kinds := s.cohort.Crops[i], s.first+i, s.kindsOf(a)
			if !f.encoded() {
				box = f.crop(a.Objects, s.image(), s.cohort.Random)
				err = errors.Join(err, stream.SetInput(f.name+".box", lane, box))
			}
			c := f.cover(a, kinds, box)
			if f.encoded() {
				sides, gates := s.sides(c, kinds, scale*s.push)
				err = errors.Join(err, stream.SetInput(f.name+".sides", lane, sides), stream.SetInput(f.name+".gates", lane, gates), stream.SetInput(f.name+".biases", lane, biases))
			}
			var weights [][zones][]float32
			for k := range kinds {
				weights = append(weights, c.weights(k))
			}
			s.weights[j][i] = weights
			err = errors.Join(err, s.setZones(stream, f, lane, weights, scale))
			for layer := range f.layers {
				for k, kind := range kinds {
					for zone, mismatch := range mismatches[kind] {
						copy(row(ofLayer, k*zones+zone, f.width), row(mismatch, layer, f.width))
					}
				}
				err = errors.Join(err, stream.SetInput(f.layerName("mismatches", layer), lane, ofLayer))
			}
		}
	}
	return err
}

// setZones gives a lane the weights of its tokens in each zone, and those by which the zones' mismatches are spread over
// the tokens. The latter are raised for a region that is smaller than a token, and count the outside only once.
func (s *cohortState) setZones(stream device.Stream, f featureMap, lane int, weights [][zones][]float32, scale float32) error {
	const faint = 0.25
	n := s.zoneRows()
	byZone, byToken := make([]float32, n*f.tokens()), make([]float32, n*f.tokens())
	for k := range weights {
		for zone, w := range weights[k] {
			copy(row(byZone, k*zones+zone, f.tokens()), w)
			if zone == outside && k > 0 {
				continue
			}
			raised := scale / max(slices.Max(w), -slices.Min(w), faint)
			for t := range w {
				byToken[t*n+k*zones+zone] = raised * w[t]
			}
		}
	}
	return errors.Join(stream.SetInput(f.name+".zones", lane, byZone), stream.SetInput(f.name+".spread", lane, byToken))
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
	s.push = s.Steering.Push
	for j, f := range s.steered {
		for _, p := range s.pools[j] {
			linalg.Scale(p.sums, s.Steering.Memory)
			linalg.Scale(p.weights[:], s.Steering.Memory)
		}
		sums := make([]float32, s.zoneRows()*f.dim()) // [layer][zone of a kind][feature]
		for i, a := range s.cohort.Annotations {
			for layer := range f.layers {
				err = errors.Join(err, stream.Output(f.layerName("sums", layer), s.first+i, row(sums, layer, s.zoneRows()*f.width)))
			}
			for k, kind := range s.kindsOf(a) {
				s.pools[j][kind].addSums(f, s.weights[j][i][k], func(dst []float32, zone, layer int) {
					copy(dst, row(sums, layer*s.zoneRows()+k*zones+zone, f.width))
				})
			}
		}
	}
	return err
}
