package pipeline

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/pipeline/internal/runplan"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/statedir"
)

// DomainPreview says, before anything private is read, whether a run would be
// admitted to its data domain.
type DomainPreview struct {
	Name     string          `json:"domain"`
	Admitted bool            `json:"admitted"` // if the domain may have the images
	Verdict  string          `json:"verdict"`
	Facts    *privacy.Domain `json:"now,omitempty"`
}

// previewDomain asks a copy of the site's ledger.
func previewDomain(r *runplan.Plan, state string) (*DomainPreview, error) {
	p := &DomainPreview{Name: r.Spec.Privacy.Domain}
	if r.Spec.Data.Public {
		return nil, nil
	}
	if dir, err := statedir.Dir(state); err == nil {
		state = dir
	}
	notRegistered := fmt.Sprintf("not registered yet; register it with '%s --state %s'", r.LedgerUnit().Registration(p.Name), terminal.Quote(state))
	events, err := statedir.ReadLedger(state)
	if errors.Is(err, fs.ErrNotExist) {
		p.Verdict = notRegistered
		return p, nil
	}
	if err != nil { // in use or damaged: a run would say the same
		p.Verdict = err.Error()
		return p, nil
	}
	m, err := ledger.Replay(events)
	if err != nil {
		return nil, err
	}
	d, known := m.View().Domain(p.Name)
	if !known {
		p.Verdict = notRegistered
		return p, nil
	}
	if p.Facts, err = privacy.DescribeDomain(m.View(), d); err != nil {
		return nil, err
	}
	if err := domain.SuitsUnits(d, r.LedgerAdjacency(), int64(r.Spec.Data.NominalSize)); err != nil {
		p.Verdict = "this run would be refused: " + err.Error()
		return p, nil
	}
	b, err := privacy.Budget(r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, false)
	if err != nil {
		return nil, err
	}
	// A run id and a version that no ledger has: they are random.
	a := ledger.Admit{Run: ledger.RunID{1}, Domain: p.Name, Version: ledger.VersionID{1}, Unit: r.LedgerUnit(), Budget: b, Phases: r.Mechanisms}
	if err := domain.Try(m, ledger.Attach{Prev: m.Head(), Domain: p.Name, Version: a.Version}); err != nil {
		return nil, err
	}
	if _, err := domain.TryAdmit(m, a); err != nil {
		p.Verdict = "this run would be refused: " + err.Error()
		return p, nil
	}
	p.Admitted, p.Verdict = true, "this run would be admitted"
	return p, nil
}
