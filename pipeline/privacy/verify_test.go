package privacy

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

func save(t *testing.T, dir, name string, content []byte, err error) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err == nil {
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// statedLedger writes a statement and, in the folder beside its own, the ledger
// that it is made of.
func statedLedger(t *testing.T) (statement string, m *ledger.Machine, s *Statement) {
	t.Helper()
	m = domaintest.Ledger(t, ledger.Budget{EpsilonMicro: 2_500_000, DeltaNumerator: 1, DeltaExponent: 5})
	s, err := NewStatement(m.View(), domaintest.Run)
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	for _, name := range []string{"share", "private"} {
		if err := os.Mkdir(filepath.Join(folder, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	save(t, filepath.Join(folder, "private"), LedgerFile, ledger.Export(m.Events()), nil)
	content, err := s.JSON()
	return save(t, filepath.Join(folder, "share"), "privacy.json", content, err), m, s
}

func TestVerifyStatement(t *testing.T) {
	t.Parallel()
	path, m, s := statedLedger(t)
	v, err := Verify(path, "")
	if err != nil {
		t.Fatal(err)
	}
	if !v.Verified || v.LaterEntries != 0 || !strings.Contains(v.Text(), "verified: the statement says what the ledger says") {
		t.Errorf("got %+v", v)
	}
	if s.EpsilonSpent <= 0 || s.EpsilonSpent >= s.EpsilonGranted || s.LedgerEntries != len(m.Events()) {
		t.Errorf("the statement is of nothing: %+v", s)
	}
}

func TestVerifyAddsTheMembershipBoundsToAnEarlierStatement(t *testing.T) {
	t.Parallel()
	path, _, s := statedLedger(t)
	want := s.Membership.String() + " (not in the statement)"
	s.Membership = nil
	content, err := s.JSON()
	save(t, filepath.Dir(path), "privacy.json", content, err)
	v, err := Verify(path, "")
	if err != nil || !strings.Contains(v.Text(), want) || !strings.Contains(want, "detects it") {
		t.Errorf("%v, %+v", err, v)
	}
}

// A field that somebody can change without a word from Verify is named as unchecked.
func TestVerifyNamesWhatItCannotCheck(t *testing.T) {
	t.Parallel()
	path, _, s := statedLedger(t)
	s.Base.PublicData, s.EarlierAdapters, s.OtherUses, s.ThreatModel, s.Version = "x", []string{"x"}, []string{"x"}, []string{"x"}, "x"
	content, err := s.JSON()
	save(t, filepath.Dir(path), "privacy.json", content, err)
	v, err := Verify(path, "")
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"base", "earlier_private_adapters", "other_uses_of_the_private_images", "threat_model", "version"} {
		if !strings.Contains(string(content), `"`+field+`"`) || !strings.Contains(v.Text(), field) {
			t.Errorf("the verification does not say that it leaves %s out:\n%s", field, v.Text())
		}
	}
	if !strings.Contains(v.Text(), "not read: PRIVACY.md and report.html") {
		t.Errorf("the verification does not say what it does not read:\n%s", v.Text())
	}
}

// Whatever a statement claims more or less than its ledger has is found.
func TestVerifyFindsEveryFalseClaim(t *testing.T) {
	t.Parallel()
	path, m, s := statedLedger(t)
	for name, change := range map[string]func(s *Statement){
		"ε granted":              func(s *Statement) { s.EpsilonGranted *= 1 - 1e-6 },
		"ε spent":                func(s *Statement) { s.EpsilonSpent *= 1 - 1e-6 },
		"ε budget of the run":    func(s *Statement) { s.EpsilonBudget = 2 },
		"δ":                      func(s *Statement) { s.Delta /= 10 },
		"ε granted by Rényi DP":  func(s *Statement) { s.RDPEpsilonGranted /= 2 },
		"ε spent by Rényi DP":    func(s *Statement) { s.RDPEpsilonSpent = 0 },
		"accountant":             func(s *Statement) { s.Accountant += ", certified" },
		"adjacency":              func(s *Statement) { s.Adjacency = "replace one" },
		"images declared public": func(s *Statement) { s.DataPublic = !s.DataPublic },
		"unit":                   func(s *Statement) { s.Unit = "hospital" },
		"phases":                 func(s *Statement) { s.Mechanisms = append(s.Mechanisms, StatementPhase{Phase: "more"}) },
		domaintest.Phase:         func(s *Statement) { s.Mechanisms[0].StepsCharged-- },
		"data domain": func(s *Statement) {
			d := *s.Domain
			d.Runs = nil
			s.Domain = &d
		},
		"best membership test": func(s *Statement) {
			s.Membership = slices.Clone(s.Membership)
			s.Membership[1].TruePositiveRate *= 1 - 1e-6
		},
		"nominal number of units": func(s *Statement) { s.NominalSize++ },
		"ε declared in the domain": func(s *Statement) {
			d := *s.Domain
			d.EpsilonDeclared = finite(float64(*d.EpsilonDeclared) * (1 - 1e-6))
			s.Domain = &d
		},
		"ε spent in the domain": func(s *Statement) {
			d := *s.Domain
			d.EpsilonSpent = nil
			s.Domain = &d
		},
		"budget of the domain": func(s *Statement) {
			d := *s.Domain
			d.Epsilon = finite(1)
			s.Domain = &d
		},
		"filter of the domain": func(s *Statement) {
			d := *s.Domain
			d.Filter = &Filter{Left: 1}
			s.Domain = &d
		},
	} {
		c := *s
		c.Mechanisms = append([]StatementPhase(nil), s.Mechanisms...)
		change(&c)
		content, err := c.JSON()
		save(t, filepath.Dir(path), filepath.Base(path), content, err)
		v, err := Verify(path, "")
		if !errors.Is(err, ErrNotVerified) || v == nil || v.Verified {
			t.Errorf("%s: error %v", name, err)
			continue
		}
		for _, check := range v.Checks {
			if check.Holds == (check.What == name) {
				t.Errorf("%s: check %+v", name, check)
			}
		}
		if !strings.Contains(v.Text(), "NOT SO  "+name) {
			t.Errorf("%s: not said in\n%s", name, v.Text())
		}
	}
	for name, change := range map[string]func(s *Statement){
		"not the ledger of":  func(s *Statement) { s.LedgerEntries-- },
		"or was cut off":     func(s *Statement) { s.LedgerEntries = len(m.Events()) + 1 },
		"or edited: it has ": func(s *Statement) { s.LedgerHead = strings.Repeat("0", 64) },
		"does not know run":  func(s *Statement) { s.RunID = strings.Repeat("ab", 16) },
		"hexadecimal":        func(s *Statement) { s.RunID = "x" },
		"has format":         func(s *Statement) { s.Format++ },
	} {
		c := *s
		change(&c)
		content, err := c.JSON()
		save(t, filepath.Dir(path), filepath.Base(path), content, err)
		if v, err := Verify(path, ""); v != nil || err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

// No field of a phase can be changed, nor one added that the phase does not have.
func TestVerifyHoldsEveryFieldOfAPhase(t *testing.T) {
	t.Parallel()
	path, _, s := statedLedger(t)
	for i := range reflect.TypeFor[StatementPhase]().NumField() {
		c := *s
		c.Mechanisms = slices.Clone(s.Mechanisms)
		field := reflect.ValueOf(&c.Mechanisms[0]).Elem().Field(i)
		switch field.Kind() {
		case reflect.Bool:
			field.SetBool(!field.Bool())
		case reflect.String:
			field.SetString("x")
		case reflect.Float64:
			field.SetFloat(0.75)
		case reflect.Pointer:
			field.Set(reflect.ValueOf(new(int)))
		default:
			field.SetInt(field.Int() + 1)
		}
		content, err := c.JSON()
		save(t, filepath.Dir(path), filepath.Base(path), content, err)
		if _, err := Verify(path, ""); !errors.Is(err, ErrNotVerified) {
			t.Errorf("with another %s: error %v", reflect.TypeFor[StatementPhase]().Field(i).Name, err)
		}
	}
}

// Go reads keys whatever their case, and the last of equal ones; others do not. What a
// statement says must not depend on who reads it.
func TestVerifyRefusesAmbiguousStatements(t *testing.T) {
	path, _, _ := statedLedger(t)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string][2]string{
		"the key of another case": {`  "epsilon_granted": `, `  "epsilon_granted": 0.1,` + "\n" + `  "Epsilon_Granted": `},
		"the key twice":           {`  "epsilon_granted": `, `  "epsilon_granted": 0.1,` + "\n" + `  "epsilon_granted": `},
		"deeper":                  {`      "sigma_grid": `, `      "sigma_grid": 1000000,` + "\n" + `      "ſigma_grid": `},
		"a key of no statement":   {`  "epsilon_granted": `, `  "epsilon_granted ": 0.1,` + "\n" + `  "EPSILON_GRANTED": `},
	} {
		edited := strings.Replace(string(whole), change[0], change[1], 1)
		if edited == string(whole) {
			t.Fatalf("%s: nothing was edited", name)
		}
		save(t, filepath.Dir(path), filepath.Base(path), []byte(edited), nil)
		if v, err := Verify(path, ""); err == nil {
			t.Errorf("%s: verified: %v", name, v.Verified)
		}
	}
}

// No statement is made of a run whose noise can be predicted, and one that somebody
// wrote by hand does not hold, whatever it claims.
func TestVerifyRefusesTestMode(t *testing.T) {
	path, _, s := statedLedger(t)
	m := domaintest.Ledger(t, ledger.Budget{EpsilonMicro: ledger.Unlimited, DeltaNumerator: 1, DeltaExponent: 5})
	const refusal = "was made in test mode"
	if _, err := NewStatement(m.View(), domaintest.Run); err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("a statement of it: %v", err)
	}
	s.LedgerHead, s.LedgerEntries = m.Head().String(), len(m.Events())
	content, err := s.JSON()
	save(t, filepath.Dir(path), filepath.Base(path), content, err)
	if v, err := Verify(path, save(t, t.TempDir(), LedgerFile, ledger.Export(m.Events()), nil)); v != nil || err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("a forged statement of it: %v", err)
	}
}

// A ledger may grow after a statement, by anything but charges of its run.
func TestVerifyWithALaterLedger(t *testing.T) {
	t.Parallel()
	path, m, s := statedLedger(t)
	open, _ := m.Run(domaintest.Run)
	entry := func(e ledger.Entry) {
		t.Helper()
		raw, err := ledger.Encode(e)
		if err != nil {
			t.Fatal(err)
		}
		if a := m.Apply(raw); a.Err != nil {
			t.Fatal(a.Err)
		}
		save(t, filepath.Join(filepath.Dir(path), "..", "private"), LedgerFile, ledger.Export(m.Events()), nil)
	}
	entry(ledger.Commit{Run: open.Admit.Run, Prev: m.Head(), Plan: open.Open.ID, Charge: open.Open.Charge, PrevState: open.Open.Plan.State, NewState: ledger.Hash{2}})
	if v, err := Verify(path, ""); err != nil || v.LaterEntries != 1 {
		t.Errorf("a commit later: %+v, %v", v, err)
	}
	entry(ledger.Plan{Run: open.Admit.Run, Prev: m.Head(), Phase: domaintest.Phase, Step: 2, Nonce: ledger.Nonce{9}, Arithmetic: "cpu-f32", State: ledger.Hash{2}})
	open, _ = m.Run(open.Admit.Run)
	entry(ledger.Charge{Run: open.Admit.Run, Prev: m.Head(), Plan: open.Open.ID, Charge: ledger.ChargeID{9}})
	if _, err := Verify(path, ""); !errors.Is(err, ErrNotVerified) {
		t.Errorf("a charge after the statement: %v", err)
	}
	// A ledger without the statement's last entries was cut off.
	short := save(t, t.TempDir(), "short.export", ledger.Export(m.Events()[:s.LedgerEntries-1]), nil)
	if _, err := Verify(path, short); err == nil || !strings.Contains(err.Error(), "was cut off") {
		t.Errorf("a ledger cut off: %v", err)
	}
}

// The statement says how much all runs on the images may spend together. Who holds it
// against a newer ledger is told that the budget was raised.
func TestVerifyTellsOfABudgetRaisedSince(t *testing.T) {
	t.Parallel()
	_, m, _ := statedLedger(t)
	then, now := m.View(), m.View()
	now.Domains = slices.Clone(now.Domains)
	raised := ledger.Revise{Budget: ledger.Budget{EpsilonMicro: 9_000_000, DeltaNumerator: 1, DeltaExponent: 5}, Reason: "approved"}
	now.Domains[0].Revisions = append(now.Domains[0].Revisions, raised)
	var v Verification
	if err := v.compareLater(then, now, domaintest.Run); err != nil {
		t.Fatal(err)
	}
	if text := v.Text(); !strings.Contains(text, "was raised to ε 9 (approved)") {
		t.Errorf("a raised budget is not told: %s", text)
	}
	if v = (Verification{}); v.compareLater(now, now, domaintest.Run) != nil || len(v.Later) != 0 {
		t.Errorf("what the statement says itself is told as later: %q", v.Later)
	}
}

func TestVerifyNeedsALedger(t *testing.T) {
	t.Parallel()
	path, m, _ := statedLedger(t)
	alone := t.TempDir()
	content, err := os.ReadFile(path)
	path = save(t, alone, "privacy.json", content, err)
	if _, err := Verify(path, ""); err == nil || !strings.Contains(err.Error(), "give the exported ledger with --ledger") {
		t.Errorf("without a ledger: %v", err)
	}
	save(t, alone, LedgerFile, ledger.Export(m.Events()), nil)
	if _, err := Verify(path, ""); err != nil {
		t.Errorf("beside its ledger: %v", err)
	}
	edited := ledger.Export(m.Events())
	edited[len(edited)/2] ^= 1
	save(t, alone, LedgerFile, edited, nil)
	if _, err := Verify(path, ""); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("with an edited ledger: %v", err)
	}
}

// A statement must name all kinds of device that the ledger's Plans do. It may name others, on
// which a step was taken up again, and the verification says that no ledger tells of these.
func TestVerifyHoldsTheKindsOfDevice(t *testing.T) {
	t.Parallel()
	path, m, _ := statedLedger(t)
	run, _ := m.Run(domaintest.Run)
	for _, e := range []ledger.Entry{
		ledger.Commit{Run: run.Admit.Run, Prev: m.Head(), Plan: run.Open.ID, Charge: run.Open.Charge, PrevState: run.Open.Plan.State, NewState: ledger.Hash{2}},
		ledger.Plan{Run: run.Admit.Run, Phase: domaintest.Phase, Step: 2, Nonce: ledger.Nonce{9}, Arithmetic: ledger.Arithmetic([]string{"cpu-f32", "gpu"}), State: ledger.Hash{2}},
	} {
		if p, ok := e.(ledger.Plan); ok {
			p.Prev = m.Head()
			e = p
		}
		if err := domain.Try(m, e); err != nil {
			t.Fatal(err)
		}
	}
	save(t, filepath.Join(filepath.Dir(path), "..", "private"), LedgerFile, ledger.Export(m.Events()), nil)
	s, err := NewStatement(m.View(), domaintest.Run)
	if err != nil || !slices.Equal(s.Kinds, []string{"cpu-f32", "gpu"}) {
		t.Fatalf("%v, %v", s.Kinds, err)
	}
	for _, c := range []struct {
		stated []string
		holds  bool
		told   string
	}{
		{s.Kinds, true, "cpu-f32, gpu\n"},
		{[]string{"gpu", "cpu-f32", "tpu"}, true, "cpu-f32, gpu; not in a ledger: tpu\n"},
		{[]string{"gpu", "tpu"}, false, "but stated"},
		{nil, false, "but stated"},
	} {
		s.Kinds = c.stated
		content, err := s.JSON()
		save(t, filepath.Dir(path), filepath.Base(path), content, err)
		v, err := Verify(path, "")
		if errors.Is(err, ErrNotVerified) == c.holds || v == nil || !strings.Contains(v.Text(), c.told) {
			t.Errorf("%v: %v\n%v", c.stated, err, v)
		}
	}
}
