// Package coordinator takes a run through its phases. It keeps the ledger in raft on disk, gives the steps to a fleet
// of workers, adds the noise and hands the noised sums to the phase's learner. Package internal/core makes the
// decisions; this package does raft, disk, keys and the fleet.
//
// After any crash, open the same state directory and run the same phases to continue. The ledger says what was spent
// and released. A checkpoint and the noised sums committed after it rebuild the learner, whose hash must match the
// ledger's.
package coordinator

import (
	"context"
	"errors"
	"log/slog"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/sites"
)

// RunIdentity is what the ledger records when it admits a run. The coordinator refuses to continue the run if any
// of that changes.
type RunIdentity struct {
	ID     ledger.RunID
	Domain string      // registered data domain that is charged; "" if Public
	Public bool        // the images are declared public: the run gets a domain of its own
	Unit   ledger.Unit // what the run protects
	// Adjacency is the adjacency for which the run's budget holds. The domain must have the same.
	Adjacency ledger.Adjacency // default AddRemove
	Spec      ledger.Hash
	Budget    ledger.Budget // Unlimited in test mode
	Phases    []plan.Mechanism
	Roster    *ledger.Roster // of a run with joint phases
	// Declared is data.nominal_size, the declared number of all units. The phases may sample from only some of them.
	Declared int64
	// Tags returns the tags of the run's images under a key, in ascending order. For public images it is called only if
	// the ledger knows private ones. If it fails, the run is not admitted; its error must name no image.
	Tags func(key []byte) ([]tags.Tag, error)
	// Likenesses returns, in ascending order, the tags that the images would have if other programs had saved them. It
	// is called for public images, if the ledger knows private ones. If it is nil, only Tags are compared.
	Likenesses func(key []byte) ([]tags.Tag, error)
	// Units returns all units of the folder of private images, with likenesses if asked. It is nil, or returns nil, if
	// the images are made up.
	Units func(key []byte, likenesses bool) ([]tags.Unit, error)
	// Settings are kept beside the tags, for later cohorts to inherit.
	Settings []byte
}

// Options of Open. Fields without a default must be set.
type Options struct {
	// StateDir holds the site's ledger, the runs' keys, checkpoints and noised
	// sums. One process at a time uses it.
	StateDir string
	Run      RunIdentity
	// Resume says that the run folder records the run as admitted. Open then refuses a ledger that lacks the run,
	// since it could not tell what the run has spent.
	Resume bool
	// Keep, if set, stores the run's identity durably. It is called once the domain is known to allow the run, and
	// before any entry of the run is in the ledger.
	Keep func() error
	// Store is the replicated ledger that this process keeps open. Nil: Open opens
	// the one in StateDir, alone, and Close closes it.
	Store *Store
	// Fleet returns the workers of a term in which this replica leads; see Only. The caller closes them, and may
	// replace them within a term (fleet.Changing). If Fleet is nil, released steps are replayed and no new step is
	// taken.
	Fleet func(term uint64) (fleet.Fleet, error)
	// Arithmetic names the fleet's device types (see ledger.Arithmetic). A fleet.Changing reports its own instead.
	Arithmetic string
	// Kinds has the declared relative speed of a worker of each device type, for a run on several types.
	Kinds map[string]float64
	// Retake, if set, records durably that a step is computed on arithmetic although its Plan names another. It is
	// called before the step is computed, and perhaps more than once. ctx ends with the leader's term.
	Retake func(ctx context.Context, arithmetic string) error
	// Joint is set for a run with a Roster.
	Joint *sites.Joint
	// TestSeed makes secret, nonces and noise predictable, for public data only.
	TestSeed *uint64

	Logger          *slog.Logger // default: none
	MinWorkers      int          // below it the run waits; default 1
	MaxFailures     int          // failed attempts of one step after which the run stops; default 5
	CheckpointEvery int          // the most charges between checkpoints; default 20; a resumed run keeps an earlier, shorter interval

	// arrow is called in tests at each named point of the protocol, such as "before release". An error from it ends the
	// work there, as a crash would.
	arrow func(name string) error
	// wrapLog and fault, in tests, put a failing disk under the ledger and under
	// checkpoints and noised sums.
	wrapLog func(logStore) logStore
	fault   func(op string) (limit int, err error)
	// leastContinued, in tests, replaces defaultLeastContinued.
	leastContinued int
}

const defaultMaxFailures = 5

func (o *Options) defaults() error {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	for _, d := range []struct {
		value    *int
		standard int
	}{{&o.MinWorkers, 1}, {&o.MaxFailures, defaultMaxFailures}, {&o.CheckpointEvery, 20}} {
		if *d.value < 0 {
			return errors.New("the coordinator's MinWorkers, MaxFailures and CheckpointEvery must not be negative")
		}
		if *d.value == 0 {
			*d.value = d.standard
		}
	}
	if o.Run.Adjacency == 0 {
		o.Run.Adjacency = ledger.AddRemove
	}
	if o.Retake == nil {
		o.Retake = func(context.Context, string) error { return nil }
	}
	switch {
	case o.StateDir == "":
		return errors.New("the coordinator needs a state directory (--state)")
	case o.Run.Tags == nil:
		return errors.New("the coordinator must be able to ask for the tags of the run's images")
	case (o.Joint == nil) != (o.Run.Roster == nil):
		return errors.New("the coordinator needs a way to other sites if and only if its run has some")
	case o.Arithmetic == "":
		return errors.New("the coordinator must be told on which arithmetic the run computes")
	}
	return nil
}

// Only returns an Options.Fleet that gives the same fleet in every term, for a coordinator without replicas.
func Only(f fleet.Fleet) func(term uint64) (fleet.Fleet, error) {
	return func(uint64) (fleet.Fleet, error) { return f, nil }
}

// Learner consumes one phase's noised sums, deterministically: the same sums
// from the same state give the same state on every machine.
type Learner interface {
	// Apply takes in the noised sum of a step: Dim values in grid units, modulo
	// 2³². It must not keep or change them. After a restart the steps since the
	// last checkpoint are applied again.
	Apply(step uint64, noised []int32) error
	// Parameters returns what the workers need for the next step, in memory that
	// does not change afterwards.
	Parameters() []byte
	// MarshalState returns everything that Apply depends on, in canonical bytes:
	// their hash is the state's name in the ledger.
	MarshalState() ([]byte, error)
	UnmarshalState([]byte) error
}

// Piecewise is an optional interface of a Learner with a large state, so that no step copies the state to hash it.
type Piecewise interface {
	// StatePieces are MarshalState's bytes in pieces, which are valid until the learner changes.
	StatePieces() [][]byte
}

// Phase is one admitted phase with the learner of its sums.
type Phase struct {
	Mechanism plan.Mechanism // as in RunIdentity.Phases
	Learner   Learner        // in its initial state; Run restores a later one
	Examples  int            // the number of units from which a step samples; private
}

// Progress is what a person may watch: released and planned values only.
type Progress struct {
	Phase   string
	Step    int // released steps of the phase
	Steps   int // planned
	Charges int // in the ledger, for this phase
	Workers int // ready
	Note    string

	Idle bool // too few workers are ready: nothing is computed

	// Committed is the number of steps that the ledger certainly has. It can be Step-1, since the last sum may be lost
	// with its leader and be made again.
	Committed int
}

// ErrStopped is in the chain of Run's error after its context ended, beside the
// context's own error.
var ErrStopped = core.ErrStopped
