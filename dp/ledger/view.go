package ledger

import (
	"slices"

	"github.com/dploda/dploda/dp/plan"
)

// View is a copy of the machine's state, for code that proposes entries or computes ε.
type View struct {
	Head    Hash
	Entries int
	Domains []DomainView // in the order of their registration
	Runs    []RunView    // in the order of their admission
}

// DomainView is one data domain's part of a View.
type DomainView struct {
	Register  Register
	Budget    Budget // after the revisions
	Revisions []Revise
	Versions  []VersionID
	Charged   bool // some run was charged
	// Exchange is the last one, ExchangeBudget the budget at its time, and Slack that of all
	// exchanges. They are zero before the first.
	Exchange       Exchange
	ExchangeBudget Budget
	Slack          uint64

	// Filtered: later runs pass a Rényi filter, and make no exchange. The amounts below are that
	// filter's, in units of CostUnit; MaxUint64 stands for more than that.
	Filtered bool
	Limit    uint64 // after the revisions
	Declared uint64 // what the runs admitted before the first charge could cost
	Used     uint64 // spent, or reserved by runs that are not at their end
	Spent    uint64 // by the charges in the ledger
}

// RunView is one run's part of a View.
type RunView struct {
	Admit  Admit
	Phases []PhaseView // as admitted
	Open   *OpenPlan   // nil between a Commit and the next Plan
	Closed bool        // for ever, before it was complete
	// Declared: it was admitted before its domain's first charge, and not closed before that.
	Declared bool
	// Arithmetic is the one that the newest Plan names, "" before the first.
	Arithmetic string
	// Kinds lists the device types that the run's Plans name, in the order of their first use.
	Kinds []string
	// Restores are the restorations from a checkpoint after which entries were lost.
	Restores []Restore
	// Without are the sites that a joint run has left out, and Stretches say who took part in its committed steps.
	Without   SiteSet
	Stretches []Stretch
	Used      uint64 // as in DomainView
	Published []Hash // the List of each Publish
}

// BeyondSteps returns how many charges crashes have wasted: those that led to no Commit. It counts neither the open
// Plan's charge, whose Commit may still come, nor the charges that a Restore added.
func (r RunView) BeyondSteps() (charges int) {
	for _, p := range r.Phases {
		charges += p.Charges - p.Lost - p.Commits
	}
	if r.Open != nil && r.Open.Charged {
		charges--
	}
	return charges
}

// PhaseView counts what was spent and released in one phase.
type PhaseView struct {
	Mechanism        plan.Mechanism
	Charges, Commits int
	Lost             int // of Charges: counted by a Restore, whether they were made or not
	// Held is the number of charges for which the domain's budget is set aside: all that may be
	// made, until the run has ended and an Exchange has taken the rest.
	Held     int
	Restored bool // by a Restore
	Complete bool
	Closed   bool // the run is, so no step will follow
	Started  bool // State is known
	State    Hash // of the learner, after the last Commit or at the first Plan
}

// Short reports that the phase will never have the steps that it lacks: it has no charge left,
// or its run is closed. A joint one may also have been completed so because of another site.
func (p PhaseView) Short() bool {
	return p.Commits < p.Mechanism.Steps && (p.Charges >= p.Mechanism.Charges() || p.Complete || p.Closed)
}

// OpenPlan is a Plan without its Commit.
type OpenPlan struct {
	ID      PlanID
	Plan    Plan
	Charged bool
	Charge  ChargeID // if Charged
	Sent    bool     // it has its Send
	Attempt Hash     // of its Bind; zero before
	Without SiteSet  // the sites that were left out when it was charged
	Stale   bool     // more sites have been left out since: see Exclude
}

// View returns a copy of the machine's state.
func (m *Machine) View() View {
	v := View{Head: m.Head(), Entries: len(m.events)}
	for _, name := range m.names {
		v.Domains = append(v.Domains, m.domains[name].view())
	}
	for _, id := range m.order {
		v.Runs = append(v.Runs, m.runs[id].view())
	}
	return v
}

// Run returns the view of one run, false if the ledger does not know it.
func (m *Machine) Run(id RunID) (RunView, bool) {
	r := m.runs[id]
	if r == nil {
		return RunView{}, false
	}
	return r.view(), true
}

func (d *domain) view() DomainView {
	return DomainView{Register: d.register, Budget: d.budget, Limit: d.limit, Revisions: slices.Clone(d.revisions),
		Versions: slices.Clone(d.versions), Charged: d.charged, Declared: d.declared, Used: d.used(), Spent: d.spent(),
		Filtered: d.filtered(), Exchange: d.exchange, ExchangeBudget: d.exchangeBudget, Slack: d.slack}
}

func (r *run) view() RunView {
	v := RunView{Admit: r.admit, Closed: r.closed, Arithmetic: r.plans, Kinds: slices.Clone(r.kinds), Used: r.used(), Restores: slices.Clone(r.restores)}
	v.Without = r.without
	v.Stretches = slices.Clone(r.stretches)
	v.Declared = r.declared
	v.Published = slices.Clone(r.published)
	for i, p := range r.phases {
		v.Phases = append(v.Phases, PhaseView{Mechanism: r.admit.Phases[i], Charges: p.charges, Held: p.held,
			Commits: p.commits, Lost: p.lost, Restored: p.restored, Complete: p.done, Closed: r.closed, Started: p.started, State: p.state})
	}
	if r.open != nil {
		v.Open = &OpenPlan{ID: r.open.id, Plan: r.open.plan, Charged: r.open.charged, Charge: r.open.charge, Sent: r.open.sent,
			Attempt: r.open.attempt, Without: r.open.without, Stale: r.stale()}
	}
	return v
}

// Domain returns the view of one data domain, false if it is not registered.
func (v View) Domain(name string) (DomainView, bool) {
	for _, d := range v.Domains {
		if d.Register.Domain == name {
			return d, true
		}
	}
	return DomainView{}, false
}

// Run returns the view of one run, false if the ledger does not know it.
func (v View) Run(id RunID) (RunView, bool) {
	for _, r := range v.Runs {
		if r.Admit.Run == id {
			return r, true
		}
	}
	return RunView{}, false
}

// Current returns the index of the open phase, -1 if the run is complete.
func (v RunView) Current() int {
	for i, p := range v.Phases {
		if !p.Complete {
			return i
		}
	}
	return -1
}

// Complete reports whether every phase is complete.
func (v RunView) Complete() bool { return v.Current() < 0 }

// Ended reports whether the run can be charged no more.
func (v RunView) Ended() bool { return v.Closed || v.Complete() }
