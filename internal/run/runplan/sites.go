package runplan

import (
	"crypto/sha256"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
)

// share makes every phase of a joint run a joint one, but for a score that is each site's own.
func (r *Plan) share() (err error) {
	if r.Spec.Sites == nil {
		return nil
	}
	for i, m := range r.Mechanisms {
		switch {
		case i > r.TrainerIndex && !m.Parallel:
			return fmt.Errorf("phase %s must be composed in parallel in a joint run, and cannot on these test images: score on held-out units instead", m.Phase)
		case m.Dim > sites.MaxDim:
			return fmt.Errorf("phase %s has %d coordinates, and sites add up at most %d: train adapters, or smaller ones", m.Phase, m.Dim, sites.MaxDim)
		case (!m.Parallel || r.Spec.SharesScore()) && !m.Joint():
			if r.Mechanisms[i], err = r.Shared(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// Roster is nil in a run of one site. Its agreement is a hash of all that must be the same at
// every site, as this program derives it: base is the hash of the whole base.
func (r *Plan) Roster(base string) (*ledger.Roster, error) {
	s := r.Spec.Sites
	if s == nil {
		return nil, nil
	}
	mechanisms, learners, err := r.Learners(false, phase.Coordinator{})
	if err != nil {
		return nil, err
	}
	h := sha256.New()
	fmt.Fprintf(h, "dploda agreement %d\ncontributions %d\nbase %s\nencoder %s %q\nunit %s\nboxes %t\nsettings %x\n",
		sites.Version, task.Version, base, r.EncoderHash(), r.Encoder.Settings(), r.LedgerUnit(), r.Regions.Boxes, sha256.Sum256(r.Spec.Agreed()))
	for i, m := range mechanisms {
		state, err := learners[i].MarshalState()
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(h, "phase %x %x\n", m.Digest(), sha256.Sum256(state))
	}
	for _, m := range r.Mechanisms {
		if m.Parallel && m.Joint() {
			fmt.Fprintf(h, "score %x\n", m.Digest())
		}
	}
	roster := &ledger.Roster{Self: s.Index(), Agreement: ledger.Hash(h.Sum(nil))}
	for _, site := range s.Roster {
		roster.Sites = append(roster.Sites, site.Name)
	}
	return roster, nil
}
