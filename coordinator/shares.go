package coordinator

import (
	"errors"
	"path"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
)

// openShares returns the files of a joint phase's masked sums, which are stored like noised sums.
func openShares(replicas Replicas, run ledger.RunID, phase string) (*phaseFiles, error) {
	return openFiles(replicas, path.Join("runs", run.String(), phase, "shares"))
}

// addShare is addNoise in a joint phase. The masked sum is durable on a majority of the replicas before its Send,
// and leaves the site only after its Bind.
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

// recoverShare looks for the masked sum of a charge that has no Send yet, and publishes it again. It returns no
// event if no replica has it.
func (s *privatePhase) recoverShare(open ledger.OpenPlan) ([]core.Event, error) {
	sections, _, err := s.shares.findSum(s.Tenure, s.term, open.ID, open.Charge)
	if sections == nil {
		return nil, err
	}
	return s.publishShare(open, sections) // it may be on too few replicas
}

// storedShare reads the masked sum that a charge's Send names.
func (s *privatePhase) storedShare(charge ledger.ChargeID) ([]int32, error) {
	for _, raw := range slices.Backward(s.c.ledger.fsm.events()) {
		e, _ := ledger.Decode(raw) // the machine accepted it
		if send, ok := e.(ledger.Send); ok && send.Charge == charge {
			return s.shares.sum(s.Tenure, send.Blob, send.Plan, charge)
		}
	}
	return nil, errors.New("the ledger has no Send of this charge")
}

// retainShares removes all masked sums but the open Plan's.
func (s *privatePhase) retainShares(open *ledger.OpenPlan) error {
	return s.shares.sums.Keep(func(r checkpoint.Ref) bool { return open != nil && r.Label == open.Charge.String() })
}
