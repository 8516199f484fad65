package runner

import (
	"math"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// A late step must not ask the accountant, and must still show the accountant's ε.
func TestSpendingAsksTheAccountantAtKnotsAlone(t *testing.T) {
	const steps = 1000
	m, err := plan.New(plan.Spec{Phase: "finetune", SampleRate: 0.05, Nominal: 4000, NoiseMultiplier: 2, ClipNorm: 1, Dim: 8, Steps: steps, Reserve: 3})
	must(t, err)
	view := ledger.RunView{Phases: []ledger.PhaseView{{Mechanism: m}}}
	s, err := newSpending(1e-5, account.AddRemove)
	must(t, err)
	shown := map[int]float64{}
	for charges := 960; charges <= steps; charges++ {
		shown[charges], err = s.epsilon(afterCharges(view, 0, charges))
		must(t, err)
		if shown[charges] <= shown[charges-1] {
			t.Errorf("ε does not rise at charge %d", charges)
		}
	}
	if len(s.knots) != 6 {
		t.Errorf("the accountant was asked %d times for 41 steps, 8 apart", len(s.knots))
	}
	for charges, tolerance := range map[int]float64{964: 1e-5, 995: 1e-5, steps: 0} {
		want, err := s.exact(afterCharges(view, 0, charges))
		must(t, err)
		if math.Abs(shown[charges]-want) > tolerance*want {
			t.Errorf("ε is %v after %d charges, and %v by the accountant", shown[charges], charges, want)
		}
	}
}
