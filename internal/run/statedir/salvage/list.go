// Package salvage reads the checkpoints in a state folder, packs the newest whole
// one with all that new machines need to go on from it into one file, and makes a
// state folder of such a file when the cluster and its ledger are lost.
package salvage

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
)

// Found is one file among a state folder's checkpoints.
type Found struct {
	Run     string `json:"run"`
	Phase   string `json:"phase"`
	Step    int    `json:"step"`    // released steps of the phase
	Charges int    `json:"charges"` // of the phase
	Every   int    `json:"charges_may_follow"`
	Bytes   int64  `json:"bytes"`
	Path    string `json:"path"`
	Whole   bool   `json:"whole"`
	Problem string `json:"problem,omitempty"` // if not whole
	// Ledger is what the site's ledger says: "names it", "is another", or "is lost"
	// if it cannot be read.
	Ledger string `json:"ledger"`

	content coordinator.Checkpoint
	view    ledger.View // of the checkpoint's ledger
	label   int         // charges by the file's name, -1 without
}

const anotherLedger = "is another"

// Pretrained is one file among the checkpoints of a cluster's pre-trainings. No ledger
// knows of them, and nothing is restored from them: the job goes on by itself.
type Pretrained struct {
	Job     string `json:"job"`
	Phase   string `json:"phase"`
	Step    int    `json:"step"`
	Bytes   int64  `json:"bytes"`
	Path    string `json:"path"`
	Whole   bool   `json:"whole"`
	Problem string `json:"problem,omitempty"` // if not whole
}

// Listing is what lies in a state folder.
type Listing struct {
	State         string       `json:"state"`
	LedgerProblem string       `json:"ledger_problem,omitempty"`
	Checkpoints   []Found      `json:"checkpoints"`  // by run, then from the oldest to the newest
	Pretrainings  []Pretrained `json:"pretrainings"` // likewise, by job
	// Obstacles are what would stop a run from resuming with this folder; see Verify.
	Obstacles []string `json:"obstacles,omitempty"`

	events [][]byte // of the site's ledger, nil if it cannot be read
}

// List reads and checks every checkpoint in a state folder that no process uses.
// It changes nothing.
func List(stateDir string) (*Listing, error) {
	if _, err := os.Stat(stateDir); err != nil {
		return nil, fmt.Errorf("the state folder cannot be read; give the right one with --state: %w", err)
	}
	l := &Listing{State: stateDir, Checkpoints: []Found{}, Pretrainings: []Pretrained{}}
	var err error
	if l.events, err = coordinator.ReadLedger(stateDir); errors.Is(err, coordinator.ErrInUse) {
		return nil, err // its ledger is not lost, and counts what the newest checkpoint does not
	} else if err != nil {
		l.events, l.LedgerProblem = nil, err.Error()
	}
	for _, path := range checkpointsIn(stateDir, "runs") {
		l.Checkpoints = append(l.Checkpoints, l.read(path))
	}
	for _, path := range checkpointsIn(stateDir, "jobs") { // sorted: names tell the step
		l.Pretrainings = append(l.Pretrainings, readPretrained(path))
	}
	slices.SortStableFunc(l.Checkpoints, func(a, b Found) int {
		return cmp.Or(cmp.Compare(a.Run, b.Run), cmp.Compare(len(a.content.Events), len(b.content.Events)), cmp.Compare(a.label, b.label))
	})
	return l, nil
}

// checkpointsIn are the paths of the checkpoints of all phases of runs or jobs.
func checkpointsIn(stateDir, of string) []string {
	paths, _ := filepath.Glob(filepath.Join(stateDir, of, "*", "*", "checkpoints", "*")) // its error is a bad pattern
	return slices.DeleteFunc(paths, func(path string) bool {
		return filepath.Base(path)[0] == '.' // what a crash left half written
	})
}

func readPretrained(path string) Pretrained {
	phase := filepath.Dir(filepath.Dir(path))
	f := Pretrained{Path: path, Phase: filepath.Base(phase), Job: filepath.Base(filepath.Dir(phase))}
	if info, err := os.Stat(path); err == nil {
		f.Bytes = info.Size()
	}
	sections, err := checkpoint.ReadFile(path)
	if err == nil {
		var at coordinator.PublicPosition
		if at, _, err = coordinator.ParsePublicCheckpoint(sections); err == nil && (at.Job != f.Job || at.Phase != f.Phase) {
			err = errors.New("the checkpoint is of another job or phase than its folder")
		}
		f.Step = at.Steps
	}
	if f.Whole = err == nil; !f.Whole {
		f.Problem = err.Error()
	}
	return f
}

func (l *Listing) read(path string) Found {
	phase := filepath.Dir(filepath.Dir(path))
	f := Found{Path: path, Phase: filepath.Base(phase), Run: filepath.Base(filepath.Dir(phase)), Ledger: "is lost", label: -1}
	if info, err := os.Stat(path); err == nil {
		f.Bytes = info.Size()
	}
	if _, err := fmt.Sscanf(filepath.Base(path), "charge-%d.", &f.label); err != nil {
		f.label = -1
	}
	if err := f.check(l.events); err != nil {
		f.Problem, f.content = err.Error(), coordinator.Checkpoint{}
		return f
	}
	p := f.content.Position
	f.Whole, f.Step, f.Charges, f.Every = true, p.Commits, p.Charges, p.Every
	if l.events != nil {
		f.Ledger = anotherLedger
		if len(l.events) >= p.Entries && ledger.HashOf(l.events[p.Entries-1]).String() == p.Head {
			f.Ledger = "names it"
		}
	}
	return f
}

// check holds the position against the checkpoint's own ledger, replayed.
func (f *Found) check(events [][]byte) (err error) {
	if f.content, err = coordinator.ReadCheckpoint(f.Path, events); err != nil {
		return err
	}
	if f.view, err = checkPosition(f.content); err != nil {
		return err
	}
	if p := f.content.Position; p.Run != f.Run || p.Phase != f.Phase {
		return errors.New("the checkpoint is of another run or phase than its folder")
	}
	return nil
}

func checkPosition(c coordinator.Checkpoint) (ledger.View, error) {
	p := c.Position
	view, err := ledger.Verify(c.Events)
	if err != nil {
		return view, fmt.Errorf("the checkpoint's ledger is damaged or was edited: %w", err)
	}
	run, ok := runNamed(view, p.Run)
	if !ok {
		return view, errors.New("the checkpoint's ledger does not know its run")
	}
	i := slices.IndexFunc(run.Phases, func(x ledger.PhaseView) bool { return x.Mechanism.Phase == p.Phase })
	if i < 0 || run.Phases[i].Commits != p.Commits || run.Phases[i].Charges != p.Charges || run.Phases[i].Started && run.Phases[i].State.String() != p.State {
		return view, errors.New("the checkpoint's position is not the one in its ledger")
	}
	return view, nil
}

func runNamed(v ledger.View, id string) (ledger.RunView, bool) {
	for _, r := range v.Runs {
		if r.Admit.Run.String() == id {
			return r, true
		}
	}
	return ledger.RunView{}, false
}

// Good reports whether some checkpoint is whole.
func (l *Listing) Good() bool {
	return slices.ContainsFunc(l.Checkpoints, func(f Found) bool { return f.Whole }) ||
		slices.ContainsFunc(l.Pretrainings, func(f Pretrained) bool { return f.Whole })
}

// readSmall reads a file that may be missing.
func readSmall(path string) ([]byte, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return b, err
}
