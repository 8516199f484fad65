// Package statedir is what a person does with a site's state folder: sees, exports and
// verifies its ledger, registers data domains and raises their budgets, closes runs, and
// packs and restores checkpoints. No run is under way meanwhile.
package statedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// ReadLedger reads the ledger in a state folder, verified, "" for the default one.
func ReadLedger(state string) ([][]byte, error) {
	dir, err := Dir(state)
	if err != nil {
		return nil, err
	}
	if err := coordinator.RefuseCarried(dir); err != nil {
		return nil, err // it would tell of less than was spent
	}
	if err := refuseSuperseded(dir); err != nil {
		return nil, err
	}
	return coordinator.ReadLedger(dir)
}

// siteLedger encodes as 'dploda inspect' says an exported ledger.
type siteLedger struct {
	Kind string `json:"kind"`
	Path string `json:"path"`
	*privacy.Ledger
}

// DescribeLedger verifies a ledger's entries, and describes its domains and runs. where names the ledger.
func DescribeLedger(events [][]byte, where string) (value any, text string, err error) {
	view, err := ledger.Verify(events)
	if err != nil {
		return nil, "", err
	}
	l, err := privacy.DescribeLedger(view)
	if err != nil {
		return nil, "", err
	}
	f := &siteLedger{"ledger", where, l}
	var t terminal.Table
	fmt.Fprintf(&t, "%s: the site's ledger of %s in %s, its chain verified\n", where, terminal.Count(len(l.Runs), "run"), terminal.Count(l.Entries, "entry"))
	l.Rows(&t)
	return f, terminal.Harmless(t.String()), nil
}

// WriteLedger writes an export into a new file.
func WriteLedger(export []byte, out string) error {
	return disk.Create(out, export, 0o600, "choose another file with --out")
}

// LedgerVerification is what a verified ledger holds.
type LedgerVerification struct {
	Ledger  string `json:"ledger"` // a file, a state folder or the cluster's
	Entries int    `json:"entries"`
	Head    string `json:"head"`
	Domains int    `json:"domains"`
	Runs    int    `json:"runs"`

	JointRuns []privacy.JointRun `json:"joint_runs,omitempty"`
}

// VerifyEntries replays a ledger: it checks the chain and every rule of the state machine, and
// computes the domains' limits and the runs' costs again. where names the ledger.
func VerifyEntries(events [][]byte, where string) (*LedgerVerification, error) {
	view, err := domain.Verify(events)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged or was edited: %w", where, err)
	}
	joint, err := privacy.JointRuns(view)
	if err != nil {
		return nil, err
	}
	return &LedgerVerification{where, view.Entries, view.Head.String(), len(view.Domains), len(view.Runs), joint}, nil
}

// Text is the verification for people.
func (v *LedgerVerification) Text() string {
	text := fmt.Sprintf("%s: verified, %s, %s, %s\n  head %s\n", v.Ledger,
		terminal.Count(v.Entries, "entry"), terminal.Count(v.Domains, "domain"), terminal.Count(v.Runs, "run"), v.Head)
	for _, r := range v.JointRuns {
		text += terminal.Harmless(fmt.Sprintf("  run %s is joint, with the sites %s\n", r.Run, r.Summary()))
	}
	return text
}

// MayContinue refuses a run that the ledger does not know or that is at its end, and
// returns the hash of the config that it was begun with.
func MayContinue(events [][]byte, id string) (spec ledger.Hash, err error) {
	run, err := ledger.ParseRunID(id)
	if err != nil {
		return spec, err
	}
	view, err := ledger.Verify(events)
	if err != nil {
		return spec, err
	}
	r, ok := view.Run(run)
	switch {
	case !ok:
		return spec, fmt.Errorf("the cluster's ledger does not know run %s; 'dploda ledger show' lists those that it knows", run)
	case r.Closed:
		return spec, fmt.Errorf("run %s was closed, for ever; submit a new one without --continue", run)
	case r.Complete():
		return spec, fmt.Errorf("run %s has taken all of its private steps where it was begun: its results are there", run)
	}
	return r.Admit.Spec, nil
}

// ParseRun reads the full id of a run that is to be closed.
func ParseRun(id string) (ledger.RunID, error) {
	run, err := ledger.ParseRunID(id)
	if err != nil {
		return run, terminal.Usage(fmt.Errorf("closing cannot be undone, so it takes the whole id that 'dploda ledger show' prints: %w", err))
	}
	return run, nil
}

// CloseRun ends a run for ever, by its full id.
func CloseRun(state, id string) error {
	run, err := ParseRun(id)
	if err != nil {
		return err
	}
	dir, err := Dir(state)
	if err != nil {
		return err
	}
	site, err := openSite(dir)
	if err != nil {
		return err
	}
	return errors.Join(site.CloseRun(run), site.Close())
}

// RecordList adds the hash of a run's list of files to the ledger in a state folder, and returns the ledger's export.
func RecordList(dir string, run ledger.RunID, list ledger.Hash) (export []byte, _ error) {
	site, err := openSite(dir)
	if err != nil {
		return nil, err
	}
	err = site.Propose(func(prev ledger.Hash) ledger.Entry { return ledger.Publish{Run: run, Prev: prev, List: list} })
	return site.Export(), errors.Join(err, site.Close())
}

// Dir is the site's state folder: the one given, or by default that of the
// system.
func Dir(given string) (string, error) {
	if given != "" {
		return given, nil
	}
	base := os.Getenv("XDG_STATE_HOME")
	if base == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", fmt.Errorf("no place for the ledger: give --state DIR or set XDG_STATE_HOME: %w", err)
		}
		base = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(base, "dploda"), nil
}
