package page

import (
	"fmt"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/pipeline/privacy"
)

// TestWhatALedgerHasSpent follows a domain from its first run, which composes with others declared
// by then, to a later one, from which on a filter holds the budget. What is shown is what the ledger
// says at that moment, whatever was computed before; runs on public images have no domain to show.
func TestWhatALedgerHasSpent(t *testing.T) {
	var m ledger.Machine
	apply := func(e ledger.Entry) {
		t.Helper()
		raw, err := ledger.Encode(e)
		must(t, err)
		must(t, m.Apply(raw).Err)
	}
	budget := ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}
	admit := func(run byte, name string, version ledger.VersionID) {
		t.Helper()
		a, err := domain.Fill(ledger.Admit{
			Run: ledger.RunID{run}, Prev: m.Head(), Domain: name, Version: version, Unit: ledger.UnitImage, Budget: budget,
			Phases: []plan.Mechanism{{Phase: "finetune", Everyone: true, Dim: 3, Delta: 1000, SigmaInt: 8000, ClipNorm: .5, Steps: 4, Reserve: 1, Divisor: 60}},
		}, m.View())
		must(t, err)
		apply(a)
	}
	charge := func(run, step byte) {
		t.Helper()
		apply(ledger.Plan{Run: ledger.RunID{run}, Prev: m.Head(), Phase: "finetune", Step: uint64(step), Nonce: ledger.Nonce{run, step}, Arithmetic: "test", State: ledger.Hash{step}})
		p := ledger.PlanID(m.Head())
		apply(ledger.Charge{Run: ledger.RunID{run}, Prev: m.Head(), Plan: p, Charge: ledger.ChargeID{run, step}})
		apply(ledger.Commit{Run: ledger.RunID{run}, Prev: m.Head(), Plan: p, Charge: ledger.ChargeID{run, step}, PrevState: ledger.Hash{step}, NewState: ledger.Hash{step + 1}})
	}
	public := domain.RegisterPublic(ledger.RunID{9}, budget, ledger.UnitImage, ledger.AddRemove)
	apply(public)
	admit(9, public.Domain, ledger.VersionID{})
	register := domain.Register("patients", budget, ledger.UnitImage, ledger.AddRemove)
	register.Prev = m.Head()
	apply(register)
	apply(ledger.Attach{Prev: m.Head(), Domain: "patients", Version: ledger.VersionID{1}})

	var l Ledger
	look := func() Domain {
		t.Helper()
		domains, err := l.Domains(m.View())
		must(t, err)
		if len(domains) != 1 || domains[0].Name != "patients" || domains[0].Budget != 10 || domains[0].Delta != 1e-5 {
			t.Fatalf("the domains are %+v", domains)
		}
		d, _ := m.View().Domain("patients")
		facts, err := privacy.ShowDomain(m.View(), d)
		must(t, err)
		if want := newDomain(facts); domains[0] != want {
			t.Errorf("shown is %+v, the ledger has %+v", domains[0], want)
		}
		return domains[0]
	}
	spent := func(run byte) float64 {
		t.Helper()
		runs, err := l.Runs(m.View(), [16]byte{run}, [16]byte{77})
		must(t, err)
		if len(runs) != 1 || runs[[16]byte{run}].Budget != 10 {
			t.Errorf("runs %v", runs)
		}
		return runs[[16]byte{run}].Epsilon
	}
	if d := look(); d.Spent != "ε 0.00" || d.Runs != 0 {
		t.Errorf("a new domain is %+v", d)
	}
	admit(1, "patients", ledger.VersionID{1})
	if d := look(); d.Share != 0 || d.Runs != 1 || spent(1) != 0 {
		t.Errorf("before the first charge the domain is %+v", d)
	}
	charge(1, 0)
	first, one := look(), spent(1)
	if one <= 0 || first.Spent != "ε "+privacy.UpTo(2, one) || fmt.Sprint(first.Share) != fmt.Sprint(one/10) {
		t.Errorf("after a charge of ε %v the domain is %+v", one, first)
	}
	charge(1, 1)
	if second, two := look(), spent(1); two <= one || second.Share <= first.Share {
		t.Errorf("after two charges the run is at %v, the domain is %+v", two, second)
	}
	admit(2, "patients", ledger.VersionID{1})
	if d := look(); d.Share <= first.Share || d.Share >= 1 || d.Runs != 2 {
		t.Errorf("with a later run the domain is %+v", d)
	}
}

func TestReserveIsThatOfThePhaseUnderWay(t *testing.T) {
	run := ledger.RunView{Phases: []ledger.PhaseView{
		{Mechanism: plan.Mechanism{Steps: 2, Reserve: 3}, Charges: 3, Commits: 2, Complete: true},
		{Mechanism: plan.Mechanism{Steps: 100, Reserve: 5}, Charges: 12, Commits: 10},
		{Mechanism: plan.Mechanism{Steps: 1, Reserve: 9}},
	}}
	if lost, left := Reserve(run); lost != 3 || left != 3 {
		t.Error(lost, left)
	}
	run.Open = &ledger.OpenPlan{Charged: true}
	if lost, left := Reserve(run); lost != 2 || left != 4 {
		t.Error("with a step under way:", lost, left)
	}
}
