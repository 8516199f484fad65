package domain

import (
	"errors"
	"math"
	"sort"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

var eightAtFive = ledger.Budget{EpsilonMicro: 8e6, DeltaNumerator: 1, DeltaExponent: 5}

func phaseOf(name string, q, sigma float64, steps int) plan.Mechanism {
	m := plan.Mechanism{Phase: name, Everyone: q == 1, Dim: 3, Delta: 1e5, SigmaInt: int64(math.Ceil(sigma * 1e5)),
		ClipNorm: 0.5, Steps: steps, Divisor: 60}
	if q < 1 {
		m.QThreshold = uint64(math.Ldexp(q, 64))
	}
	return m
}

// shape is a run whose phases have fixed shares of μ², but for the last, which takes what is left.
type shape []struct {
	name     string
	q, share float64
	steps    int
}

var (
	// few is what init writes for 200 units, and many for 50,000, of which every phase takes a sample.
	few  = shape{{"mixture", 1, 0.234, 39}, {"guide", 1, 0.751, 49}, {"finetune", 0.33, 0, 27}}
	many = shape{{"mixture", 0.32, 0.234, 39}, {"guide", 0.32, 0.751, 49}, {"finetune", 0.02, 0, 60}}
	loda = shape{{"finetune", 0.1, 0, 300}}
)

// at calibrates the run to ε.
func (s shape) at(t testing.TB, epsilon float64) (phases []plan.Mechanism) {
	t.Helper()
	for _, p := range s {
		target := epsilon
		fixed := Granted(phases)
		if p.share > 0 {
			target, _ = epsilonOf(p.share*mu2Of(epsilon, 1e-5), 1e-5)
			fixed = nil
		}
		sigma, err := account.Calibrate(target, 1e-5, p.q, p.steps, fixed, account.AddRemove)
		if err != nil {
			t.Fatal(err)
		}
		phases = append(phases, phaseOf(p.name, p.q, sigma, p.steps))
	}
	return phases
}

// abandon takes a run's steps until it has spent ε, and closes it.
func (s *site) abandon(run byte, epsilon float64) {
	s.t.Helper()
	id := ledger.RunID{run}
	r, _ := s.m.Run(id)
	prefix := func(charges int) Cases {
		events := Granted(r.Admit.Phases)
		for i := range events {
			events[i].Steps = min(events[i].Steps, charges)
			charges -= events[i].Steps
		}
		return Cases{events}
	}
	charges := sort.Search(128, func(n int) bool {
		g, err := prefix(n).Epsilon(1e-5, account.AddRemove)
		return err != nil || g.Epsilon >= epsilon
	})
	for charges > 0 {
		r, _ := s.m.Run(id)
		e := nextEntry(r, s.m.Head())
		if _, ok := e.(ledger.Charge); ok {
			charges--
		}
		s.must(e)
	}
	s.must(ledger.Close{Run: id, Prev: s.m.Head()})
}

func (s *site) domain() ledger.DomainView { return s.m.View().Domains[0] }

// The spare charges of a run that sampled few units have a large ε, which no other run can take.
func TestWhatIsOfferedFits(t *testing.T) {
	t.Parallel()
	s := newSite(t, eightAtFive, ledger.AddRemove)
	s.must(s.admission(1, phaseOf("finetune", 0.01, 0.5, 20)))
	s.abandon(1, 1)
	left, err := Left(s.m.View(), s.domain())
	if err != nil || left.Fits <= 0 || left.Fits >= left.Epsilon {
		t.Fatalf("%+v is left, %v", left, err)
	}
	plain := shape{{"mixture", 1, 0, 10}}
	if err := s.apply(s.admission(2, plain.at(t, (left.Fits+left.Epsilon)/2)...)).Err; !errors.Is(err, ledger.ErrBudget) {
		t.Errorf("more than %+v fits: %v", left, err)
	}
	s.must(s.admission(2, plain.at(t, 0.99*left.Fits)...))
}

func TestAUsedUpDomainOffersNoSpareCharges(t *testing.T) {
	t.Parallel()
	s := newSite(t, eightAtFive, ledger.AddRemove)
	s.must(s.admission(1, shape{{"finetune", 0.001, 0, 20}}.at(t, 8)...))
	s.abandon(1, 7.9)
	if left, err := Left(s.m.View(), s.domain()); err != nil || left.Epsilon > 0.1 || left.Fraction > 0.01 {
		t.Errorf("%+v is left, %v", left, err)
	}
}

// A first run takes the whole budget. What it has not spent when it is closed goes to the next, in
// a new domain and in a stored one.
func TestWhatIsUnspentStaysUsable(t *testing.T) {
	for _, c := range []struct {
		name                  string
		run                   shape
		stored                bool
		spent, fits, tooLarge float64
	}{
		{"early", few, false, 0.84, 7.8, 8},
		{"halfway", few, false, 4.4, 6, 6.4},
		{"stored", few, true, 0.84, 7.8, 8},
		{"sampled, early", many, false, 0.84, 7.8, 8},
		{"sampled, halfway", many, false, 4.4, 5.1, 6.5},
		{"DP-LoDA, early", loda, false, 0.84, 7.9, 8},
		{"DP-LoDA, halfway", loda, false, 4.4, 5.7, 7},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.run[0].q < 1 && c.spent > 1 {
				testtier.Need(t, "calibrates sampled phases")
			}
			t.Parallel()
			s := newSite(t, eightAtFive, ledger.AddRemove)
			if c.stored {
				s = newStoredSite(t, eightAtFive, ledger.AddRemove)
			}
			s.must(s.admission(1, c.run.at(t, 8)...))
			s.abandon(1, c.spent)
			left, err := Left(s.m.View(), s.domain())
			if err != nil || left.Epsilon < c.fits || left.Epsilon > c.tooLarge {
				t.Errorf("%+v is left, %v", left, err)
			}
			if c.run[0].q == 1 && math.Abs(left.Fits-c.fits) > 0.3 {
				t.Errorf("%+v is offered, where %v fits", left, c.fits)
			}
			if err := s.apply(s.admission(2, c.run.at(t, c.tooLarge)...)).Err; !errors.Is(err, ledger.ErrBudget) {
				t.Errorf("ε %v: %v", c.tooLarge, err)
			}
			s.must(s.admission(2, c.run.at(t, c.fits)...))
			if _, err := Verify(s.m.Events()); err != nil {
				t.Error(err)
			}
		})
	}
}

// stepDelta is H_γ at γ = e^loss of one step that removes a unit, in closed form.
func stepDelta(q, sigma, loss float64) float64 {
	if math.Exp(loss) <= 1-q {
		return -math.Expm1(loss)
	}
	y := sigma*sigma*math.Log((math.Exp(loss)-1+q)/q) + 0.5
	tail := func(mean float64) float64 { return 0.5 * math.Erfc((y-mean)/sigma/math.Sqrt2) }
	return q*tail(1) - (math.Exp(loss)-1+q)*tail(0)
}

// An owner sees the output of a first Gaussian step, and then either finishes the run, or closes it
// and starts the largest one that a rule admits, whichever leaks more. The δ of that strategy is
// integrated in closed form. It is within the budget under the ledger's rule, and not under the
// obvious one, which admits a run if all charges together have the budget's ε.
func TestAdaptiveChoiceStaysWithinTheBudget(t *testing.T) {
	t.Parallel()
	const delta = 1e-5
	for _, c := range []struct{ q, laterQ float64 }{{0.1, 1}, {1, 0.1}} {
		first := []plan.Mechanism{phaseOf("finetune", 1, 0.8, 1)}
		calibrate := func(q float64) float64 {
			sigma, err := account.Calibrate(8, delta, q, 1, Granted(first[:1]), account.AddRemove)
			if err != nil {
				t.Fatal(err)
			}
			return sigma
		}
		first = append(first, phaseOf("rest", c.q, calibrate(c.q), 1))
		strategy := func(laterSigma float64) (total float64) {
			const mu, dz = 1 / 0.8, 1e-3
			for z := -10.0; z < 12; z += dz {
				left := 8 - (mu*mu/2 + mu*z)
				worse := max(stepDelta(c.q, first[1].NoiseMultiplier(), left), stepDelta(c.laterQ, laterSigma, left))
				total += worse * math.Exp(-z*z/2) / math.Sqrt(2*math.Pi) * dz
			}
			return total
		}
		s := newSite(t, eightAtFive, ledger.AddRemove)
		s.must(s.admission(1, first...))
		s.abandon(1, 1)
		later := func(step int) plan.Mechanism { return phaseOf("later", c.laterQ, 0.2*math.Pow(1.02, float64(step)), 1) }
		fits := admits(s.m.View(), s.domain())
		step := sort.Search(450, func(step int) bool { return fits(GrantedCases([]plan.Mechanism{later(step)})) })
		s.must(s.admission(2, later(step)))
		ours, obvious := strategy(later(step).NoiseMultiplier()), strategy(calibrate(c.laterQ))
		t.Logf("%v: δ %.6g, by the obvious rule %.6g", c, ours, obvious)
		if ours > delta || obvious < 1.02*delta {
			t.Errorf("%v: δ is %v, and by the obvious rule %v", c, ours, obvious)
		}
	}
}

// Gaussian runs fit as long as their μ² add up to the budget's, whether or not earlier ones are open.
func TestLaterGaussianRunsAddUp(t *testing.T) {
	t.Parallel()
	for _, adjacency := range []ledger.Adjacency{ledger.AddRemove, ledger.ReplaceOne} {
		s := newSite(t, tenAtFive, adjacency)
		run := everyone(8, 3, 1)
		one := 4.0 / 64
		if adjacency == ledger.ReplaceOne {
			one *= 4
		}
		s.must(s.admission(1, run))
		s.charge(1)
		admitted := 1
		for s.apply(s.admission(byte(1+admitted), run)).Err == nil {
			admitted++
		}
		// μ = 2.0004 has ε = 10 at δ = 10⁻⁵, and the allowance takes 0.07 % of it.
		if want := int(1.999 * 1.999 / one); admitted != want {
			t.Errorf("%v: %d runs are admitted, want %d", adjacency, admitted, want)
		}
		s.must(ledger.Close{Run: ledger.RunID{2}, Prev: s.m.Head()})
		s.must(s.admission(200, run))
		if err := s.apply(s.admission(201, run)).Err; !errors.Is(err, ledger.ErrBudget) {
			t.Errorf("%v: a closed run has paid twice: %v", adjacency, err)
		}
		s.must(ledger.Restore{Run: ledger.RunID{1}, Prev: s.m.Head(), Phase: "finetune", Charges: 10,
			Incarnation: ledger.Incarnation{1}, Reason: "the disks are lost"})
		if spending, err := Spend(s.m.View(), s.domain()); err != nil || !spending.Overdrawn {
			t.Errorf("%v: after lost charges %+v, %v", adjacency, spending, err)
		}
		if _, err := Verify(s.m.Events()); err != nil {
			t.Error(err)
		}
	}
}

// A run that is closed before the first charge has left nothing, since it never took anything.
func TestARunClosedBeforeTheFirstChargeLeavesNothing(t *testing.T) {
	s := newSite(t, tenAtFive, ledger.AddRemove)
	s.must(s.admission(1, everyone(2, 15, 0)))
	s.must(ledger.Close{Run: ledger.RunID{1}, Prev: s.m.Head()})
	s.must(s.admission(2, everyone(2, 15, 0)))
	s.charge(2)
	if err := s.apply(s.admission(3, everyone(2, 2, 0))).Err; !errors.Is(err, ledger.ErrBudget) {
		t.Error(err)
	}
}

// What a run leaves is what it leaves to the unit for which it leaves least.
func TestAClosedRunLeavesItsSmallerPart(t *testing.T) {
	s := newSite(t, tenAtFive, ledger.AddRemove)
	s.must(s.admission(1, scored(399, 200)...))
	s.charge(1)
	s.must(ledger.Close{Run: ledger.RunID{1}, Prev: s.m.Head()})
	if err := s.apply(s.admission(2, scored(10, 202)...)).Err; !errors.Is(err, ledger.ErrBudget) {
		t.Error(err)
	}
	s.must(s.admission(2, scored(199, 199)...))
}

// Verify finds each number of an exchange that makes a budget reach further than it does.
func TestVerifyRecomputesAnExchange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		want   string
		first  float64
		change func(*ledger.Exchange)
	}{
		{"", 4, func(*ledger.Exchange) {}},
		{"more of the budget", 4, func(x *ledger.Exchange) { x.Base += x.Base / 1000 }},
		{"claims to leave more", 4, func(x *ledger.Exchange) { x.Spare += x.Spare / 1000 }},
		{"claims to leave more", 4, func(x *ledger.Exchange) { x.Slack = 0 }},
		{"more of the delta", 8, func(x *ledger.Exchange) { x.Allowance *= 4 }},
	} {
		s := newSite(t, eightAtFive, ledger.AddRemove)
		s.must(s.admission(1, few.at(t, c.first)...))
		s.abandon(1, 0.84)
		a := s.admission(2, few.at(t, 4)...)
		c.change(a.Exchange)
		s.must(a)
		if _, err := Verify(s.m.Events()); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
}

// A stored domain whose filter had room keeps it, and a domain that has made an exchange never gets one.
func TestNoDomainMixesTheRules(t *testing.T) {
	s := newStoredSite(t, tenAtFive, ledger.AddRemove)
	s.must(s.admission(1, everyone(2, 2, 0)))
	s.charge(1)
	a := s.admission(2, everyone(2, 2, 0))
	a.Exchange = &ledger.Exchange{}
	if !s.domain().Filtered || s.apply(a).Err == nil {
		t.Error("a domain with a filter makes an exchange")
	}

	s = newStoredSite(t, tenAtFive, ledger.AddRemove)
	s.must(s.admission(1, everyone(2, 12, 0)))
	s.charge(1)
	s.must(s.admission(2, everyone(2, 2, 0)))
	b := tenAtFive
	b.EpsilonMicro *= 2
	s.must(ledger.Revise{Prev: s.m.Head(), Domain: "d", Budget: b, Limit: uint64(filterLimit(b, storedOrder)), Reason: "r"})
	if a := s.admission(3, everyone(2, 20, 0)); s.domain().Filtered || s.apply(a).Err != nil {
		t.Errorf("after a revision: %+v", s.domain())
	}
}
