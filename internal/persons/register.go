// Package persons says who pays for a run: which of a folder's units are persons whom earlier runs have read, which
// have withdrawn, and whether a run on them keeps every person within one budget.
//
// A Register is a ledger's history. Decide, Find and Withdraw are pure functions of it, and only Read touches a file.
// They keep this invariant, which docs/mechanism.md ("Who is who") needs for its proofs:
//
//	A person belongs to one cohort of one data domain, is at most one unit of each run, is marked as conflicting in
//	all sampled runs or in none, and is read by no step after withdrawing.
//
// A unit is the person whose images it has. Only a unit without a known image goes by its id. For example, after a run
// on "1:ab 2:cd" (the id 1 has the images a and b), the folder "1:cdx 2:y" has the second person under a new id, and a
// new person. The first person is missing, and could be the one with y only by having changed the id too.
package persons

import (
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
)

// Register is all that a ledger's state folder knows of persons. No function changes one.
type Register struct {
	Runs        []Run // in the order of their admission
	Withdrawals []tags.Withdrawal
	// Unadmitted are the data that a process attached to a domain before it ended. They have only a Domain and a Record.
	Unadmitted []Run
}

// Run is a run on private images, with the units of its folder.
type Run struct {
	ID      ledger.RunID
	Domain  string // without a cohort's number; "" for images that are declared public
	Cohort  int
	Grouped bool // a unit may have several images
	// Directed says that the run samples, under the add-remove adjacency. Only then does a unit that adds to the
	// training set cost otherwise than one that takes from it.
	Directed bool
	// Unmarked says that it is not known yet which units the run will leave out as conflicting copies.
	Unmarked bool
	Void     bool // it was closed before its first charge, and so has read nobody
	Record   tags.Record
}

// RunOf returns the Run that an entry admits, without its Record.
func RunOf(a ledger.Admit, adjacency ledger.Adjacency) Run {
	name, cohort := domain.SplitCohort(a.Domain)
	samples := slices.ContainsFunc(a.Phases, func(m plan.Mechanism) bool { return m.SampleRate() < 1 })
	return Run{ID: a.Run, Domain: name, Cohort: cohort, Grouped: a.Unit == ledger.UnitGroup, Directed: samples && adjacency == ledger.AddRemove}
}

// Empty reports whether the register knows nobody.
func (r Register) Empty() bool { return len(r.Runs)+len(r.Withdrawals)+len(r.Unadmitted) == 0 }

// Run returns the run with an id.
func (r Register) Run(id ledger.RunID) (Run, bool) {
	at := slices.IndexFunc(r.Runs, func(run Run) bool { return run.ID == id })
	if at < 0 {
		return Run{}, false
	}
	return r.Runs[at], true
}

// Read returns the register of a ledger, given a function that reads the record of a version of data.
func Read(view ledger.View, stateDir string, record func(version [16]byte) (tags.Record, error)) (Register, error) {
	withdrawals, err := tags.ReadWithdrawals(stateDir)
	if err != nil {
		return Register{}, err
	}
	records := map[ledger.VersionID]tags.Record{}
	for _, d := range view.Domains {
		for _, version := range d.Versions {
			records[version], err = record(version)
			if err != nil {
				return Register{}, err
			}
		}
	}
	r := Register{Withdrawals: withdrawals}
	admitted := map[ledger.VersionID]bool{}
	for _, entered := range view.Runs {
		kept, private := records[entered.Admit.Version]
		if !private {
			continue
		}
		d, _ := view.Domain(entered.Admit.Domain)
		run := RunOf(entered.Admit, d.Register.Adjacency)
		run.Void = entered.Closed && len(domain.Spent(entered)) == 0
		run.Record = kept
		r.Runs = append(r.Runs, run)
		admitted[entered.Admit.Version] = true
	}
	for _, d := range view.Domains {
		name, _ := domain.SplitCohort(d.Register.Domain)
		for _, version := range d.Versions {
			if !admitted[version] {
				r.Unadmitted = append(r.Unadmitted, Run{Domain: name, Void: true, Record: records[version]})
			}
		}
	}
	return r, nil
}
