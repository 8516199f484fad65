package forecast

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/run/runplan"
)

// A Share is a part of a run's μ², to which the squared signal of a release is proportional.
type Share struct {
	Name  string  `json:"name"`
	Share float64 `json:"share"`
}

// The shares that reach no phase.
const (
	HeldOut  = "held-out units"
	Thinned  = "thinning"
	Overhead = "reserves and Poisson sampling"
)

// Division says what reaches each phase of a calibrated plan, and where the rest goes. The shares add up to 1. A parallel
// phase has none, since it reads units of its own.
func Division(r *runplan.Plan) (shares []Share, _ error) {
	total, err := r.MuSquared(r.Spec.Privacy.Epsilon)
	if err != nil {
		return nil, err
	}
	kept, spent, thinned := (1-r.HoldOut())*(1-r.HoldOut()), 0.0, 0.0
	for p, m := range r.Releases() {
		if m.Parallel {
			continue
		}
		mu := m.SampleRate() / m.NoiseMultiplier()
		own := kept * float64(m.Steps) * mu * mu / total
		lost := own * p.Forecast().Thinned
		if name := p.About().Name; len(shares) == 0 || shares[len(shares)-1].Name != name {
			shares = append(shares, Share{Name: name})
		}
		shares[len(shares)-1].Share += own - lost
		spent, thinned = spent+own, thinned+lost
	}
	return append(shares, Share{HeldOut, 1 - kept}, Share{Thinned, thinned}, Share{Overhead, max(kept-spent, 0)}), nil
}

// isMinor reports whether DP-SGD only refines what other phases have learnt, with a small part of the budget.
func isMinor(r *runplan.Plan, shares []Share) bool {
	const small = 0.1
	i := slices.IndexFunc(shares, func(s Share) bool { return s.Name == r.Trainer.About().Name })
	return classSignal(r) > 0 && i >= 0 && shares[i].Share < small
}

// DivisionText leaves out what rounds to nothing.
func DivisionText(shares []Share) string {
	var parts []string
	for _, s := range shares {
		if s.Share >= 0.0005 {
			parts = append(parts, fmt.Sprintf("%s %.1f %%", s.Name, 100*s.Share))
		}
	}
	return strings.Join(parts, ", ")
}
