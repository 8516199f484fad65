package runner

import (
	"context"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
)

// executor holds everything that differs between a run on this machine (type local) and a run on one
// coordinator of a cluster (type replicated). The stages after prepareStage get only the parts that they need.
type executor struct {
	profile
	intake     intake                    // for prepareStage
	scheduler  scheduler                 // for the workerPool
	ledgerOf   func(*prepared) runLedger // for the private steps and the report
	recorderOf func(*prepared) recorder  // for the report
}

func newExecutor(spec *config.RunSpec, opts RunOptions) executor {
	if opts.Replica != nil {
		r := &replicated{opts.Replica, spec}
		return executor{r.profile(), r, r, func(p *prepared) runLedger { return replicatedLedger{r, p} },
			func(p *prepared) recorder { return replicatedLedger{r, p} }}
	}
	l := &local{spec, opts}
	return executor{l.profile(), l, l, func(p *prepared) runLedger { return localLedger{p} },
		func(p *prepared) recorder { return localLedger{p} }}
}

// profile holds the plain values in which the two executors differ.
type profile struct {
	storedConfig  *config.RunSpec // the config as the run folder keeps it
	workerThreads int             // the threads of one worker, which size its pieces of work
	workerCards   int             // the GPUs of one worker; 0 if that is not known
	probeThreads  int             // the probe allocates as much memory as this many threads would
	imageCopies   uint64          // how many copies of the synthetic images' files are on disk at once
	beginAnew     string          // tells the user how to begin another run
	unattended    bool            // nobody is at a terminal
}

// intake tells whether a run has begun, and gives a new run its identity and its device types.
type intake interface {
	// begun reports whether the ledger may have admitted the run.
	begun() bool
	// recorded returns what the ledger knows of the run. id is nil if the run folder has no identity.
	recorded(id *rundir.Identity) (_ ledger.RunView, known bool)
	// screen refuses images that another ledger on this machine has charged, or knows as private.
	screen(s *session, likenesses func(key []byte) ([]tags.Tag, error)) error
	// newIdentity returns the identity of a run whose folder has none. data may be nil if the ledger knows the run.
	newIdentity(s *session, data *rundata.Data) (*rundir.Identity, error)
	// kinds returns the device types of the remaining steps. home is the result of homeKinds, and own is
	// the device type of this process.
	kinds(s *session, home []string, own string) ([]string, error)
}

// stageFunc carries a stage out. It keeps partial results in the store, and usually marks the stage as done.
type stageFunc func(context.Context, *parts.Store) error

// scheduler decides which machine carries a stage out, and which workers help it. All coordinators of a
// cluster go through all stages together.
type scheduler interface {
	// once calls do on one machine, unless the stage is done. It returns when the folder on this
	// machine has the files that do wrote.
	once(ctx context.Context, folder *rundir.Folder, stage string, do stageFunc) error
	// hire returns workers for a run. It calls broken if too many of them fail for good.
	hire(ctx context.Context, p *prepared, broken context.CancelCauseFunc) (*crew.Crew, error)
	// finishing reports whether the user has asked to end the sampling early.
	finishing() bool
	// term returns raft's current term, or 0 outside a cluster.
	term() uint64
	// tally returns how many workers the run had, and how often it was resumed. ready is the number of workers now.
	tally(w workspace, ready int) (workers, resumed int, err error)
}
