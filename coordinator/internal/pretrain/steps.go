// Package pretrain takes steps on public images. It can reach neither the noise, the sampler nor
// the replicated ledger.
package pretrain

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/fleet"
)

// Steps are the steps of a public phase: nothing is sampled, noised or charged. Instead of the ledger, the core gets a
// view in memory, which is lost with the leader. The next leader computes a lost step again, with the same outcome.
type Steps struct {
	d       *driver.Driver
	job     [16]byte
	parts   int // how many parts a step has
	view    ledger.RunView
	receipt ledger.ChargeID
	Sum     []int32 // of the newest generation; nil before it has come
}

// NewSteps begins at the learner's current step. For the core, the phase ends after until steps.
func NewSteps(d *driver.Driver, job [16]byte, parts, until int) *Steps {
	return &Steps{d: d, job: job, parts: parts, view: ledger.RunView{Phases: []ledger.PhaseView{{
		Mechanism: plan.Mechanism{Phase: d.Name, Dim: d.Dim, Steps: until},
		Charges:   d.Applied, Commits: d.Applied, Started: true, State: d.State,
	}}}}
}

// LedgerEvent implements driver.Interpreter.
func (s *Steps) LedgerEvent() core.Event {
	v := s.view
	v.Phases = append([]ledger.PhaseView(nil), v.Phases...)
	if v.Open != nil {
		open := *v.Open
		v.Open = &open
	}
	return core.Ledger{View: v, Receipt: s.receipt}
}

// enter applies a proposal of the core to the view. It refuses none, since the core proposes only what follows from the
// view.
func (s *Steps) enter(effect core.Effect) {
	p := &s.view.Phases[0]
	switch e := effect.(type) {
	case core.ProposePlan:
		at := binary.BigEndian.AppendUint64([]byte("step of "+e.Phase), e.Step)
		s.view.Open = &ledger.OpenPlan{ID: sha256.Sum256(append(at, p.State[:]...)), Plan: ledger.Plan{Phase: e.Phase, Step: e.Step, State: p.State}}
	case core.ProposeCharge:
		s.view.Open.Charged, s.view.Open.Charge = true, ledger.ChargeID(s.view.Open.ID[:len(s.receipt)])
		s.receipt = s.view.Open.Charge
		p.Charges++
	case core.ProposeCommit:
		s.view.Open, s.receipt = nil, ledger.ChargeID{}
		p.Commits++
		p.State = e.NewState
	case core.ProposeComplete:
		p.Complete = true
	}
}

// Do carries out the effects that store nothing.
func (s *Steps) Do(effect core.Effect) ([]core.Event, error) {
	switch e := effect.(type) {
	case core.ProposePlan, core.ProposeCharge, core.ProposeCommit, core.ProposeComplete:
		if s.d.Phase.Deposed() {
			return nil, driver.ErrDeposed
		}
		s.enter(e)
		return []core.Event{s.LedgerEvent()}, nil
	case core.DrawSample: // the sample is all parts
		ids := make([]uint32, s.parts)
		for i := range ids {
			ids[i] = uint32(i)
		}
		return []core.Event{core.Sampled{Plan: e.Plan.ID, IDs: ids}}, nil
	case core.StartGeneration:
		return s.d.Assign(e, fleet.Assignment{Run: s.job, Room: s.parts})
	}
	return nil, fmt.Errorf("a public phase has no %T", effect) // Resync and FindNoised: the view is never in doubt
}

// HoldSum implements driver.Interpreter.
func (s *Steps) HoldSum(values []int32) error {
	s.Sum = values
	return nil
}

// DropSum implements driver.Interpreter.
func (s *Steps) DropSum() { s.Sum = nil }
