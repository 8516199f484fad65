package labelprobe

import (
	"cmp"
	"math"

	"github.com/dploda/dploda/internal/phase/section"
)

// A count of units, with the variance of its privacy noise.
type count struct{ units, noise float64 }

func total(counts []count) (sum count) {
	for _, c := range counts {
		sum = count{sum.units + c.units, sum.noise + c.noise}
	}
	return sum
}

// A stratum has the units of each outcome at each score.
type stratum struct {
	scores []float32
	counts [outcomes][]count
	// The expected numbers of units. Weights from the counts themselves would correlate with their noise.
	positives, negatives float64
}

// weight is what one pair counts, so that the strata's AUCs are weighted by their inverse variances.
// Without noise it is van Elteren's.
func (s stratum) weight() float64 {
	p, n, noiseP, noiseN := s.positives, s.negatives, total(s.counts[positive]).noise, total(s.counts[negative]).noise
	return p * n / (p*n*(p+n+1) + noiseP*n*n + noiseN*p*p + 3*noiseP*noiseN)
}

// mannWhitney compares each positive unit with each negative one of its stratum.
type mannWhitney struct {
	strata []stratum
	// repeats is the number of strata in which each pair of units appears: 2 where each value has a target of its own,
	// and else 1.
	repeats float64
}

// sum adds lower, equal or higher for each pair, depending on how the positive unit's score compares with the negative
// one's. The privacy noise does not bias the sum. The standard error covers noise and Poisson sampling, by the delta
// method.
func (m mannWhitney) sum(lower, equal, higher float64) (sum, standardError float64) {
	values, variance := [...]float64{lower, equal, higher}, 0.
	for _, s := range m.strata {
		w := s.weight()
		for i, own := range s.scores {
			var derivatives [outcomes]float64
			for j, other := range s.scores {
				order := cmp.Compare(own, other)
				derivatives[positive] += w * values[1+order] * s.counts[negative][j].units
				derivatives[negative] += w * values[1-order] * s.counts[positive][j].units
			}
			sum += derivatives[positive] * s.counts[positive][i].units
			for outcome, d := range derivatives {
				c := s.counts[outcome][i]
				variance += d * d * (c.noise + m.repeats*max(c.units, 0))
			}
		}
	}
	return sum, math.Sqrt(variance)
}

// labelVariance is the outcomes' expected sum of squares within the strata.
func (m mannWhitney) labelVariance() (sum float64) {
	for _, s := range m.strata {
		sum += s.positives * s.negatives / (s.positives + s.negatives)
	}
	return sum
}

// significance is the number of standard errors that a finding needs: 0.6 %, one-sided.
const significance = 2.5

func (m mannWhitney) significant(lower, equal, higher float64) bool {
	sum, standardError := m.sum(lower, equal, higher)
	return sum > significance*standardError
}

// above is Fieller's test that the AUC exceeds a value.
func (m mannWhitney) above(auc float64) bool { return m.significant(-auc, 0.5-auc, 1-auc) }

// aboveChance is the rank-sum test. Its variance is that under the null hypothesis, where both outcomes have the same
// scores. So it needs far fewer units than an estimate of the AUC does.
func (m mannWhitney) aboveChance() bool {
	var variance float64
	for _, s := range m.strata {
		var pooled []float64
		var units, ties float64
		for i := range s.scores {
			pooled = append(pooled, max(s.counts[positive][i].units+s.counts[negative][i].units, 0))
			units += pooled[i]
		}
		for _, n := range pooled {
			ties += math.Pow(n/max(units, 1), 3)
		}
		pairs := max(total(s.counts[positive]).units, 0) * max(total(s.counts[negative]).units, 0)
		variance += m.repeats * s.weight() * s.weight() * pairs * (units + 1) * (1 - ties) / 12
	}
	sum, noise := mannWhitney{strata: m.strata}.sum(-0.5, 0, 0.5) // with repeats at 0, the error is that of the noise alone
	return sum > significance*math.Sqrt(variance+noise*noise)
}

// reaches reports whether the estimated AUC is at least auc, ignoring its error.
func (m mannWhitney) reaches(auc float64) bool {
	sum, _ := m.sum(-auc, 0.5-auc, 1-auc)
	return sum >= 0
}

// below tests that the AUC is less than auc, leaving ties out. If real images are so unlike synthetic ones that all
// fall into one bin, that is no evidence against a label.
func (m mannWhitney) below(auc float64) bool { return m.significant(auc, 0, auc-1) }

// auc returns the estimate, or nil if the number of pairs is not significantly above zero.
func (m mannWhitney) auc() *section.AUC {
	if !m.significant(1, 1, 1) {
		return nil
	}
	pairs, pairsError := m.sum(1, 1, 1)
	ordered, _ := m.sum(0, 0.5, 1)
	auc := min(max(ordered/pairs, 0), 1)
	_, standardError := m.sum(-auc, 0.5-auc, 1-auc)
	// An uncertain denominator widens the error, as it does Fieller's interval of two standard errors.
	return &section.AUC{Value: auc, Error: standardError / math.Sqrt(pairs*pairs-4*pairsError*pairsError)}
}
