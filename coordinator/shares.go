package coordinator

import (
	"errors"
	"path"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/internal/sites"
)

// openShares returns the files of a joint phase's masked shares, which are stored like noised sums.
func openShares(replicas Replicas, run ledger.RunID, phase string) (*phaseFiles, error) {
	return openFiles(replicas, path.Join("runs", run.String(), phase, "shares"))
}

// addShare is addNoise in a joint phase. The masked share is durable on a majority of the
// replicas before its Send, and leaves the site only after that.
func (s *privatePhase) addShare(open ledger.OpenPlan) ([]core.Event, error) {
	r := round(s.view(), position(s.index, int(open.Plan.Step)), open.Plan.State)
	masked, err := noise.AddShare(*s.sum, s.receipt, s.source, func(share []int32) []int32 { return s.c.sites.Mask(r, share) })
	if err := s.noiseUsed(err); err != nil {
		return nil, err
	}
	s.masked = open.Charge
	return s.publishShare(open, sumSections(open, masked))
}

func (s *privatePhase) publishShare(open ledger.OpenPlan, sections []checkpoint.Section) ([]core.Event, error) {
	blob, err := s.shares.publishSum(s.Tenure, s.term, open.Charge, sections, nil)
	if err != nil {
		return nil, err
	}
	return []core.Event{core.Masked{Charge: open.Charge, Blob: blob}}, s.Arrow("share durable")
}

// recoverShare returns no event if the share of a charge without a Send is nowhere.
func (s *privatePhase) recoverShare(open ledger.OpenPlan) ([]core.Event, error) {
	sections, _, err := s.shares.findSum(s.Tenure, s.term, open.ID, open.Charge)
	if sections == nil {
		return nil, err
	}
	return s.publishShare(open, sections) // it may be on too few replicas
}

// storedShare reads the masked share that a charge's Send names.
func (s *privatePhase) storedShare(phase string, charge ledger.ChargeID) ([]int32, error) {
	files, err := openShares(s.store.replicas, s.c.run, phase)
	if err != nil {
		return nil, err
	}
	for _, raw := range slices.Backward(s.c.ledger.fsm.events()) {
		e, _ := ledger.Decode(raw) // the machine accepted it
		if send, ok := e.(ledger.Send); ok && send.Charge == charge {
			return files.sum(s.Tenure, send.Blob, send.Plan, charge)
		}
	}
	return nil, errors.New("the ledger has no Send of this charge")
}

// sent returns what this site sends at a barrier, or has sent in a committed step; nil if it has nothing.
func (s *privatePhase) sent(at sites.Position) (sites.Round, []int32) {
	view := s.view()
	if at.Step == 0 {
		r := round(view, at, ledger.Hash{})
		return r, s.c.sites.Mask(r, nil)
	}
	phase := view.Phases[at.Phase].Mechanism.Phase
	commits := commitsOf(s.c.ledger.fsm.events(), s.c.run, phase)
	if int(at.Step) > len(commits) {
		return sites.Round{}, nil
	}
	c := commits[at.Step-1]
	masked, _ := s.storedShare(phase, c.Charge) // without it the relay goes on waiting, and says for whom
	return round(view, at, c.PrevState), masked
}

// retainShares removes those before the last committed step, whose totals all sites have.
func (s *privatePhase) retainShares(commits []commit) error {
	return s.shares.sums.Keep(func(r checkpoint.Ref) bool {
		covered := func(c commit) bool { return c.Charge.String() == r.Label }
		return !slices.ContainsFunc(commits[:max(0, len(commits)-1)], covered)
	})
}
