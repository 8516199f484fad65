package rundir

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"
)

// The stages of a run, in order; their names are their marks in the run folder.
const (
	StageFit    = "finetune" // all private training; stored runs have this mark from when fine-tuning was the only phase
	StageSample = "sample"
	StageReport = "report"
)

// PartsFolder names the folders that hold the partial results of a stage until it is done.
const PartsFolder = "parts"

// MarkAdmitted says in the run folder that a ledger was asked to admit the
// run: from then on the run cannot go on without that ledger.
const MarkAdmitted = "admitted"

// Identity is private/identity.json: what this run is, fixed at its first
// start.
type Identity struct {
	RunID       [16]byte `json:"run_id"`
	DataKey     []byte   `json:"data_key"`    // keys Fingerprint; inside the trust boundary
	Fingerprint []byte   `json:"fingerprint"` // of the private images, and their units, that the run began with
	// TestFingerprint is the same of the test images, in a run that is scored on them.
	TestFingerprint []byte `json:"test_fingerprint,omitempty"`
	// Inventory and TestInventory find those images among more; a stored run may lack them.
	Inventory     []byte `json:"inventory,omitempty"`
	TestInventory []byte `json:"test_inventory,omitempty"`
	// Base names the base that the run began with; empty in runs that began before this was
	// written.
	Base string `json:"base,omitempty"`
	// EncoderSettings are the encoder's configuration and pixel statistics; a stored run may lack them.
	EncoderSettings string `json:"encoder_settings,omitempty"`
	// Kinds lists the device types that the run began on, ascending. Some stored runs have none.
	Kinds []string `json:"kinds,omitempty"`
	// Retaken lists the device types on which a step was computed although its Plan names others.
	Retaken []string `json:"retaken,omitempty"`
	// Contributions is the internal/phase/task.Version that the run was computed with last; 0 in such
	// runs.
	Contributions int `json:"contributions,omitempty"`
	// Headroom says that the run's grids have headroom and that its score counts by class. A stored
	// run may have neither.
	Headroom bool `json:"headroom,omitempty"`
	// UnitCoins says that the run has a guide, which selects units by all their images.
	UnitCoins bool `json:"unit_coins,omitempty"`
	// PostProcessOnWorkers says that the workers compute the guide's pilot. Otherwise every coordinator does, on its
	// processor, since other sites or the coordinators of the release that began the run must find the same bytes.
	PostProcessOnWorkers bool `json:"post_process_on_workers,omitempty"`
	// Checks lists the checks that the images had to pass when the run began; the config may name others since. They
	// are nil for public images, and in a stored run.
	Checks []string `json:"checks,omitzero"`
	// TestChecked says that those checks read the owner's test set too.
	TestChecked bool `json:"test_checked,omitempty"`
	// PersonsChecked says that the check for people held the owner's units against the declaration that they are persons.
	PersonsChecked bool `json:"persons_checked,omitempty"`
}

// Timings are the stages' wall times; a resumed stage's parts add up.
type Timings struct {
	folder  *Folder
	Seconds map[string]float64 `json:"seconds"`
	// Partial are stages of which Seconds lacks a part: it is being measured, or was when
	// the process was killed.
	Partial map[string]bool `json:"partial,omitempty"`
	// Began may be zero in a stored run. Term is raft's at that time, on a cluster.
	Began   time.Time `json:"began,omitzero"`
	Term    uint64    `json:"term,omitempty"`
	Resumed int       `json:"resumed,omitempty"`
}

// TimingsFile is where they are kept.
var TimingsFile = filepath.Join("private", "timings.json")

// LoadTimings reads what the stages took so far.
func LoadTimings(folder *Folder) (*Timings, error) {
	t := &Timings{folder: folder, Seconds: map[string]float64{}}
	content, err := os.ReadFile(folder.Path(TimingsFile))
	if errors.Is(err, os.ErrNotExist) {
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(content, t); err != nil {
		return nil, fmt.Errorf("%s is damaged; remove it: %w", folder.Path(TimingsFile), err)
	}
	if t.Seconds == nil {
		return nil, fmt.Errorf("%s is damaged; remove it: it has no seconds", folder.Path(TimingsFile))
	}
	return t, nil
}

// Start records that a process takes the run up. A new run writes nothing yet: if it is refused, its folder must stay free for another config.
func (t *Timings) Start(at time.Time, term uint64) {
	if t.folder.Done(MarkAdmitted) {
		t.Resumed++
		t.write()
	} else {
		t.Began, t.Term = at, term
	}
}

// Known are the times of the stages that were measured as a whole.
func (t *Timings) Known() map[string]float64 {
	known := maps.Clone(t.Seconds)
	maps.DeleteFunc(known, func(stage string, _ float64) bool { return t.Partial[stage] })
	return known
}

// Measure adds the time until the returned function is called.
func (t *Timings) Measure(stage string) func() {
	start, lacked := time.Now(), t.Partial[stage]
	if t.Partial == nil {
		t.Partial = map[string]bool{}
	}
	t.Partial[stage] = true
	t.write()
	return func() {
		t.Seconds[stage] += time.Since(start).Seconds()
		if !lacked {
			delete(t.Partial, stage)
		}
		t.write()
	}
}

func (t *Timings) write() {
	if content, err := json.Marshal(t); err == nil {
		_ = t.folder.WriteFile(TimingsFile, content) // losing a timing loses nothing else
	}
}
