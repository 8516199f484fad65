package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/dp/plan"
)

// privatePhase takes a phase on private images from the step that the ledger has reached to its end. It holds what
// neither the core nor the loop may see: exact sums, noise and receipts.
type privatePhase struct {
	phaseLoop
	c         *Coordinator
	mechanism plan.Mechanism // as admitted
	drawn     plan.Mechanism // the mechanism of the noise; in a joint phase, for the sites that remain
	index     int            // among the run's phases
	examples  int
	writer    checkpointWriter
	shares    *phaseFiles // nil unless the phase is joint

	initial []byte          // the learner's initial state
	known   bool            // State and Applied describe what the learner holds
	ahead   ledger.ChargeID // the charge of the last sum applied, until its Commit shows in the ledger
	mark    core.Mark       // of the checkpoint that the learner was rebuilt from
	// truncated says that the learner of a closed run has fewer steps than the ledger has commits, because a noised
	// sum is lost.
	truncated bool

	inStep      bool      // a follower could apply the last sum that was pushed to it
	behindSince time.Time // when it first saw a Commit beyond that sum

	// The remaining fields belong to a term in which this replica leads.
	arithmetic string             // of the fleet
	kinds      map[string]float64 // the fleet's device types and their declared speeds; nil if there is one type
	mixes      bool               // the core chooses the kinds of each step
	plan       ledger.PlanID      // of the newest generation
	sum        *noise.ExactSum    // of the newest generation
	receipt    ledger.ChargeReceipt
	source     *noise.Source // of the open Plan
	noise      noiseAhead
	masked     ledger.ChargeID // the charge of the last masked sum that was made in this term
	stop       context.Context // ends a wait for other sites
}

func newPrivatePhase(c *Coordinator, p Phase, index int, observe func(Progress)) (*privatePhase, error) {
	files, err := openPhaseFiles(c.store.replicas, c.run, p.Mechanism.Phase)
	if err != nil {
		return nil, err
	}
	if c.opt.fault != nil { // only in tests of one replica: a cluster's stores are already in use here
		files.checkpoints.InjectFaults(c.opt.fault)
		files.sums.InjectFaults(c.opt.fault)
	}
	s := &privatePhase{c: c, mechanism: p.Mechanism, drawn: p.Mechanism, index: index, examples: p.Examples}
	s.phaseLoop = newPhaseLoop(s, driver.Driver{Name: p.Mechanism.Phase, Dim: p.Mechanism.Dim, Log: c.log, Workers: c.workers, Arrow: c.arrow}, c.store, files, p.Learner)
	s.observe = observe
	s.writer = checkpointWriter{files: files, least: cmp.Or(c.opt.leastContinued, defaultLeastContinued)}
	if p.Mechanism.Joint() {
		if s.shares, err = openShares(c.store.replicas, c.run, p.Mechanism.Phase); err != nil {
			return nil, err
		}
	}
	s.initial, err = p.Learner.MarshalState()
	return s, err
}

func (s *privatePhase) keepUp(ctx context.Context, leading bool) (done bool, err error) {
	if !leading && s.awaitsPush() {
		return false, nil
	}
	if err := s.catchUp(ctx, s.c.ledger.single); err != nil {
		return false, err
	}
	view := s.phaseView()
	if s.truncated {
		s.Report(fmt.Sprintf("a file of phase %s is lost, so the model has %d of the %d steps that were released", s.Name, s.Applied, view.Commits))
		return true, nil
	}
	return (view.Complete || view.Closed) && s.Applied == view.Commits, nil
}

// awaitsPush reports whether a follower that lacks committed sums should leave them to the leader's pushes. A Commit needs
// only a majority, so it often overtakes its sum on the way to the slowest replica. Fetching that sum too would double
// this replica's work, and keep it the slowest.
func (s *privatePhase) awaitsPush() bool {
	if !s.inStep || s.Applied >= s.phaseView().Commits {
		return false
	}
	if s.behindSince.IsZero() {
		s.behindSince = time.Now()
	}
	s.inStep = time.Since(s.behindSince) < followAgain
	return s.inStep
}

func (s *privatePhase) readPushed(sections []checkpoint.Section) (func() ([]byte, error), error) {
	n, err := readSum(sections)
	return func() ([]byte, error) { return s.take(n) }, err
}

// take applies a noised sum on a follower. The leader computes a sum only from a committed state.
// So the previous step is committed, even if this replica's ledger does not show that yet.
func (s *privatePhase) take(n noisedSum) ([]byte, error) {
	switch {
	case s.Applied == int(n.from.step)+1 && s.ahead == n.charge: // the leader asks again
	case s.Applied == int(n.from.step) && s.State == n.from.state:
		s.reportStep()
		if err := s.learn(n.from.step, n.values); err != nil {
			return nil, err
		}
		s.ahead, s.inStep, s.behindSince = n.charge, true, time.Time{}
	default:
		s.inStep = false
		return nil, nil // the sum stays on disk for catchUp
	}
	state := s.State
	return state[:], nil
}

func (s *privatePhase) takeOver(ctx context.Context) error {
	if view := s.phaseView(); view.Complete || view.Closed { // an earlier leader has finished the phase, and may have destroyed the run's key
		return nil
	}
	if err := s.c.checkFiles(); err != nil {
		return err
	}
	if err := s.c.recallSecrets(ctx); err != nil {
		return err
	}
	if err := s.catchUp(ctx, true); err != nil {
		return err
	}
	if s.c.opt.Fleet == nil {
		return errors.New("the coordinator has no fleet to compute with")
	}
	var err error
	if s.Fleet, err = s.c.opt.Fleet(s.term); err != nil {
		return err
	}
	s.c.starts++
	cfg := core.Config{
		Phase: s.index, MinWorkers: s.c.opt.MinWorkers, MaxFailures: s.c.opt.MaxFailures, CheckpointEvery: s.c.checkpointEvery,
		Generation: s.firstGeneration(s.c.starts),
	}
	if err := s.computeOn(&cfg); err != nil {
		return err
	}
	s.Core = core.New(cfg, s.mark)
	if s.shares == nil {
		return nil
	}
	s.stop = ctx
	ended, err := s.meet()
	if ended {
		s.Core.Step(core.Ended{}) // the core acts on this only once it has the ledger's view
	}
	return err
}

func (s *privatePhase) stepDown() {
	s.files.sums.Release()
	if s.shares != nil {
		s.shares.sums.Release()
	}
	s.DropSum()
	if s.source != nil {
		s.source.Wipe()
	}
	s.noise.stop()
	s.source, s.receipt, s.masked = nil, ledger.ChargeReceipt{}, ledger.ChargeID{}
}

// HoldSum binds a sum to the Plan that it was computed for, not to the one that may be open now.
func (s *privatePhase) HoldSum(values []int32) error {
	sum, err := noise.NewExactSum(s.drawn, s.plan, values)
	if err == nil {
		s.sum = &sum
	}
	return err
}

func (s *privatePhase) DropSum() {
	if s.sum != nil {
		s.sum.Wipe()
	}
	s.sum = nil
}

func (s *privatePhase) view() ledger.RunView {
	r, _ := s.c.ledger.fsm.run(s.c.run)
	return r
}

func (s *privatePhase) phaseView() ledger.PhaseView { return s.view().Phases[s.index] }

func (s *privatePhase) LedgerEvent() core.Event {
	e := core.Ledger{View: s.view()}
	if s.receipt.Live() {
		e.Receipt = s.receipt.ChargeID()
	}
	return e
}

// Report passes the phase's progress to the observer. The learner may be one sum ahead of the ledger. That sum was
// charged, so reporting on it reveals only what was released.
func (s *privatePhase) Report(note string) {
	view := s.phaseView()
	p := Progress{Steps: s.mechanism.Steps, Charges: view.Charges, Committed: s.Applied, Note: note}
	if s.Applied != view.Commits || s.Applied > 0 && s.State != view.State {
		p.Committed = max(0, s.Applied-1)
	}
	s.tell(p)
}
