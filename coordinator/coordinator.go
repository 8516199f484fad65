package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/system/disk"
)

// Coordinator holds one run and the site's ledger. Only Ledger, Events and Export are safe for concurrent use.
type Coordinator struct {
	opt     Options
	log     *slog.Logger
	run     ledger.RunID
	store   *Store
	ledger  *raftLedger            // the site's
	secrets *secrets               // nil once the run is complete, and until this replica leads
	sites   sites.Adder            // nil as long as secrets is, and in a run of one site
	workers map[string]core.Joined // what each worker last announced
	starts  uint64                 // phases begun by this process; part of generation numbers

	// checkpointEvery is Options.CheckpointEvery, or less: see keepInterval.
	checkpointEvery int

	computedOn string // the arithmetic on which this process last led the run

	// withdrawals is the number of a cluster's withdrawals that the run was checked against.
	withdrawals int

	indexing sync.Mutex
	indexes  map[string]*commitIndex // by phase
}

// Open opens the site's ledger, unless Options.Store has it open, and admits the run if the ledger does not know it
// yet. A follower waits until the leader has admitted it. ctx is not kept.
func Open(ctx context.Context, o Options) (_ *Coordinator, err error) {
	if err := o.defaults(); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	store := o.Store
	if store == nil {
		if store, err = openStore(o.StateDir, o.Logger, o.wrapLog); err != nil {
			return nil, err
		}
	}
	c := &Coordinator{indexes: map[string]*commitIndex{}, opt: o, log: o.Logger, run: o.Run.ID, store: store, ledger: store.ledger, workers: map[string]core.Joined{}, checkpointEvery: o.CheckpointEvery}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	return c, c.enter(ctx)
}

// enter has the run admitted, or checks that the ledger has it unchanged.
func (c *Coordinator) enter(ctx context.Context) error {
	for {
		changed := c.store.Watch()
		c.withdrawals = c.store.Withdrawals() // first, so that one that comes during the check counts as unchecked
		term, leading := c.ledger.leads()
		if leading {
			err := c.enterLeading(ctx, term)
			overtaken := errors.Is(err, ledger.ErrStale) // another entry came first, so admit must look again
			if !overtaken && (c.ledger.single || !MayHaveMoved(err)) {
				return err
			}
			if err := pause(ctx, leadAgain); err != nil {
				return err
			}
			continue
		}
		if r, ok := c.ledger.fsm.run(c.run); ok {
			return c.rejoin(ctx, r)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

func (c *Coordinator) enterLeading(ctx context.Context, term uint64) error {
	if err := c.ledger.barrier(); err != nil {
		return err
	}
	c.withdrawals = c.store.Withdrawals()
	if err := c.checkFiles(); err != nil {
		return err
	}
	if err := c.admit(ctx, term); err != nil {
		return err
	}
	if r, _ := c.ledger.fsm.run(c.run); r.Complete() || r.Closed {
		return nil
	}
	return c.recallSecrets(ctx)
}

// checkFiles refuses a ledger that lacks the run, or one of its charges, although files on this disk show them.
// Such a ledger was lost or rolled back, and would count too little ε. The ledger must be current, and nothing may
// be added to it before this check.
func (c *Coordinator) checkFiles() error {
	view := c.ledger.fsm.view()
	known := chargeIDs(c.run, c.ledger.fsm.events())
	if _, admitted := view.Run(c.run); !admitted {
		if c.opt.Resume || disk.Exists(runFolder(c.opt.StateDir, c.run)) {
			return c.unknownRun()
		}
		return nil
	}
	for _, m := range c.opt.Run.Phases {
		files, err := openPhaseFiles(c.store.replicas, c.run, m.Phase)
		if err != nil {
			return err
		}
		if err := files.checkSums(known, c.opt.StateDir); err != nil {
			return err
		}
		if !m.Joint() {
			continue
		}
		if files, err = openShares(c.store.replicas, c.run, m.Phase); err != nil {
			return err
		}
		if err := files.checkSums(known, c.opt.StateDir); err != nil {
			return err
		}
	}
	return nil
}

func (c *Coordinator) unknownRun() error {
	return fmt.Errorf("the ledger in %s does not know run %s, which was begun: a run cannot continue without its ledger, for what it spent is not known; give the right directory with --state or start a new run", c.opt.StateDir, c.run)
}

// Run takes the run through the given phases, which must follow the completed ones in order. For a phase that is
// complete, it only brings the learner to its final state. A closed run takes no step: its learners are brought to the
// state after their last Commit. observe may be nil; it is called from Run's goroutine.
//
// When ctx ends, an uncharged step is abandoned, a charged one is finished, a checkpoint is written and Run returns
// ctx's error with ErrStopped. After any other error the state in memory may be ahead of the ledger: close the
// Coordinator and open it again.
func (c *Coordinator) Run(ctx context.Context, phases []Phase, observe func(Progress)) error {
	if observe == nil {
		observe = func(Progress) {}
	}
	for _, p := range phases {
		if err := c.runPhase(ctx, p, observe); err != nil {
			return err
		}
	}
	if r, _ := c.ledger.fsm.run(c.run); r.Complete() {
		if err := c.arrow("before key is destroyed"); err != nil {
			return err
		}
		return destroyKey(c.opt.StateDir, c.run)
	}
	return nil
}

func (c *Coordinator) runPhase(ctx context.Context, p Phase, observe func(Progress)) error {
	r, ok := c.ledger.fsm.run(c.run)
	i := slices.Index(r.Admit.Phases, p.Mechanism)
	if !ok || i < 0 {
		return fmt.Errorf("phase %q was not admitted like this", p.Mechanism.Phase)
	}
	if current := r.Current(); current >= 0 && current < i && !r.Closed {
		return fmt.Errorf("phase %q cannot begin before phase %q is complete", p.Mechanism.Phase, r.Admit.Phases[current].Phase)
	}
	s, err := newPrivatePhase(c, p, i, observe)
	if err != nil {
		return err
	}
	return s.run(ctx)
}

// propose proposes the entry that make builds on the ledger's head. A refusal is returned as the state machine gave it.
// ErrDeposed says that the entry is certainly not in the ledger, and any other error is an errUnknown.
func (c *Coordinator) propose(kind string, make func(prev ledger.Hash) ledger.Entry) (ledger.Answer, error) {
	if err := c.arrow("before " + kind); err != nil {
		return ledger.Answer{}, err
	}
	answer, err := c.ledger.propose(make)
	switch {
	case errors.Is(err, ErrDeposed):
		return answer, err
	case err != nil:
		return answer, errUnknown{err}
	}
	if answer.Err != nil {
		return answer, answer.Err
	}
	return answer, c.arrow("after " + kind)
}

// errUnknown says that a proposed entry may or may not be in the ledger.
type errUnknown struct{ error }

func (e errUnknown) Unwrap() error { return e.error }

// errCrash simulates a crash in tests; see Options.arrow.
type errCrash struct{ error }

func (e errCrash) Unwrap() error { return e.error }

func (c *Coordinator) arrow(name string) error {
	if c.opt.arrow == nil {
		return nil
	}
	if err := c.opt.arrow(name); err != nil {
		return errCrash{err}
	}
	return nil
}

// Ledger returns what the ledger knows, of all runs.
func (c *Coordinator) Ledger() ledger.View { return c.ledger.fsm.view() }

// Events returns the ledger's entries since it began, for accounting and
// verification. They must not be changed.
func (c *Coordinator) Events() [][]byte { return c.ledger.fsm.events() }

// Charged returns how many charges a phase had when the given step, counted from 1, was committed.
func (c *Coordinator) Charged(phase string, step int) int { return c.commits(phase)[step-1].Charges }

// Export returns the ledger as one file's content; see ledger.Import.
func (c *Coordinator) Export() []byte { return ledger.Export(c.Events()) }

// Close forgets the run's secret and closes the site that Open opened. The fleet
// stays open.
func (c *Coordinator) Close() error {
	if c.secrets != nil {
		clear(c.secrets.key[:])
	}
	if c.opt.Store != nil {
		return nil
	}
	return c.store.Close()
}
