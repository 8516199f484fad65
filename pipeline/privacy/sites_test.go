package privacy

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// jointLedger has admitted a run of five sites, all of them trusted, whose one phase takes the whole of ε.
func jointLedger(t *testing.T, epsilon, rate float64, steps int) (*ledger.Machine, *Statement) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := Budget(epsilon, 1e-5, false)
	must(err)
	z, err := account.Calibrate(epsilon, 1e-5, rate, steps, nil, account.AddRemove)
	must(err)
	mechanism, err := plan.New(plan.Spec{Phase: "p", SampleRate: rate, Nominal: 1000, NoiseMultiplier: z, ClipNorm: 1, Dim: 7, Steps: steps})
	must(err)
	mechanism, err = mechanism.Shared(5, 5)
	must(err)
	m, run := new(ledger.Machine), ledger.RunID{1}
	apply := func(e ledger.Entry) {
		raw, err := ledger.Encode(e)
		must(err)
		must(m.Apply(raw).Err)
	}
	register := domain.RegisterPublic(run, b, ledger.UnitImage, ledger.AddRemove)
	apply(register)
	admit, err := domain.Fill(ledger.Admit{
		Run: run, Prev: m.Head(), Domain: register.Domain, Unit: ledger.UnitImage, Budget: b, Phases: []plan.Mechanism{mechanism},
		Roster: &ledger.Roster{Sites: []string{"a", "b", "c", "d", "e"}, Self: 1, Agreement: ledger.Hash{9}},
	}, m.View())
	must(err)
	apply(admit)
	s, err := NewStatement(m.View(), run)
	must(err)
	return m, s
}

// gaussianEpsilon inverts the privacy profile of the Gaussian mechanism (Balle and Wang, 2018) at δ = 10⁻⁵.
func gaussianEpsilon(mu float64) float64 {
	phi := func(x float64) float64 { return math.Erfc(-x/math.Sqrt2) / 2 }
	low, high := 0.0, 200.0
	for range 60 {
		if e := (low + high) / 2; phi(mu/2-e/mu)-math.Exp(e)*phi(-mu/2-e/mu) > 1e-5 {
			low = e
		} else {
			high = e
		}
	}
	return high
}

func TestEpsilonAmongSitesHasItsClosedForm(t *testing.T) {
	t.Parallel()
	for _, epsilon := range []float64{1, 10} {
		m, s := jointLedger(t, epsilon, 1, 1)
		phase := m.View().Runs[0].Admit.Phases[0]
		mu := float64(phase.Delta) / float64(phase.SigmaInt)
		for name, c := range map[string][2]float64{
			"at two sites": {s.Sites.EpsilonAtTwo, 2 * mu},
			"of 4 shares":  {s.Sites.EpsilonOneFewer, mu * math.Sqrt(5.0/4)},
			"of one share": {s.Sites.EpsilonOwnShare, mu * math.Sqrt(5)},
		} {
			if want := gaussianEpsilon(c[1]); c[0] < want || c[0] > 1.005*want {
				t.Errorf("ε %v %s is %v, want %v", epsilon, name, c[0], want)
			}
		}
	}
}

// The score has the least noise here, so its case is the worst in each figure.
func TestEpsilonAmongSitesCountsAJointScore(t *testing.T) {
	t.Parallel()
	var phases []plan.Mechanism
	for i, z := range []float64{50, 3} {
		m, err := plan.New(plan.Spec{Phase: "p", SampleRate: 1, Nominal: 1000, NoiseMultiplier: z, ClipNorm: 1, Dim: 7, Steps: 1})
		if m.Parallel = i == 1; err == nil {
			m, err = m.Shared(4, 4)
		}
		if err != nil {
			t.Fatal(err)
		}
		phases = append(phases, m)
	}
	b, _ := Budget(2, 1e-5, false)
	s, err := DescribeSites(&ledger.Roster{Sites: []string{"a", "b", "c", "d"}}, phases, b)
	if err != nil {
		t.Fatal(err)
	}
	for mu, got := range map[float64]float64{2.0 / 3: s.EpsilonAtTwo, math.Sqrt(4.0/3) / 3: s.EpsilonOneFewer} {
		if want := gaussianEpsilon(mu); got < 0.999*want || got > 1.005*want {
			t.Errorf("ε is %v, want %v", got, want)
		}
	}
}

// Two units that are sampled independently are at least as revealing as one with twice the sensitivity.
func TestEpsilonAtTwoSitesCountsBothSamples(t *testing.T) {
	t.Parallel()
	m, s := jointLedger(t, 3, 0.1, 50)
	phase := m.View().Runs[0].Admit.Phases[0]
	oneCoin, err := account.Epsilon([]account.Event{{SampleRate: 0.1, NoiseMultiplier: float64(phase.SigmaInt) / float64(phase.Delta) / 2, Steps: 50}}, 1e-5, account.AddRemove)
	if err != nil || s.Sites.EpsilonAtTwo < 1.2*oneCoin.Epsilon {
		t.Errorf("ε at two sites is %v, and with one toss of the coin %v (%v)", s.Sites.EpsilonAtTwo, oneCoin.Epsilon, err)
	}
}

func TestReportAndDatasetCardTellOfTheSites(t *testing.T) {
	t.Parallel()
	_, s := jointLedger(t, 10, 1, 1)
	for _, want := range []string{"5 sites (a, b, c, d, e)", "two of them ε is at most 24.", "holds only if 5 of the 5 sites"} {
		if !strings.Contains(s.InShort(), want) {
			t.Errorf("%q is missing from\n%s", want, s.InShort())
		}
	}
}

func TestAJointRunAheadInTheQueueIsCounted(t *testing.T) {
	t.Parallel()
	m, _ := jointLedger(t, 3, 1, 2)
	if err := domain.TryFinish(m, ledger.RunID{1}); err != nil || m.View().Runs[0].Phases[0].Charges != 2 {
		t.Errorf("got %+v, %v", m.View().Runs[0].Phases, err)
	}
}

func TestAStatementSaysWhoTookPartInWhichSteps(t *testing.T) {
	t.Parallel()
	m, before := jointLedger(t, 3, 1, 3)
	run := ledger.RunID{1}
	try := func(e ledger.Entry) ledger.PlanID {
		if err := domain.Try(m, e); err != nil {
			t.Fatal(err)
		}
		return ledger.PlanID(m.Head())
	}
	id := try(ledger.Plan{Run: run, Prev: m.Head(), Phase: "p", Arithmetic: "a"})
	try(ledger.Charge{Run: run, Prev: m.Head(), Plan: id})
	try(ledger.Send{Run: run, Prev: m.Head(), Plan: id})
	try(ledger.Exclude{Run: run, Prev: m.Head(), Without: 0b11100})
	try(ledger.Commit{Run: run, Prev: m.Head(), Plan: id})
	if err := domain.TryFinish(m, run); err != nil {
		t.Fatal(err)
	}
	s, err := NewStatement(m.View(), run)
	if err != nil {
		t.Fatal(err)
	}
	const want = "without c, d, e; a, b, c, d, e took part in step 1 of p; a, b took part in steps 2 to 3 of p."
	if !strings.Contains(s.InShort(), want) || s.Sites.Steps[1].Trusted != 2 {
		t.Errorf("%+v in\n%s", s.Sites.Steps, s.InShort())
	}
	phase := m.View().Runs[0].Admit.Phases[0]
	half := gaussianEpsilon(math.Sqrt(3*2) * float64(phase.Delta) / float64(phase.SigmaInt))
	if got := s.Sites.EpsilonOneFewer; got < half || before.Sites.EpsilonOneFewer >= half {
		t.Errorf("with one of two shares ε is %v, and stated as %v", half, got)
	}
	folder := t.TempDir()
	book := save(t, folder, LedgerFile, ledger.Export(m.Events()), nil)
	for i, change := range []func(*Sites){
		func(*Sites) {},
		func(s *Sites) { s.LeftOut, s.Steps = nil, nil },
		func(s *Sites) { s.Steps[1].Sites = s.Names },
		func(s *Sites) { s.Steps[0].Last++ },
		func(s *Sites) { s.Steps[1].ShareSigmaGrid++ },
	} {
		claim, sites := *s, *s.Sites
		sites.Steps = slices.Clone(sites.Steps)
		claim.Sites = &sites
		change(&sites)
		content, err := claim.JSON()
		_, err = Verify(save(t, folder, "privacy.json", content, err), book)
		if i == 0 && err != nil || i > 0 && !errors.Is(err, ErrNotVerified) {
			t.Errorf("%+v: got %v", sites, err)
		}
	}
}

func TestVerifyHoldsWhatAStatementSaysOfSites(t *testing.T) {
	t.Parallel()
	m, s := jointLedger(t, 3, 1, 1)
	folder := t.TempDir()
	book := save(t, folder, LedgerFile, ledger.Export(m.Events()), nil)
	for i, change := range []func(*Sites) *Sites{
		func(s *Sites) *Sites { return s },
		func(*Sites) *Sites { return nil },
		func(s *Sites) *Sites { s.Trusted = 1; return s },
		func(s *Sites) *Sites { s.Names = s.Names[:4]; return s },
		func(s *Sites) *Sites { s.Self = "a"; return s },
		func(s *Sites) *Sites { s.Code = strings.ToLower(s.Code); return s },
		func(s *Sites) *Sites { s.EpsilonAtTwo *= 0.999; return s },
		func(s *Sites) *Sites { s.EpsilonOneFewer *= 0.999; return s },
		func(s *Sites) *Sites { s.EpsilonOwnShare *= 0.999; return s },
	} {
		claim, sites := *s, *s.Sites
		claim.Sites = change(&sites)
		content, err := claim.JSON()
		if _, err = Verify(save(t, folder, "privacy.json", content, err), book); i == 0 && err != nil || i > 0 && !errors.Is(err, ErrNotVerified) {
			t.Errorf("%+v: got %v", claim.Sites, err)
		}
	}
}
