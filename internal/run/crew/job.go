package crew

import (
	"context"
	"encoding/json"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
)

// Job is what a worker needs to know of a run. It travels to worker processes
// over the bus of this machine; the data themselves do not.
type Job struct {
	Config   string `json:"config"`             // resolved YAML
	Pretrain bool   `json:"pretrain,omitempty"` // of a pre-training
	Data     string `json:"data"`               // folder, absolute
	// EncoderSettings are for workers of the same machine. A cluster names an encoder by the hash of all its files.
	EncoderSettings string `json:"encoder_settings,omitempty"`
	// Kept is the folder in which decoded images are kept, for workers of the same machine.
	Kept        string `json:"kept,omitempty"`
	BaseHash    string `json:"base_hash"`
	Threads     int    `json:"threads"`          // 0: as many as the worker has cores
	Public      bool   `json:"public"`           // the images of a run are declared public
	Domain      string `json:"domain,omitempty"` // the data domain of private ones
	DataKey     []byte `json:"data_key"`
	Fingerprint []byte `json:"fingerprint"` // dataset.Sequence of the images
	// TestFingerprint is the same of the test images, in a run that is scored on them.
	TestFingerprint []byte `json:"test_fingerprint,omitempty"`
	// Added and TestAdded number the images that are withdrawn, or were added since the run began.
	Added     []int `json:"added,omitempty"`
	TestAdded []int `json:"test_added,omitempty"`
	// NoImages says that no step is taken: the workers sample and evaluate, and read no private image.
	NoImages bool `json:"no_images,omitempty"`
	// Mechanisms are the mechanisms that the ledger admitted. Workers must not derive them from the config again, since
	// another processor may round differently.
	Mechanisms []plan.Mechanism `json:"mechanisms,omitempty"`
	// Contributions is the coordinator's internal/phase/task.Version.
	Contributions int `json:"contributions,omitempty"`
	// Trained says that a run on latents has taken its private steps: none need be computed.
	Trained bool `json:"trained,omitempty"`
	// Kind is the device type to compute on; empty means the process's device. The worker fills it in with the type for
	// which it was accepted, so that one description serves all types.
	Kind string `json:"kind,omitempty"`
	// Released, in place of config and data, describes work on released files alone.
	Released json.RawMessage `json:"released,omitempty"`
}

// A Sharer is a Replica whose cluster may have sampling-only workers.
type Sharer interface {
	// ShareSampling is called before Fleet, with the encoded Job that they get in place of the others'.
	ShareSampling(job []byte)
}

// Replica is what a run shares with the other coordinators of a cluster. All of
// them carry the same run out: each reads the images and holds the optimizer's
// state, so that any can go on as the leader at once.
type Replica interface {
	// Store is the replicated ledger.
	Store() *coordinator.Store
	// RunID is the run's, the same on all replicas.
	RunID() [16]byte
	// Agree returns a private file of the run folder as all replicas have it; the
	// leader makes it.
	Agree(path string, make func() ([]byte, error)) ([]byte, error)
	// Fleet returns the workers of a term in which this replica leads, of some kinds of
	// device, at work on job. The Replica closes it. ThisTerm stands for the term of the
	// moment.
	Fleet(kinds []string, job []byte) func(term uint64) (fleet.Fleet, error)
	// Kind is the kind of device that a new job is computed on if its config names none: that
	// of the workers that are there. Only the replica that leads can tell; it waits for the
	// first one.
	Kind() (string, error)
	// Once carries a stage out on the replica that leads, and gives the others what
	// it wrote into the folder.
	Once(ctx context.Context, folder *rundir.Folder, stage string, do func(context.Context) error) error
}

// ThisTerm asks for the fleet of the term in which this replica leads now.
const ThisTerm = 0
