package compare

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/system/disk"
)

// rates are Adam's where the noise is small, for the methods that have no tuned values. They differ as the scales of the weights do: those
// of an adapter begin at zero, and those of a base are trained already.
var rates = map[string]float64{config.MethodDirect: 0.01, "loda": 0.02, "lora": 0.02, "full": 0.002}

// ample is the product of units and ε from which on a method takes its whole rate. Below it the
// signal falls about in proportion, and the rate with the root of that.
const ample = 60_000

// directLossBound is a little above the loss of guessing among ten classes.
const directLossBound = 3

// ofMethod is the run of a point of a comparison's file. The methods that init has too get its settings, wherever
// the file decides none. A point whose cells were begun with fixed settings keeps these.
func (g *Grid) ofMethod(p *point, scored bool) (*config.RunSpec, error) {
	m, _ := config.ParseMethod(p.Method)
	r := byRule(g.spec, p.Setting, scored)
	if m.Kind == config.MethodDirect || m.Mixture {
		return r, nil
	}
	if m.Kind == config.MethodDefault && p.fixed {
		return r, draft.Recommend(r, g.base)
	}
	if m.Kind == config.MethodDefault {
		draft.UseDefaultMethod(r, g.base, g.spec.Encoder)
	}
	if !p.fixed {
		g.spec.LeaveOpen(r, m)
	}
	return r, nil
}

// begunFixed reports whether the folder has a cell of a point with fixed settings, which must not spend its ε again.
func (g *Grid) begunFixed(s Setting) bool {
	if g.base == nil || !disk.Exists(g.out, cellsFolder) {
		return false
	}
	p := &point{Setting: s, fixed: true}
	for first, scored := range []bool{true, !g.spec.Data.Public} { // the first cell is a trial, or has the first seed
		r, err := g.written(p, scored)
		for _, factor := range append([]float64{1}, g.spec.Tune...) {
			if err == nil && disk.Exists(g.cell(p, &quoted{spec: r, base: runplan.BaseDigest(g.base)}, uint64(first), factor).Folder) {
				return true
			}
		}
	}
	return false
}

// byRule is the run of a setting with the values of the section training, but for its seed and name. Nothing depends on
// the method but what is trained, the scale of the rate and the steps that the file gives it.
func byRule(c *config.CompareSpec, s Setting, scored bool) *config.RunSpec {
	m, _ := config.ParseMethod(s.Method)
	r := c.Run(m)
	r.Seed, r.Privacy.Epsilon, r.DataShare = 0, s.Epsilon, s.Share
	if scored {
		score := c.Score
		r.Score = &score
	}
	if m.Kind == config.MethodDefault {
		return r
	}
	f, n := &r.Finetune, r.Nominal()
	f.Batch = max(1, min(c.Training.Batch, n/3))
	f.EMA = digits(max(0, 1-10/float64(f.Steps)), 4) // over a tenth of the run
	f.EMA = min(f.EMA, 0.9999)
	setRate(r, rates[m.Kind]*math.Sqrt(min(1, float64(max(n, 1))*s.Epsilon/ample)))
	if r.Direct != nil {
		f.LossBound = directLossBound
	} else {
		r.Adapter.ClassMultiplier = max(1, digits(c.Training.ClassRate/rates[m.Kind], 2))
	}
	if m.Mixture {
		r.Mixture = config.DefaultMixture()
	}
	return r
}

// setRate sets a rate that falls to a tenth.
func setRate(r *config.RunSpec, rate float64) {
	r.Finetune.LearningRate, r.Finetune.FinalLearningRate = digits(rate, 2), digits(digits(rate, 2)/10, 2)
}

// digits keeps n of them, so that a config's hash does not hang on a last bit.
func digits(x float64, n int) float64 {
	x, _ = strconv.ParseFloat(strconv.FormatFloat(x, 'g', n, 64), 64)
	return x
}

// varied is a setting's run with a seed, at a factor of its rate. Trials have the seed 0.
func varied(r config.RunSpec, s Setting, seed int, factor float64) *config.RunSpec {
	r.Seed = uint64(seed)
	r.Name = strings.ReplaceAll(fmt.Sprintf("%s-e%.4g-s%.3g-seed%d", s.Method, s.Epsilon, s.Share, seed), "+", "-")
	setRate(&r, r.Finetune.LearningRate*factor)
	return &r
}
