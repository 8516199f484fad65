package privacy

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Ledger is what a whole ledger holds.
type Ledger struct {
	Entries int              `json:"entries"`
	Head    string           `json:"head"`
	Domains []*Domain        `json:"domains"`
	Runs    []ledgerRunFacts `json:"runs"`
}

type ledgerRunFacts struct {
	Run      string `json:"run"`
	Domain   string `json:"domain"`
	Spec     string `json:"spec_sha256"`
	Status   string `json:"status"` // open, complete or closed
	TestMode bool   `json:"test_mode"`
	// EpsilonBudget and EpsilonSpent are null where ε is infinite: in test mode,
	// and where no bound is known.
	EpsilonBudget *float64           `json:"epsilon_budget"`
	EpsilonSpent  *float64           `json:"epsilon_spent"`
	Delta         float64            `json:"delta"`
	Phases        []ledgerPhaseFacts `json:"phases"`
	// Sites describes the sites of a joint run.
	Sites *Sites `json:"sites,omitempty"`
	// Restores are the restorations from a checkpoint whose later ledger was lost.
	Restores []restoreFacts `json:"restores,omitempty"`
	// Open is the step that is planned and not committed.
	Open *openFacts `json:"open,omitempty"`
}

type ledgerPhaseFacts struct {
	StatementPhase
	Commits  int  `json:"steps_committed"`
	Complete bool `json:"complete"`
}

type restoreFacts struct {
	Phase       string `json:"phase"`
	Charges     uint64 `json:"lost_charges_counted"`
	Incarnation string `json:"incarnation"`
	Reason      string `json:"reason"`
}

type openFacts struct {
	Phase   string `json:"phase"`
	Step    uint64 `json:"step"`
	Charged bool   `json:"charged"`
}

// DescribeLedger describes all domains and runs of a ledger's view.
func DescribeLedger(view ledger.View) (*Ledger, error) {
	f := &Ledger{Entries: view.Entries, Head: view.Head.String(), Domains: []*Domain{}, Runs: []ledgerRunFacts{}}
	for _, d := range view.Domains {
		facts, err := ShowDomain(view, d)
		if err != nil {
			return nil, err
		}
		f.Domains = append(f.Domains, facts)
	}
	for _, run := range view.Runs {
		r, err := describeRun(view, run)
		if err != nil {
			return nil, fmt.Errorf("what run %s spent cannot be computed: %w", run.Admit.Run, err)
		}
		f.Runs = append(f.Runs, r)
	}
	return f, nil
}

func describeRun(view ledger.View, run ledger.RunView) (ledgerRunFacts, error) {
	a := run.Admit
	r := ledgerRunFacts{
		Run: a.Run.String(), Domain: a.Domain, Spec: a.Spec.String(), Status: runStatus(run), TestMode: a.TestMode, Delta: a.Budget.Delta(),
	}
	for _, p := range run.Phases {
		r.Phases = append(r.Phases, ledgerPhaseFacts{describeSpending(p), p.Commits, p.Complete})
	}
	for _, x := range run.Restores {
		r.Restores = append(r.Restores, restoreFacts{x.Phase, x.Charges, x.Incarnation.String(), x.Reason})
	}
	if run.Open != nil {
		r.Open = &openFacts{run.Open.Plan.Phase, run.Open.Plan.Step, run.Open.Charged}
	}
	if a.TestMode {
		return r, nil
	}
	var err error
	if r.Sites, err = sitesOf(run); err != nil {
		return r, err
	}
	budget := a.Budget.Epsilon()
	r.EpsilonBudget = &budget
	epsilon, err := Spent(view, run)
	if err == nil && !math.IsInf(epsilon, 1) {
		r.EpsilonSpent = &epsilon
	}
	return r, err
}

// Spent is the ε of a run's charges, at the δ of its budget.
func Spent(view ledger.View, run ledger.RunView) (float64, error) {
	d, _ := view.Domain(run.Admit.Domain)
	epsilon, _, err := epsilons(domain.SpentCases(run), run.Admit.Budget.Delta(), d.Register.Adjacency)
	return epsilon, err
}

// Rows adds the ledger's rows to a table for people.
func (f *Ledger) Rows(t *terminal.Table) {
	t.Row("head", "%s", f.Head)
	for _, d := range f.Domains {
		d.Rows(t)
	}
	for _, r := range f.Runs {
		r.rows(t)
	}
}

func (r ledgerRunFacts) rows(t *terminal.Table) {
	t.Row("run", "%s of domain %s, %s", r.Run, r.Domain, r.Status)
	t.Row("  spec", "sha256 %s", r.Spec)
	switch {
	case r.TestMode:
		t.Row("  privacy", "test mode: nothing here is private (ε = ∞)")
	case r.EpsilonSpent == nil:
		t.Row("  privacy spent", "ε ∞ of %g at δ %g", *r.EpsilonBudget, r.Delta)
	default:
		t.Row("  privacy spent", "ε %s of %g at δ %g", UpTo(6, *r.EpsilonSpent), *r.EpsilonBudget, r.Delta)
	}
	if r.Sites != nil {
		t.Row("  sites", "%s", r.Sites.Summary())
	}
	for _, p := range r.Phases {
		state := "open"
		if p.Complete {
			state = "complete"
		}
		t.Row("  "+p.Phase, "%s: %d steps planned + %d reserved, %d charged, %d committed", state, p.StepsPlanned, p.StepsReserved, p.StepsCharged, p.Commits)
		t.Row("", "q %.6g, noise multiplier %.6g (σ %d, Δ %d grid units), clip norm %g, %d coordinates",
			p.SampleRate, p.NoiseMultiplier, p.SigmaGrid, p.DeltaGrid, p.ClipNorm, p.Coordinates)
		if restored := p.Restoration(); restored != "" {
			t.Row("", "%s", restored)
		}
		if side := p.SideCoordinates(); side != "" {
			t.Row("", "%s", side)
		}
	}
	for _, x := range r.Restores {
		t.Row("  restored", "in %s, counting %d lost charges: %s", x.Phase, x.Charges, x.Reason)
	}
	if r.Open != nil {
		charged := "not charged yet"
		if r.Open.Charged {
			charged = "charged"
		}
		t.Row("  under way", "step %d of %s, %s", r.Open.Step, r.Open.Phase, charged)
	}
}
