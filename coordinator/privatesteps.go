package coordinator

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/dp/sampler"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/sites"
)

func (s *privatePhase) Do(effect core.Effect) ([]core.Event, error) {
	switch e := effect.(type) {
	case core.ProposePlan, core.ProposeSend, core.ProposeBind, core.ProposeCommit:
		return s.propose(e)
	case core.ProposeCharge:
		// A noised sum that finds no room on the disk would waste the charge.
		if err := s.reserve(); err != nil {
			return nil, err
		}
		return s.propose(e)
	case core.ProposeComplete:
		s.announceShort()
		if s.drawn.Joint() {
			if err := s.part(); err != nil {
				return nil, err
			}
		}
		return s.propose(e)
	case core.Resync:
		if err := s.c.ledger.barrier(); err != nil {
			return nil, err
		}
		return []core.Event{s.LedgerEvent()}, nil
	case core.DrawSample:
		return s.drawSample(e)
	case core.StartGeneration:
		return s.start(e)
	case core.AddNoise:
		return s.addNoise(e)
	case core.FindNoised:
		return s.findNoised(e)
	case core.Exchange:
		return s.exchange(e)
	case core.Checkpoint:
		return s.checkpoint(e)
	}
	return nil, fmt.Errorf("a private phase has no %T", effect)
}

// reserve preallocates the file for the sum that a charge will pay for. In a joint phase that is the site's own
// masked sum: a lost total can be fetched again, but a lost masked sum cannot.
func (s *privatePhase) reserve() error {
	if s.drawn.Joint() {
		return s.shares.reserveSum(s.Dim + sites.MACWords)
	}
	return s.files.reserveSum(s.Dim)
}

// announceShort tells the user if the phase is about to end short.
func (s *privatePhase) announceShort() {
	if p := s.phaseView(); p.Short() {
		s.Report(fmt.Sprintf("phase %s ends short, after %d of %d steps: its reserve of charges is used up; "+
			"the run goes on with what was released", s.Name, p.Commits, p.Mechanism.Steps))
	}
}

// propose turns the core's proposal into an entry on the ledger's head.
func (s *privatePhase) propose(effect core.Effect) ([]core.Event, error) {
	alone := s.c.ledger.single
	if !alone && s.Deposed() {
		return nil, ErrDeposed
	}
	if _, charges := effect.(core.ProposeCharge); charges {
		if err := s.c.refuseStale(); err != nil {
			return nil, err
		}
	}
	kind, build := s.entry(effect)
	answer, err := s.c.propose(kind, build)
	switch {
	case errors.As(err, new(errCrash)), errors.Is(err, ErrDeposed):
		return nil, err
	case err != nil && !alone && s.Deposed(): // whoever proposes next begins with a barrier
		return nil, fmt.Errorf("%w: %w", ErrDeposed, err)
	case errors.As(err, new(errUnknown)):
		return []core.Event{core.Unknown{Err: err}}, nil
	case err != nil:
		return []core.Event{core.Refused{Err: err}}, nil
	}
	if answer.Receipt.Live() {
		s.receipt = answer.Receipt
	}
	return []core.Event{s.LedgerEvent()}, nil
}

func (s *privatePhase) entry(effect core.Effect) (kind string, build func(prev ledger.Hash) ledger.Entry) {
	run := s.c.run
	switch e := effect.(type) {
	case core.ProposePlan:
		nonce := s.c.secrets.nonce(e.Phase, e.Step)
		return "plan", func(prev ledger.Hash) ledger.Entry {
			return ledger.Plan{Run: run, Prev: prev, Phase: e.Phase, Step: e.Step, Nonce: nonce, Arithmetic: cmp.Or(e.Arithmetic, s.arithmetic), State: s.State}
		}
	case core.ProposeCharge:
		id := newChargeID()
		s.c.ledger.fsm.claim(id)
		return "charge", func(prev ledger.Hash) ledger.Entry {
			return ledger.Charge{Run: run, Prev: prev, Plan: e.Plan, Charge: id}
		}
	case core.ProposeSend:
		return "send", func(prev ledger.Hash) ledger.Entry {
			return ledger.Send{Run: run, Prev: prev, Plan: e.Plan, Charge: e.Charge, Blob: e.Blob}
		}
	case core.ProposeBind:
		return "bind", func(prev ledger.Hash) ledger.Entry {
			return ledger.Bind{Run: run, Prev: prev, Plan: e.Plan, Attempt: e.Attempt}
		}
	case core.ProposeCommit:
		return "commit", func(prev ledger.Hash) ledger.Entry {
			return ledger.Commit{Run: run, Prev: prev, Plan: e.Plan, Charge: e.Charge, Blob: e.Blob, PrevState: e.PrevState, NewState: e.NewState}
		}
	case core.ProposeComplete:
		return "complete", func(prev ledger.Hash) ledger.Entry {
			return ledger.Complete{Run: run, Prev: prev, Phase: e.Phase}
		}
	}
	panic(fmt.Sprintf("no entry for %T", effect))
}

// drawSample tosses the Plan's coins.
func (s *privatePhase) drawSample(e core.DrawSample) ([]core.Event, error) {
	s.Awaited = 0 // a sum that still arrives belongs to another Plan
	s.DropSum()
	if s.source != nil {
		s.source.Wipe()
	}
	s.source = s.noise.take(s.c.secrets, s.drawn, e.Plan.Plan.Step) // it is drawn while the workers load the parameters and compute
	named := s.c.secrets.plan(s.mechanism, e.Plan.Plan)
	sampled := core.Sampled{Plan: e.Plan.ID, IDs: sampler.Coins(s.c.secrets.key, named).Sample(s.examples)}
	if s.kinds != nil || s.mixes {
		coin := sampler.KindCoin(s.c.secrets.key, named)
		for _, id := range sampled.IDs {
			sampled.KindCoins = append(sampled.KindCoins, coin(id))
		}
	}
	return []core.Event{sampled}, nil
}

func (s *privatePhase) start(e core.StartGeneration) ([]core.Event, error) {
	s.arithmetic = cmp.Or(e.Arithmetic, s.arithmetic)
	s.noteKinds()
	if e.Plan.Plan.Arithmetic != s.arithmetic {
		if err := s.c.opt.Retake(s.Tenure, s.arithmetic); err != nil {
			return nil, err
		}
	}
	s.plan = e.Plan.ID
	key := sampler.DrawKey(s.c.secrets.key, s.c.secrets.plan(s.mechanism, e.Plan.Plan))
	failure, err := s.Assign(e, fleet.Assignment{Run: s.c.run, DrawKey: key, Room: s.mechanism.SampleRoom()})
	if failure != nil || err != nil {
		return failure, err
	}
	if err := s.reserve(); err != nil { // while the workers compute
		return nil, err
	}
	return nil, s.Arrow("generation started")
}

// addNoise is the only place where an exact sum becomes a noised one. While the noised sum becomes durable, this
// replica and a majority compute the new state, which the Commit then names. If that Commit fails, the learner is ahead
// of the ledger.
func (s *privatePhase) addNoise(e core.AddNoise) ([]core.Event, error) {
	if s.sum == nil || s.source == nil {
		return nil, errors.New("there is no sum to add noise to")
	}
	if s.drawn.Joint() {
		return s.addShare(e.Plan)
	}
	noised, err := noise.AddNoise(*s.sum, s.receipt, s.source)
	if err := s.noiseUsed(err); err != nil {
		return nil, err
	}
	if next := e.Plan.Plan.Step + 1; next < uint64(s.mechanism.Steps) {
		s.noise.begin(s.c.secrets, s.drawn, next, runtime.GOMAXPROCS(0)-1) // one core is left to apply this step
	}
	s.mechanism.Rescale(noised.Values(), e.Plan.Without.Len())
	return s.publish(e.Plan, noised.Values())
}

// noiseUsed wipes the exact sum and forgets the receipt and the source of noise, whether adding noise failed or not.
func (s *privatePhase) noiseUsed(failure error) error {
	s.DropSum()
	s.receipt, s.source = ledger.ChargeReceipt{}, nil
	if failure != nil {
		return failure
	}
	return s.Arrow("noise added")
}

// publish learns from a new noised sum while that becomes durable.
func (s *privatePhase) publish(open ledger.OpenPlan, noised []int32) ([]core.Event, error) {
	durable, err := s.settle(open, noised, sumSections(open, noised))
	if err != nil {
		return nil, err
	}
	return durable, s.Arrow("noised sum durable")
}

func (s *privatePhase) settle(open ledger.OpenPlan, noised []int32, file []checkpoint.Section) ([]core.Event, error) {
	return s.replicate(open.Charge, func() error { return s.takeIn(open, noised) }, func(to func() []byte) (ledger.Hash, error) {
		return s.files.publishSum(s.Tenure, s.term, open.Charge, file, to)
	})
}

// takeIn applies the noised sum of a charge to the learner, unless this replica did so as a follower.
func (s *privatePhase) takeIn(open ledger.OpenPlan, noised []int32) error {
	if s.Applied == int(open.Plan.Step)+1 && s.ahead == open.Charge {
		return nil
	}
	if err := s.CheckState(int(open.Plan.Step), open.Plan.State); err != nil {
		return err
	}
	if err := s.learn(open.Plan.Step, noised); err != nil {
		return err
	}
	s.ahead = open.Charge
	return nil
}

func (s *privatePhase) findNoised(e core.FindNoised) ([]core.Event, error) {
	find := s.recoverSum
	switch {
	case e.Plan.Stale:
		find = s.recoverStale
	case s.drawn.Joint():
		find = s.recoverShare
	}
	if found, err := find(e.Plan); found != nil || err != nil {
		return found, err
	}
	s.Log.Warn("a charge has no noised sum; its step is computed again with a new sample, at the cost of one more charge", "step", e.Plan.Plan.Step)
	return []core.Event{core.Missing{Charge: e.Plan.Charge}}, nil
}

// recoverSum looks for the noised sum of a charge, and continues from it. It returns no event if no replica has the
// sum.
func (s *privatePhase) recoverSum(open ledger.OpenPlan) ([]core.Event, error) {
	sections, noised, err := s.files.findSum(s.Tenure, s.term, open.ID, open.Charge)
	switch {
	case err != nil:
		return nil, err
	case sections != nil:
		return s.settle(open, noised, sections) // it may be on too few replicas
	case s.Applied != s.phaseView().Commits:
		// This replica added the noise, was deposed before the sum was on any disk, and now leads again. Its learner
		// has applied a sum that nobody has, and must be rebuilt.
		s.known = false
		return nil, s.catchUp(s.Tenure, true)
	}
	return nil, nil
}

// checkpoint makes the learner's state durable on a majority of replicas.
func (s *privatePhase) checkpoint(e core.Checkpoint) ([]core.Event, error) {
	if s.Applied != e.At.Commits {
		return nil, driver.ErrState
	}
	learner, err := s.learner.MarshalState()
	if err != nil {
		return nil, err
	}
	if err := s.Arrow("before checkpoint"); err != nil {
		return nil, err
	}
	view := s.c.ledger.fsm.view()
	c := Checkpoint{Learner: learner, Events: s.c.ledger.fsm.events()[:view.Entries], Position: Position{
		Run: s.c.run.String(), Phase: s.Name, Commits: e.At.Commits, Charges: e.At.Charges,
		State: s.State.String(), Entries: view.Entries, Head: view.Head.String(), Every: s.c.checkpointEvery}}
	if t, ok := s.learner.(Tensors); ok {
		if c.Tensors, err = t.Tensors(); err != nil {
			return nil, err
		}
	}
	ref, err := s.writer.publish(s.Tenure, s.term, c, s.store.LogIsCurrent)
	if err != nil {
		return nil, err
	}
	if err := s.store.nameCheckpoint(s.c.run, c.Position, ref, len(learner)); err != nil {
		return nil, err
	}
	if err := s.Arrow("checkpoint durable"); err != nil {
		return nil, err
	}
	s.mark = e.At
	return []core.Event{core.Done{}}, s.retain()
}

func (s *privatePhase) retain() error {
	open := s.view().Open
	if s.shares == nil {
		return s.files.retain(s.commits(), 0, open)
	}
	return errors.Join(s.retainShares(open), s.files.retain(s.commits(), 1, open)) // another site may lack the last total
}
