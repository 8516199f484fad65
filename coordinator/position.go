package coordinator

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
)

// CheckpointFolder is where a phase's checkpoints lie in a state folder.
func CheckpointFolder(stateDir string, run ledger.RunID, phase string) string {
	return filepath.Join(runFolder(stateDir, run), phase, "checkpoints")
}

// NewSecret gives a restored run a new secret, so that its samples are independent of those drawn in the lost part
// of the ledger. Call it before the run's next Plan.
func NewSecret(stateDir string, run ledger.RunID) error {
	key, _ := randomKey() // never fails
	defer clear(key)
	s, err := writeKey(stateDir, run, key)
	if err == nil {
		clear(s.key[:])
	}
	return err
}

// Sections of a checkpoint's file.
const (
	positionSection = "position" // JSON
	learnerSection  = "learner"
	eventsSection   = "ledger" // ledger.Export up to the position
)

// Tensors is an optional interface of a Learner. It adds sections to checkpoints that other programs can read, such as
// the released parameters in safetensors. A section's name ends in its format's usual extension. A .jsonl section
// should only grow, and is then not stored whole every time.
type Tensors interface {
	Tensors() ([]checkpoint.Section, error)
}

// Recaller is an optional interface of a Learner that has Tensors, and that remembers more than Apply depends on, such
// as a training curve.
type Recaller interface {
	// Recall is called after UnmarshalState, with the sections that Tensors returned for the same checkpoint. An
	// earlier version of dploda may have written them.
	Recall([]checkpoint.Section) error
}

// Position says where in the run a checkpoint was made.
type Position struct {
	Run     string `json:"run"`
	Phase   string `json:"phase"`
	Commits int    `json:"commits"`
	Charges int    `json:"charges"`
	State   string `json:"state"`
	Entries int    `json:"ledger_entries"`
	Head    string `json:"ledger_head"`
	// Every is the checkpoint interval: at most this many charges can have followed this checkpoint before a newer one
	// was made.
	Every int `json:"charges_may_follow"`
}

func (p Position) mark() core.Mark { return core.Mark{Commits: p.Commits, Charges: p.Charges} }

// Checkpoint is the content of a checkpoint's file. New machines can continue a run from it, given the run's images and
// the last checkpoint of each earlier phase.
type Checkpoint struct {
	Position Position
	Learner  []byte // its SHA-256 hash is Position.State
	Events   [][]byte
	Tensors  []checkpoint.Section
}

// EncodeCheckpoint returns the sections of c's file.
func EncodeCheckpoint(c Checkpoint) ([]checkpoint.Section, error) {
	return c.sections(ledger.Export(c.Events))
}

// sections returns the sections of c's file, given the export of its events.
func (c Checkpoint) sections(exported []byte) ([]checkpoint.Section, error) {
	b, err := json.Marshal(c.Position)
	return append([]checkpoint.Section{
		{Name: positionSection, Data: b}, {Name: learnerSection, Data: c.Learner}, {Name: eventsSection, Data: exported},
	}, c.Tensors...), err
}

// PutCheckpoint writes c durably to a store, without replicating it. The store's coordinator must not be running.
func PutCheckpoint(store *checkpoint.Store, c Checkpoint) error {
	sections, err := EncodeCheckpoint(c)
	if err != nil {
		return err
	}
	_, err = store.Put(checkpointLabel(c.Position.Charges), sections)
	return err
}

// ParseCheckpoint is the inverse of EncodeCheckpoint. It compares the learner with
// the position's hash and the ledger with the position's head, and replays
// nothing.
func ParseCheckpoint(sections []checkpoint.Section) (c Checkpoint, err error) {
	for _, s := range sections {
		switch s.Name {
		case positionSection:
			if err := jsonfile.DecodeStrict(s.Data, &c.Position); err != nil {
				return c, fmt.Errorf("a checkpoint's position cannot be read: %w", err)
			}
		case learnerSection:
			c.Learner = s.Data
		case eventsSection:
			if c.Events, err = ledger.Import(s.Data); err != nil {
				return c, err
			}
		default:
			c.Tensors = append(c.Tensors, s)
		}
	}
	p := c.Position
	state, err1 := parseHash(p.State)
	head, err2 := parseHash(p.Head)
	switch {
	case err1 != nil || err2 != nil || c.Learner == nil:
		return c, errors.New("a file is no checkpoint, or one of another version of dploda")
	case hasherOf(c.Learner, state) == nil:
		return c, errors.New("a checkpoint's learner is not the state that its position names")
	case p.Entries < 1 || len(c.Events) != p.Entries || ledger.HashOf(c.Events[p.Entries-1]) != head:
		return c, errors.New("a checkpoint's ledger is not the one that its position names")
	case p.Commits < 0 || p.Charges < p.Commits || p.Every < 1:
		return c, errors.New("a checkpoint's position cannot be")
	}
	return c, nil
}

func checkpointLabel(charges int) string { return fmt.Sprintf("charge-%010d", charges) }

func parseHash(s string) (h ledger.Hash, err error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(h) {
		return h, errors.New("a checkpoint holds a hash of the wrong length")
	}
	copy(h[:], b)
	return h, nil
}
