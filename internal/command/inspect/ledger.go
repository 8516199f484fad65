package inspect

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// ledgerFacts is an exported ledger, verified from its first entry to its head.
type ledgerFacts struct {
	header
	*privacy.Ledger
}

func (f *ledgerFacts) title() string {
	return fmt.Sprintf("an exported ledger of %s, its chain of %d entries verified", terminal.Count(len(f.Runs), "run"), f.Entries)
}

func (f *ledgerFacts) rows(t *terminal.Table) { f.Ledger.Rows(t) }

func inspectLedger(path string) (facts, error) {
	events, err := privacy.ReadLedger(path)
	if err != nil {
		return nil, err
	}
	view, err := ledger.Verify(events)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged or was edited: %w", path, err)
	}
	f, err := privacy.DescribeLedger(view)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &ledgerFacts{header{"ledger", path}, f}, nil
}

// stateFacts is a site's state folder, by the names of its files: the ledger
// in it belongs to the process that has it open.
type stateFacts struct {
	header
	Runs []stateRunFacts `json:"runs"`
}

type stateRunFacts struct {
	Run string `json:"run"`
	// Secret says whether the key of the run's coins and draws is there. It is
	// destroyed when the run is complete.
	Secret bool              `json:"secret"`
	Phases []statePhaseFacts `json:"phases"`
}

type statePhaseFacts struct {
	Phase       string `json:"phase"`
	Checkpoints int    `json:"checkpoints"`
	Sums        int    `json:"noised_sums"`
}

func (f *stateFacts) title() string {
	return fmt.Sprintf("a site's state folder: its ledger and the private state of %s", terminal.Count(len(f.Runs), "run"))
}

func (f *stateFacts) rows(t *terminal.Table) {
	for _, r := range f.Runs {
		secret := "no secret: the run is complete or in test mode"
		if r.Secret {
			secret = "its secret is here"
		}
		t.Row("run", "%s, %s", r.Run, secret)
		for _, p := range r.Phases {
			t.Row("  "+p.Phase, "%d checkpoints, %d noised sums", p.Checkpoints, p.Sums)
		}
	}
	t.Row("the ledger's entries", "are copied to private/ledger.export in a finished run's folder")
}

func inspectState(path string) (facts, error) {
	f := &stateFacts{header: header{"state", path}, Runs: []stateRunFacts{}}
	runs, err := os.ReadDir(filepath.Join(path, "runs"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // no run has taken a step
		return nil, err
	}
	for _, entry := range runs {
		r := stateRunFacts{Run: entry.Name(), Secret: disk.Exists(path, entry.Name()+".key")}
		folder := filepath.Join(path, "runs", r.Run)
		phases, err := os.ReadDir(folder)
		if err != nil {
			return nil, err
		}
		for _, p := range phases {
			if !p.IsDir() {
				continue
			}
			r.Phases = append(r.Phases, statePhaseFacts{
				p.Name(), countFiles(folder, p.Name(), "checkpoints"), countFiles(folder, p.Name(), "sums"),
			})
		}
		f.Runs = append(f.Runs, r)
	}
	return f, nil
}

// countFiles counts the stored files of a folder, 0 if it is not there.
func countFiles(parts ...string) int {
	entries, _ := os.ReadDir(filepath.Join(parts...))
	n := 0
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".dploda") {
			n++
		}
	}
	return n
}
