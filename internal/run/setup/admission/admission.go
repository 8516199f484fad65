// Package admission predicts whether a ledger would admit a run, before any private image is read.
package admission

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Preview says, before anything private is read, whether a run would be
// admitted to its data domain.
type Preview struct {
	Name     string          `json:"domain"`
	Admitted bool            `json:"admitted"` // if the domain may have the images
	Verdict  string          `json:"verdict"`
	Facts    *privacy.Domain `json:"now,omitempty"` // nil unless the domain is registered
	Repeats  bool            `json:"-"`             // the ledger has a run of the same config
}

// OnSite asks a copy of the site's ledger.
func OnSite(r *runplan.Plan, state string) (*Preview, error) {
	name := r.Spec.Privacy.Domain
	if r.Spec.Data.Public {
		return nil, nil
	}
	if dir, err := statedir.Dir(state); err == nil {
		state = dir
	}
	events, err := statedir.ReadLedger(state)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // in use or damaged: a run would say the same
		return &Preview{Name: name, Verdict: err.Error()}, nil
	}
	m, err := ledger.Replay(events)
	if err != nil {
		return nil, err
	}
	p, err := tryRun(m, r, trialRun)
	if err == nil && p.Facts == nil {
		p.Verdict = fmt.Sprintf("not registered yet; register it with '%s --state %s'", r.LedgerUnit().Registration(name), terminal.Quote(state))
	}
	return p, err
}

// trialRun is an id that no ledger has: theirs are random.
var trialRun = ledger.RunID{1}

// tryRun admits a run to a copy of a ledger. There is no verdict if its domain is not registered.
func tryRun(trial *ledger.Machine, r *runplan.Plan, id ledger.RunID) (p *Preview, err error) {
	p = &Preview{Name: r.Spec.Privacy.Domain}
	if cohort, ok := domain.OpenCohort(trial.View(), p.Name); ok {
		cohort.Prev = trial.Head()
		if err := domain.Try(trial, cohort); err != nil {
			return nil, err
		}
	}
	d, known := trial.View().Domain(p.Name)
	if !known {
		return p, nil
	}
	if p.Facts, err = privacy.ShowDomain(trial.View(), d); err != nil {
		return nil, err
	}
	hash := r.Spec.Hash()
	p.Repeats = slices.ContainsFunc(trial.View().Runs, func(earlier ledger.RunView) bool {
		return earlier.Admit.Domain == p.Name && fmt.Sprintf("%x", earlier.Admit.Spec[:]) == hash
	})
	if err := domain.SuitsUnits(d, r.LedgerAdjacency(), int64(r.Spec.Data.NominalSize)); err != nil {
		p.Verdict = "this run would be refused: " + err.Error()
		return p, nil
	}
	b, err := privacy.Budget(r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, false)
	if err != nil {
		return nil, err
	}
	head := trial.Head() // no version is named like it
	a := ledger.Admit{Run: id, Domain: p.Name, Version: ledger.VersionID(head[:len(ledger.VersionID{})]), Unit: r.LedgerUnit(), Budget: b, Phases: r.Mechanisms}
	if a.Roster, err = r.Roster(runplan.BaseDigest(r.Base)); err != nil {
		return nil, err
	}
	if err := domain.Try(trial, ledger.Attach{Prev: head, Domain: p.Name, Version: a.Version}); err != nil {
		return nil, err
	}
	before := trial.View()
	if _, err := domain.TryAdmit(trial, a); err != nil {
		p.Verdict = "this run would be refused: " + WithEarlierRuns(err, before, r).Error()
		return p, nil
	}
	p.Admitted, p.Verdict = true, "this run would be admitted"
	return p, nil
}

// ClusterLedger is a cluster's ledger as a new job will find it.
type ClusterLedger struct {
	Events [][]byte
	Closed []ledger.RunID // runs that are closed before the new job begins
	Ahead  []JobAhead     // in the order in which they run
	Err    error          // why the cluster could not be asked
}

// JobAhead is a job that runs or is queued.
type JobAhead struct {
	Run  ledger.RunID
	Spec *config.RunSpec // with a base that is on this machine; nil if there is none
}

// Preview says whether the cluster would admit a run; nil for one on images declared public.
func (c *ClusterLedger) Preview(spec *config.RunSpec) (*Preview, error) {
	r, err := runplan.Resolve(spec)
	if err != nil {
		return nil, err
	}
	return c.PreviewPlan(r)
}

// PreviewPlan is Preview for a config that is resolved already.
func (c *ClusterLedger) PreviewPlan(r *runplan.Plan) (*Preview, error) {
	name := r.Spec.Privacy.Domain
	switch {
	case r.Spec.Data.Public:
		return nil, nil
	case c.Err != nil:
		return &Preview{Name: name, Verdict: "the cluster's ledger cannot be asked: " + c.Err.Error()}, nil
	}
	trial, ahead, err := c.trial(name)
	if err != nil {
		return nil, err
	}
	p, err := tryRun(trial, r, trialRun)
	switch {
	case err != nil:
		return nil, err
	case p.Facts == nil:
		p.Verdict = fmt.Sprintf("it is not registered in the cluster's ledger; register it with '%s', which gives all of its budget to this run", Registration(r.Spec))
	case ahead > 0:
		p.Verdict = fmt.Sprintf("by the cluster's ledger, after %s ahead in the queue, %s", terminal.Count(ahead, "job"), p.Verdict)
	default:
		p.Verdict = "by the cluster's ledger, " + p.Verdict
	}
	return p, nil
}

// trial is a copy of the ledger after the jobs ahead that are charged to a domain, and their number.
func (c *ClusterLedger) trial(name string) (trial *ledger.Machine, ahead int, err error) {
	if trial, err = ledger.Replay(c.Events); err != nil {
		return nil, 0, err
	}
	for _, id := range c.Closed {
		if r, ok := trial.Run(id); ok && !r.Closed && !r.Complete() {
			if err := domain.Try(trial, ledger.Close{Run: id, Prev: trial.Head()}); err != nil {
				return nil, 0, err
			}
		}
	}
	for _, j := range c.Ahead {
		if _, admitted := trial.Run(j.Run); !admitted && j.Spec != nil && !j.Spec.Data.Public && j.Spec.Privacy.Domain == name {
			r, err := runplan.Resolve(j.Spec)
			if err != nil {
				continue // it will fail, and spend nothing
			}
			if _, err := tryRun(trial, r, j.Run); err != nil {
				return nil, 0, err
			}
		}
		if r, admitted := trial.Run(j.Run); admitted && r.Admit.Domain == name {
			if err := domain.TryFinish(trial, j.Run); err != nil {
				return nil, 0, err
			}
			ahead++
		}
	}
	return trial, ahead, nil
}

// Registration is the command that registers a run's data domain, with the run's own budget.
func Registration(spec *config.RunSpec) string {
	command := fmt.Sprintf("dploda domain register %s --epsilon %g --delta %g", spec.Privacy.Domain, spec.Privacy.Epsilon, spec.Privacy.Delta)
	if spec.Data.Grouped() {
		command += " --unit " + ledger.UnitGroup.String()
	}
	if spec.Privacy.Adjacency == config.ReplaceOne {
		command += " --adjacency " + config.ReplaceOne
	}
	return command
}
