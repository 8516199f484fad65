package domain

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// scored is a run whose charges all have a noise multiplier of 10.
func scored(training, score int) []plan.Mechanism {
	m := everyone(10, score, 0)
	m.Phase, m.Parallel = PhaseScore, true
	return []plan.Mechanism{everyone(10, training, 0), m}
}

// A unit may be trained on by one run and scored by the next.
func TestParallelRunsDeclareTheirWorstCombination(t *testing.T) {
	s := newSite(t, tenAtFive, ledger.AddRemove)
	for i, c := range []struct{ training, score, total int }{
		{30, 10, 30}, {10, 20, 50}, {5, 5, 55}, {5, 5, 60},
		{5, 5, 70}, // beyond maxCases
	} {
		a := s.admission(byte(1+i), scored(c.training, c.score)...)
		want, err := account.Epsilon([]account.Event{{SampleRate: 1, NoiseMultiplier: 10, Steps: c.total}}, 1e-5, account.AddRemove)
		if err != nil || a.Declared != uint64(math.Ceil(want.Epsilon*1e6)) {
			t.Errorf("run %d declares %d, want ε %v (%v)", i, a.Declared, want.Epsilon, err)
		}
		s.must(a)
	}
	if _, err := Verify(s.m.Events()); err != nil {
		t.Error(err)
	}
}

func TestParallelCompositionNeedsItsConditions(t *testing.T) {
	s := newSite(t, tenAtFive, ledger.ReplaceOne)
	if err := s.apply(s.admission(1, scored(3, 1)...)).Err; err == nil || !strings.Contains(err.Error(), "parallel") {
		t.Errorf("under replace-one: %v", err)
	}
	s = newSite(t, tenAtFive, ledger.AddRemove)
	a := s.admission(1, scored(3, 1)...)
	a.Phases[1].Parallel = false
	s.must(a)
	if _, err := Verify(s.m.Events()); err == nil {
		t.Error("a run in sequence may declare the ε of one in parallel")
	}
}

func TestTheFilterCountsEachRunsDearerPart(t *testing.T) {
	s := newStoredSite(t, tenAtFive, ledger.AddRemove)
	first := s.admission(1, scored(30, 10)...)
	expect := func(used, spent uint64) {
		t.Helper()
		if d, _ := s.m.View().Domain("d"); d.Used != used*first.Costs[0] || d.Spent != spent*first.Costs[0] {
			t.Errorf("%d charges are used and %d spent, want %d and %d", d.Used/first.Costs[0], d.Spent/first.Costs[0], used, spent)
		}
	}
	s.must(first)
	s.charge(1)
	expect(30, 1)
	s.must(s.admission(2, scored(10, 20)...))
	expect(50, 1)
	if err := TryFinish(&s.m, ledger.RunID{2}); err != nil {
		t.Fatal(err)
	}
	expect(50, 21)
	s.must(ledger.Restore{Run: first.Run, Prev: s.m.Head(), Phase: PhaseScore, Charges: 40, Incarnation: ledger.Incarnation{1}, Reason: "lost"})
	expect(60, 60)
	if _, err := TryAdmit(&s.m, s.admission(3, scored(1, 300)...)); !errors.Is(err, ledger.ErrBudget) || !strings.Contains(err.Error(), "would fit") {
		t.Errorf("a score beyond the budget: %v", err)
	}
}
