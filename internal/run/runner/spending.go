package runner

import (
	"fmt"
	"math/bits"
	"slices"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
)

// A knot is a number of charges at which the accountant computes ε: one with at most knotBits significant bits. The
// accountant's time grows with the charges, so it is asked after each of the first 128, and then 64 times for each
// doubling.
const knotBits = 7

// spending follows the ε of a run for its progress and metrics. Between two knots it interpolates, with an error below
// that of the accountant's own discretisation. The end of a phase is always a knot. The privacy statement never uses
// this type.
type spending struct {
	accountant *account.Meter
	knots      map[string]float64 // by the events that were composed
}

func newSpending(delta float64, adjacency account.Adjacency) (*spending, error) {
	accountant, err := account.NewMeter(delta, adjacency)
	return &spending{accountant, map[string]float64{}}, err
}

// epsilon returns the ε of the charges in view.
func (s *spending) epsilon(view ledger.RunView) (float64, error) {
	phase := len(view.Phases) - 1
	for phase > 0 && view.Phases[phase].Charges == 0 {
		phase--
	}
	p := view.Phases[phase]
	spacing := 1 << max(0, bits.Len(uint(p.Charges))-knotBits)
	before := p.Charges - p.Charges%spacing
	if before == p.Charges || p.Charges >= p.Mechanism.Steps || p.Short() {
		return s.exact(view)
	}
	after := min(before+spacing, p.Mechanism.Steps)
	low, err := s.exact(afterCharges(view, phase, before))
	if err != nil {
		return 0, err
	}
	high, err := s.exact(afterCharges(view, phase, after))
	return low + (high-low)*float64(p.Charges-before)/float64(after-before), err
}

func (s *spending) exact(view ledger.RunView) (float64, error) {
	cases := domain.SpentCases(view)
	key := fmt.Sprint(cases)
	worst, known := s.knots[key]
	if known {
		return worst, nil
	}
	for _, events := range cases {
		g, err := s.accountant.Epsilon(events)
		if err != nil {
			return 0, err
		}
		worst = max(worst, g.Epsilon)
	}
	s.knots[key] = worst
	return worst, nil
}

// afterCharges returns the view as it was when the phase with this index had the given number of charges.
func afterCharges(view ledger.RunView, phase, charges int) ledger.RunView {
	view.Phases = slices.Clone(view.Phases[:phase+1])
	view.Phases[phase].Charges = charges
	return view
}
