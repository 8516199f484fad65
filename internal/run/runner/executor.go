package runner

import (
	"context"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
)

// stageFunc carries a stage out. It keeps partial results in the store, and marks the stage as done.
type stageFunc func(context.Context, *parts.Store) error

// executor is where a run is carried out: on this machine (local), or on one coordinator of a
// cluster (replicated). All coordinators of a cluster go through all stages together.
type executor interface {
	// once calls do on one machine, unless the stage is done, and returns when this machine has
	// what do wrote into the folder.
	once(ctx context.Context, folder *rundir.Folder, stage string, do stageFunc) error
	// hire returns workers for a run. It calls broken if too many of them fail for good.
	hire(ctx context.Context, p *prepared, broken context.CancelCauseFunc) (*crew.Crew, error)
	// finishing reports whether somebody has asked that the sampling end early.
	finishing() bool
	profile() profile

	recordKeeper
	deviceKeeper
	narrator
}

// recordKeeper is the part of an executor that stores who a run is, and what it has spent.
type recordKeeper interface {
	// storedConfig returns the config as the run folder keeps it.
	storedConfig() *config.RunSpec
	// stateDir returns the folder of ledger, keys and checkpoints.
	stateDir() (string, error)
	// begun reports whether the ledger may know the run.
	begun() bool
	// recorded returns what the ledger knows of the run, whose identity may be nil.
	recorded(id *rundir.Identity) (_ ledger.RunView, known bool)
	// screen refuses images that other ledgers of this machine forbid the run.
	screen(s *session, likenesses func(key []byte) ([]tags.Tag, error)) error
	// newIdentity returns the identity of a run whose folder has none. data may be nil if the ledger knows the run.
	newIdentity(s *session, data *rundata.Data) (*rundir.Identity, error)
	// openLedger admits the run, or finds it admitted.
	openLedger(ctx context.Context, p *prepared, o coordinator.Options) (*coordinator.Coordinator, error)
	// keepLedger is called after a stage of private steps, so that readLedger finds its charges.
	keepLedger(p *prepared, c *coordinator.Coordinator) error
	readLedger(ctx context.Context, p *prepared) (ledger.View, error)
}

// deviceKeeper is the part of an executor that knows on which device types a run is computed.
type deviceKeeper interface {
	// kinds returns the types for the steps to come, given those that the run belongs on and this process's.
	kinds(s *session, home []string, own string) ([]string, error)
	// computedOn returns the types of the last step.
	computedOn(p *prepared) []string
	// retake records that a step is computed on other types than its Plan names. The ledger learns of
	// a change from the next Plan, which the last step does not have.
	retake(ctx context.Context, p *prepared, kinds []string) error
	retaken(p *prepared) []string
}

// narrator is the part of an executor that tells people of a run.
type narrator interface {
	// deliverRefusal returns the error to report for err, which tells of private images.
	deliverRefusal(folder *rundir.Folder, err error, private *owner.Error) error
	// deliverRemarks passes on what is odd about the images of a run that was admitted.
	deliverRemarks(p *prepared)
	// term returns raft's term, or 0.
	term() uint64
	// tally returns how many workers the run had, and how often it was resumed.
	tally(p *prepared, ready int) (workers, resumed int, err error)
}

// profile holds the plain values in which executors differ.
type profile struct {
	workerThreads int    // of a worker, by which its pieces are sized
	workerCards   int    // its GPUs, likewise; 0 if that is not known
	probeThreads  int    // whose memory this process must have
	imageCopies   uint64 // how often the image files are on disk
	beginAnew     string // how to begin another run
	unattended    bool   // nobody is at a terminal
}

func newExecutor(spec *config.RunSpec, opts RunOptions) executor {
	if opts.Replica != nil {
		return &replicated{replica: opts.Replica, spec: spec, state: opts.State}
	}
	return &local{spec: spec, opts: opts}
}
