package compare

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/model/pretrained"
)

// Setting is a point of the grid; each of its seeds is a cell.
type Setting struct {
	Method  string  `json:"method"`
	Epsilon float64 `json:"epsilon"`
	Share   float64 `json:"share"`
}

// rates are Adam's where the noise is small. They differ as the scales of the weights do: those
// of an adapter begin at zero, and those of a base are trained already.
var rates = map[string]float64{config.MethodDirect: 0.01, "loda": 0.02, "lora": 0.02, "full": 0.002}

// ample is the product of units and ε from which on a method takes its whole rate. Below it the
// signal falls about in proportion, and the rate with the root of that.
const ample = 60_000

// directLossBound is a little above the loss of guessing among ten classes.
const directLossBound = 3

// byRule is the run of a setting, but for its seed and name. The default has its own settings. Of the
// others, nothing depends on the method but what is trained, the scale of the rate and the steps that the
// file gives it. base is nil where no method has one.
func byRule(c *config.CompareSpec, base *pretrained.Base, s Setting, scored bool) (_ *config.RunSpec, err error) {
	m, _ := config.ParseMethod(s.Method)
	r := c.Run(m)
	r.Seed, r.Privacy.Epsilon, r.DataShare = 0, s.Epsilon, s.Share
	if scored {
		score := c.Score
		r.Score = &score
	}
	if m.Kind == config.MethodDefault {
		if err := draft.Recommend(r, base); err != nil {
			return r, err
		}
		return r, r.Validate()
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
	return r, r.Validate()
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
