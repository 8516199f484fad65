// Package domaintest makes a ledger for the tests of those who say what is in one.
package domaintest

import (
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// Phase is the name of the run's only phase.
const Phase = "finetune"

// Run is the run in the ledger.
var Run = ledger.RunID{0xc0, 0xff, 0xee}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Mechanism returns the mechanism of the test's run.
func Mechanism(t testing.TB) plan.Mechanism {
	t.Helper()
	m, err := plan.New(plan.Spec{Phase: Phase, SampleRate: 0.05, Nominal: 1000, NoiseMultiplier: 1.5, ClipNorm: 0.5, Dim: 7, Steps: 3, Reserve: 2})
	must(t, err)
	return m
}

// Ledger has one run of one committed step, one whose charge was lost
// and one that is charged and open.
func Ledger(t testing.TB, budget ledger.Budget) *ledger.Machine {
	t.Helper()
	var m ledger.Machine
	apply := func(e ledger.Entry) ledger.Answer {
		raw, err := ledger.Encode(e)
		must(t, err)
		a := m.Apply(raw)
		must(t, a.Err)
		return a
	}
	step := func(n uint64, nonce, charge byte) ledger.PlanID {
		p := apply(ledger.Plan{Run: Run, Prev: m.Head(), Phase: Phase, Step: n, Nonce: ledger.Nonce{nonce}, Arithmetic: "cpu-f32", State: ledger.Hash{byte(n)}})
		apply(ledger.Charge{Run: Run, Prev: m.Head(), Plan: p.PlanID(), Charge: ledger.ChargeID{charge}})
		return p.PlanID()
	}
	register := domain.RegisterPublic(Run, budget, ledger.UnitImage, ledger.AddRemove)
	apply(register)
	admit, err := domain.Fill(ledger.Admit{Run: Run, Prev: m.Head(), Domain: register.Domain, Unit: ledger.UnitImage, Budget: budget,
		TestMode: budget.EpsilonMicro == ledger.Unlimited, Phases: []plan.Mechanism{Mechanism(t)}}, m.View())
	must(t, err)
	apply(admit)
	p := step(0, 1, 1)
	apply(ledger.Commit{Run: Run, Prev: m.Head(), Plan: p, Charge: ledger.ChargeID{1}, NewState: ledger.Hash{1}})
	step(1, 2, 2)
	step(1, 3, 3)
	return &m
}
