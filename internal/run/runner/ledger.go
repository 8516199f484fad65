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
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/pipeline/privacy"
)

// admitted is a coordinator whose ledger knows the run.
type admitted struct {
	*coordinator.Coordinator
	hangUp func() // on the other sites
}

func (a *admitted) close() {
	a.Close()
	a.hangUp()
}

// admit has the ledger admit the run, if it has not yet, and returns what the ledger knows.
func admit(ctx context.Context, p *prepared) (ledger.View, error) {
	c, err := openCoordinator(ctx, p, nil)
	if err != nil {
		return ledger.View{}, err
	}
	defer c.close()
	return c.Ledger(), nil
}

// openCoordinator opens the ledger for a run, and admits the run. workers may be nil if no step is to be taken.
func openCoordinator(
	ctx context.Context, p *prepared, workers func(term uint64) (fleet.Fleet, error),
) (*admitted, error) {
	state, err := p.exec.stateDir()
	if err != nil {
		return nil, err
	}
	run, err := ledgerIdentity(p)
	if err != nil {
		return nil, err
	}
	joint, hangUp := joinSites(p.Spec.Sites, state, p.exec.profile().unattended)
	c, err := p.exec.openLedger(ctx, p, coordinator.Options{
		StateDir:   state,
		Run:        run,
		Resume:     p.folder.Done(rundir.MarkAdmitted),
		Keep:       func() error { return storeIdentity(p.folder, p.identity) },
		Fleet:      workers,
		Arithmetic: ledger.Arithmetic(p.kinds),
		Kinds:      declaredSpeeds(p.Spec.Workers, p.kinds),
		Retake: func(ctx context.Context, arithmetic string) error {
			return p.exec.retake(ctx, p, ledger.KindsOf(arithmetic))
		},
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
		err = keystore.Store{State: state, Sites: p.Spec.Sites}.Destroy() // the ledger has the secret now
	}
	if err == nil {
		err = p.folder.MarkDone(rundir.MarkAdmitted)
	}
	if err != nil {
		opened.close()
		return nil, err
	}
	return opened, nil
}

// ledgerIdentity returns what the ledger freezes when it admits the run.
func ledgerIdentity(p *prepared) (coordinator.RunIdentity, error) {
	budget, err := privacy.Budget(p.Spec.Privacy.Epsilon, p.Spec.Privacy.Delta, p.testMode())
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
		UnitNames:  func() ([]string, error) { return inputs.UnitNames(p.Spec.Data, p.opts.Data, p.allImages()...) },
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
