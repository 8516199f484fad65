package runner

import (
	"context"
	"encoding/hex"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/pipeline/privacy"
)

// fleetProvider returns the workers of a raft term. It is nil if no step is to be taken.
type fleetProvider = func(term uint64) (fleet.Fleet, error)

// runLedger is the ledger as one prepared run uses it.
type runLedger interface {
	ledgerReader
	// open has the ledger admit the run, unless it has already, and returns the coordinator of its steps.
	open(ctx context.Context, workers fleetProvider) (*admitted, error)
	// keep is called after a stage of private steps, so that read finds that stage's charges.
	keep(c *coordinator.Coordinator) error
	// computedOn returns the device types of the run's last step.
	computedOn() []string
}

// ledgerReader is the part of a runLedger that the report needs.
type ledgerReader interface {
	read(ctx context.Context) (ledger.View, error)
	// retaken returns the device types on which a step was computed although its Plan named others. The
	// ledger learns of such a change only from the next Plan, and a run's last step has no next Plan.
	retaken() []string
	// unrecorded is statedir.Unrecorded for the run's data domain.
	unrecorded(ledger.View) []string
}

func (p *prepared) unrecorded(view ledger.View) []string {
	state, _ := p.opts.stateDir(p.Spec) // without one, any ledger of this machine may have the tags
	run, _ := view.Run(p.runID())
	return statedir.Unrecorded(state, view, run.Admit.Domain)
}

// admitted is a coordinator whose ledger knows the run.
type admitted struct {
	*coordinator.Coordinator
	hangUp func() // closes the connection to the other sites
}

func (a *admitted) close() {
	a.Close()
	a.hangUp()
}

// admit has the ledger admit the run, if it has not yet, and returns what the ledger knows.
func admit(ctx context.Context, l runLedger) (ledger.View, error) {
	c, err := l.open(ctx, nil)
	if err != nil {
		return ledger.View{}, err
	}
	defer c.close()
	return c.Ledger(), nil
}

// openCoordinator is what both executors share of runLedger.open. open wraps coordinator.Open.
func openCoordinator(
	ctx context.Context, p *prepared, workers fleetProvider,
	open func(context.Context, coordinator.Options) (*coordinator.Coordinator, error),
) (*admitted, error) {
	state, err := p.opts.stateDir(p.Spec)
	if err != nil {
		return nil, err
	}
	run, err := ledgerIdentity(p)
	if err != nil {
		return nil, err
	}
	joint, hangUp := joinSites(p.Spec.Sites, state, p.exec.unattended)
	c, err := open(ctx, coordinator.Options{
		StateDir:        state,
		Run:             run,
		Resume:          p.folder.Done(rundir.MarkAdmitted),
		Keep:            func() error { return storeIdentity(p.folder, p.identity) },
		Fleet:           workers,
		Arithmetic:      ledger.Arithmetic(p.kinds),
		Kinds:           declaredSpeeds(p.Spec.Workers, p.kinds),
		Joint:           joint,
		TestSeed:        p.opts.TestSeed,
		Logger:          p.log,
		MinWorkers:      p.Spec.Workers.Min,
		CheckpointEvery: p.Spec.CheckpointEvery,
	})
	if err != nil {
		hangUp()
		return nil, err
	}
	opened := &admitted{c, hangUp}
	if p.Spec.Sites != nil {
		err = keystore.Store{State: state, Sites: p.Spec.Sites}.Destroy() // the ledger has the site's secret now
	}
	if err == nil {
		err = p.folder.MarkDone(rundir.MarkAdmitted)
	}
	if err == nil {
		err = keepPlaces(p, state)
	}
	if err != nil {
		opened.close()
		return nil, err
	}
	return opened, nil
}

// ledgerIdentity returns the facts about the run that the ledger records at admission, and that cannot change
// afterwards.
func ledgerIdentity(p *prepared) (coordinator.RunIdentity, error) {
	budget, err := privacy.Budget(p.Spec.Privacy.Epsilon, p.Spec.Privacy.Delta, p.testMode)
	if err != nil {
		return coordinator.RunIdentity{}, err
	}
	hash, err := hex.DecodeString(p.Spec.Hash())
	if err != nil {
		return coordinator.RunIdentity{}, err
	}
	return coordinator.RunIdentity{
		ID:         p.runID(),
		Domain:     p.Spec.Privacy.Domain,
		Public:     p.Spec.Data.Public,
		Unit:       p.LedgerUnit(),
		Adjacency:  p.LedgerAdjacency(),
		Spec:       ledger.Hash(hash),
		Budget:     budget,
		Phases:     p.Mechanisms,
		Roster:     p.roster,
		Declared:   int64(p.Spec.Data.NominalSize),
		Settings:   p.Spec.Data.Appearance(p.Base.Traits.Image).Encode(),
		Tags:       func(key []byte) ([]tags.Tag, error) { return dataset.Tags(key, p.allImages()...) },
		Likenesses: func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, p.allImages()...) },
		Units: func(key []byte, likenesses bool) ([]tags.Unit, error) {
			return p.source.TagUnits(p.data, key, likenesses)
		},
	}, nil
}

// declaredSpeeds returns how fast the config says a worker of each device type is; nil for a run on one type.
func declaredSpeeds(w config.Workers, kinds []string) map[string]float64 {
	if len(kinds) < 2 {
		return nil
	}
	speeds := map[string]float64{}
	for i, kind := range w.Kinds {
		speeds[choice.Successor(kind)] = w.Speeds[i]
	}
	return speeds
}
