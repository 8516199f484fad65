package privacy

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

// privateLedger has an admitted run on private images, whose one phase is the score.
func privateLedger(t *testing.T, n byte) (*ledger.Machine, ledger.RunID) {
	t.Helper()
	m, id, score := new(ledger.Machine), ledger.RunID{n}, domaintest.Mechanism(t)
	score.Phase = domain.PhaseScore
	budget := ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}
	must(t, domain.Try(m, domain.Register("people", budget, ledger.UnitImage, ledger.AddRemove)))
	must(t, domain.Try(m, ledger.Attach{Prev: m.Head(), Domain: "people", Version: ledger.VersionID{n}}))
	admit, err := domain.Fill(ledger.Admit{Run: id, Prev: m.Head(), Domain: "people", Version: ledger.VersionID{n}, Unit: ledger.UnitImage,
		Budget: budget, Phases: []plan.Mechanism{score}}, m.View())
	must(t, err)
	must(t, domain.Try(m, admit))
	return m, id
}

// Each sentence is in the statement where it is true, and absent where it would be false.
func TestTheStatementSaysOnlyWhatIsTrue(t *testing.T) {
	t.Parallel()
	m, id := privateLedger(t, 1)
	all := new(config.Data).EnforcedChecks()
	type facts struct {
		*Statement
		run        *ledger.RunView
		public     *bool
		unrecorded *[]string
	}
	for _, c := range []struct {
		change        func(f facts)
		before, after string
	}{
		{func(f facts) { f.run.Closed = true }, "the secret still exists", "destroyed at the end of the run"},
		{func(f facts) { f.run.Closed, f.run.Restores = true, []ledger.Restore{{}} }, "the secret still exists", "stays in the state folder that was lost"},
		{func(f facts) { f.run.Phases[0].Commits = 1 }, "No exact accuracy", "tested the run's models"},
		{func(f facts) { *f.public = true }, "dploda limits the total ε", "exact accuracies on the images"},
		{func(f facts) { *f.public = true }, "a run starts only if they do", "exact accuracies on the images"},
		{func(f facts) { f.UnitDeclared = "person" }, "has not declared", "each person is protected"},
		{func(f facts) { f.UnitDeclared = "image" }, "has not declared", "chose not to protect whole persons"},
		{func(f facts) { f.Checks.OwnersUnits() }, "found none of the patterns", "may have failed them: people"},
		{func(f facts) { f.Checks.TestImages = true }, "no separate test set", "and the owner's test set"},
		{func(f facts) { f.FileList.InLedger = false }, "The ledger also has the hash", "could not record"},
		{func(f facts) { f.EarlierAdapters = []string{"run 1"} }, "has not seen the private images. ", "except in the earlier runs"},
		{func(f facts) { *f.unrecorded = []string{"0a", "0b"} }, "only if they do.\n- It holds only", "as its other runs did: 0a, 0b"},
		{func(f facts) { f.Settings.Prompts = []string{"a scan of Mr X"} }, "\"a\"\n    colour", `prompts:    "a scan of Mr X"`},
	} {
		run, _ := m.Run(id)
		f := facts{testStatement(t), &run, new(bool), new([]string)}
		f.Checks, f.FileList, f.Settings = NewChecks(all), NewFileList(true), &Settings{ClassNames: []string{"a"}}
		says := func() (before, after bool) {
			f.OtherUses, f.ThreatModel = usesOf(run, *f.public), threatModel(*f.public, run)
			f.AssumeOfEarlier(*f.unrecorded)
			f.Describe("", BaseUnseen(f.EarlierAdapters))
			text, err := f.Markdown()
			must(t, err)
			return strings.Contains(string(text), c.before), strings.Contains(string(text), c.after)
		}
		if before, after := says(); !before || after {
			t.Errorf("at first it says %q: %t, and %q: %t", c.before, before, c.after, after)
		}
		c.change(f)
		if before, after := says(); before || !after {
			t.Errorf("then it says %q: %t, and %q: %t", c.before, before, c.after, after)
		}
	}
}

func TestANewCohortShowsTheRaisesThatItBeganWith(t *testing.T) {
	t.Parallel()
	m, _ := privateLedger(t, 1)
	raise := func(epsilon uint64, reason string) {
		d, _ := m.View().Domain("people")
		r := domain.Revise(d, ledger.Budget{EpsilonMicro: epsilon * 1e6, DeltaNumerator: 1, DeltaExponent: 5}, reason)
		r.Prev = m.Head()
		must(t, domain.Try(m, r))
	}
	raise(20, "the images were poor")
	cohort, _ := domain.OpenCohort(m.View(), "people@2")
	cohort.Prev = m.Head()
	must(t, domain.Try(m, cohort))
	raise(30, "for the first cohort alone")
	for cohort, raises := range []int{2, 1} {
		d, err := DescribeDomain(m.View(), m.View().Domains[cohort])
		must(t, err)
		if len(d.Revisions) != raises || d.Revisions[0].Reason != "the images were poor" {
			t.Errorf("%s shows %v", d.Domain, d.Revisions)
		}
		stored := new(Verification)
		if stored.passInherited(nil, d); len(stored.Later) != cohort || len(d.Revisions) != raises-cohort {
			t.Errorf("a stored statement of %s must show %v, and is told %q", d.Domain, d.Revisions, stored.Later)
		}
	}
}
