package privacy

import (
	"encoding/json"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Domain describes a data domain as the ledger records it.
type Domain struct {
	Domain    string   `json:"domain"`
	Public    bool     `json:"public"`  // made for one run on images declared public
	Epsilon   *bounded `json:"epsilon"` // the budget; null in test mode
	Delta     float64  `json:"delta"`
	Unit      string   `json:"unit"`
	Adjacency string   `json:"adjacency"`
	Versions  int      `json:"versions"` // one for each run, whether or not the images changed: that is private
	// EpsilonDeclared is the ε of all charges that the declared runs (those admitted before the domain's first
	// charge) may make. EpsilonSpent is the ε of the charges that were made. Both are null once a later run is
	// admitted, since only the budget is promised then. ShowDomain fills in EpsilonSpent in that case too.
	EpsilonDeclared *bounded `json:"epsilon_declared"`
	EpsilonSpent    *bounded `json:"epsilon_spent"`
	// Left is what a further run may take. Only ShowDomain sets it.
	Left *Left `json:"left,omitempty"`
	// Filter is set for a stored domain whose later runs must pass a Rényi filter.
	Filter *Filter `json:"filter,omitempty"`
	// Overdrawn: charges counted after a restore exceed the budget.
	Overdrawn bool            `json:"overdrawn,omitempty"`
	Runs      []DomainRun     `json:"runs"`
	Revisions []DomainRevised `json:"revisions"`
	// OtherCohorts are the ids of the runs on the domain's other cohorts, which have no unit in common with this
	// one.
	OtherCohorts []string `json:"runs_of_other_cohorts,omitempty"`

	filter    Filter // set even if the domain has no filter, since stored statements have it
	inherited int    // how many of the Revisions are the first cohort's
}

// bounded is a float64 that is null in JSON where it is not finite.
type bounded float64

// MarshalJSON writes a number or null.
func (b bounded) MarshalJSON() ([]byte, error) {
	if f := float64(b); !math.IsInf(f, 0) && !math.IsNaN(f) {
		return json.Marshal(f)
	}
	return []byte("null"), nil
}

func finite(x float64) *bounded {
	if math.IsInf(x, 0) || math.IsNaN(x) {
		return nil
	}
	b := bounded(x)
	return &b
}

// Left bounds the runs that a domain still admits.
type Left struct {
	Epsilon  float64 `json:"epsilon"`           // at the domain's δ
	Fraction float64 `json:"fraction"`          // of the budget's μ², from 0 to 1
	Fits     float64 `json:"epsilon_that_fits"` // about what a new run can take: see domain.Balance
}

// Filter describes a domain's Rényi filter. Its amounts are fractions of the filter's limit.
type Filter struct {
	Order string   `json:"order"`
	InUse bool     `json:"in_use"` // the domain was charged: further runs pass the filter
	Full  bool     `json:"full"`   // what was declared first leaves no room in the filter
	Used  *bounded `json:"used"`   // spent or reserved; null: more than all
	Spent *bounded `json:"spent"`
	Left  float64  `json:"left"`
}

// DomainRun is one run of a domain.
type DomainRun struct {
	Run      string `json:"run"`
	Status   string `json:"status"` // open, complete or closed
	Charges  int    `json:"charges"`
	Declared bool   `json:"declared"` // before the domain's first charge
}

// DomainRevised is one raise of a domain's budget.
type DomainRevised struct {
	Epsilon float64 `json:"epsilon"`
	Reason  string  `json:"reason"`
}

// DescribeDomain describes the domain d of a ledger's view.
func DescribeDomain(view ledger.View, d ledger.DomainView) (*Domain, error) {
	spending, err := domain.Spend(view, d)
	if err != nil {
		return nil, fmt.Errorf("what data domain %s spent cannot be computed: %w", d.Register.Domain, err)
	}
	f := &Domain{
		Domain: d.Register.Domain, Public: d.Register.Public, Epsilon: finite(d.Budget.Epsilon()), Delta: d.Budget.Delta(),
		Unit: d.Register.Unit.String(), Adjacency: d.Register.Adjacency.String(), Versions: len(d.Versions),
		EpsilonDeclared: finite(spending.Granted), EpsilonSpent: finite(spending.Spent),
		filter: Filter{
			Order: d.Register.Order.String(), InUse: d.Charged, Full: d.Charged && !d.Filtered,
			Used: finite(spending.UsedShare), Spent: finite(spending.SpentShare),
		},
		Overdrawn: spending.Overdrawn, Runs: []DomainRun{}, Revisions: []DomainRevised{},
	}
	if !f.filter.Full {
		f.filter.Left = math.Max(0, 1-spending.UsedShare)
	}
	if d.Filtered {
		f.Filter = &f.filter
	}
	own, _ := domain.SplitCohort(f.Domain)
	for _, r := range view.Runs {
		if r.Admit.Domain == f.Domain {
			f.Runs = append(f.Runs, DomainRun{r.Admit.Run.String(), runStatus(r), charges(r), r.Admit.Declared != 0})
		} else if first, _ := domain.SplitCohort(r.Admit.Domain); first == own {
			f.OtherCohorts = append(f.OtherCohorts, r.Admit.Run.String())
		}
	}
	inherited := domain.Inherited(view, d)
	f.inherited = len(inherited)
	for _, r := range append(inherited, d.Revisions...) {
		f.Revisions = append(f.Revisions, DomainRevised{r.Budget.Epsilon(), r.Reason})
	}
	return f, nil
}

// Limit is the budget's ε; +Inf in test mode.
func (f *Domain) Limit() float64 {
	if f.Epsilon == nil {
		return math.Inf(1)
	}
	return float64(*f.Epsilon)
}

// Summary is the domain in one line.
func (f *Domain) Summary() string {
	if f.Public {
		return fmt.Sprintf("%s, made for this run on images declared public", f.Domain)
	}
	s := fmt.Sprintf("%s: ε %g at δ %g for one %s, %s, %s in this ledger", f.Domain, f.Limit(), f.Delta, f.Unit, f.Adjacency, terminal.Count(len(f.Runs), "run"))
	switch {
	case f.EpsilonDeclared != nil:
		s += fmt.Sprintf(", which may reach ε %s together", Up(float64(*f.EpsilonDeclared)))
	case f.Filter != nil:
		s += fmt.Sprintf(", held by a Rényi filter of order %s", f.Filter.Order)
	}
	if f.Overdrawn {
		s += ", OVERDRAWN by charges counted after a restore"
	}
	return s
}

func runStatus(r ledger.RunView) string {
	switch {
	case r.Closed:
		return "closed"
	case r.Complete():
		return "complete"
	}
	return "open"
}

// Rows adds the domain's rows to a table for people.
func (f *Domain) Rows(t *terminal.Table) {
	if f.Epsilon == nil {
		t.Row("domain", "%s, of one run in test mode", f.Domain)
		return
	}
	t.Row("domain", "%s: ε %g at δ %g, protecting each %s, with %s adjacency", f.Domain, *f.Epsilon, f.Delta, f.Unit, f.Adjacency)
	for _, r := range f.Revisions {
		t.Row("  revised", "to ε %g: %s", r.Epsilon, r.Reason)
	}
	if len(f.Runs) > 0 && f.EpsilonDeclared != nil && f.EpsilonSpent != nil {
		t.Row("  declared", "ε %s, of which ε %s is spent", UpTo(6, float64(*f.EpsilonDeclared)), UpTo(6, float64(*f.EpsilonSpent)))
	}
	if f.EpsilonDeclared == nil && f.EpsilonSpent != nil {
		t.Row("  spent", "ε %s by all runs together, as the budget counts them; 'dploda ledger show' has each run's own", UpTo(6, float64(*f.EpsilonSpent)))
	}
	switch {
	case f.Overdrawn:
		t.Row("  budget left", "nothing: charges counted after a restore exceed the budget, which does not hold any more")
	case f.Filter != nil:
		t.Row("  budget left", "%.1f %% (runs chosen after the first charge add up at Rényi order %s)", math.Floor(1000*f.Filter.Left)/10, f.Filter.Order)
	case f.Left != nil:
		t.Row("  budget left", "%s", f.Left)
	}
	switch {
	case f.Public:
	case f.Versions > 1:
		t.Row("  data", "recorded with each run; whether the images changed between them is private, and not in the ledger")
	case f.Versions == 0:
		t.Row("  data", "the first run will record which images this budget covers")
	default:
		t.Row("  data", "%s of the images recorded", terminal.Count(f.Versions, "version"))
	}
	for _, r := range f.Runs {
		t.Row("  run", "%s, %s, %s", r.Run, r.Status, terminal.Count(r.Charges, "charge"))
	}
}

// Text is the domain for people.
func (f *Domain) Text() string {
	var t terminal.Table
	f.Rows(&t)
	return terminal.Harmless(t.String())
}
