package privacy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
)

// SiteSteps says which sites took part in some committed steps of a joint phase.
type SiteSteps struct {
	Phase string   `json:"phase"`
	First int      `json:"first_step"` // from 1
	Last  int      `json:"last_step"`
	Sites []string `json:"sites"`
	// Trusted is the number of trusted sites in these steps. ShareSigmaGrid is the standard deviation of each
	// site's noise, in grid units.
	Trusted        int   `json:"trusted"`
	ShareSigmaGrid int64 `json:"share_sigma_grid"`
}

// describeRosters adds who was left out of a run, and who took part in which of its steps.
func (s *Sites) describeRosters(run ledger.RunView) {
	if run.Without == 0 {
		return
	}
	roster := run.Admit.Roster
	s.LeftOut = roster.Names(run.Without)
	for _, stretch := range run.Stretches {
		m := run.Admit.Phases[stretch.Phase].Without(stretch.Without.Len())
		s.Steps = append(s.Steps, SiteSteps{
			Phase: m.Phase, First: stretch.From + 1, Last: stretch.To, Sites: roster.Names(^stretch.Without),
			Trusted: max(1, m.Trusted), ShareSigmaGrid: m.ShareSigma(),
		})
	}
}

// Participation says in a sentence who took part in which steps, or is "" if all took part in all.
func (s *Sites) Participation() string {
	if len(s.LeftOut) == 0 {
		return ""
	}
	var parts []string
	for i, steps := range s.Steps {
		part := fmt.Sprintf("steps %d to %d of %s", steps.First, steps.Last, steps.Phase)
		if steps.First == steps.Last {
			part = fmt.Sprintf("step %d of %s", steps.First, steps.Phase)
		}
		if i > 0 && slices.Equal(steps.Sites, s.Steps[i-1].Sites) {
			parts[len(parts)-1] += ", " + part
		} else {
			parts = append(parts, strings.Join(steps.Sites, ", ")+" took part in "+part)
		}
	}
	return strings.Join(slices.Insert(parts, 0, "The run went on without "+strings.Join(s.LeftOut, ", ")), "; ") + "."
}

// fewestShares returns the fraction of the required noise variance that remains if one trusted site is dishonest.
// With h' trusted sites that is (h' − 1)/h'. The result is the least such value over the rosters with up to leftOut
// sites left out: 2/3 for 4 trusted sites and one left out. h' = 1 does not count, since a site then adds all of
// the noise itself.
func fewestShares(trusted, leftOut int) float64 {
	least := 1.0
	for h := trusted; h >= max(2, trusted-leftOut); h-- {
		least = float64(h-1) / float64(h)
	}
	return least
}

func (v *Verification) compareRosters(stated, found *Sites) {
	if len(stated.LeftOut)+len(stated.Steps)+len(found.LeftOut) == 0 {
		return
	}
	same := slices.Equal(stated.LeftOut, found.LeftOut) && slices.EqualFunc(stated.Steps, found.Steps, SiteSteps.equal)
	v.Checks = append(v.Checks, Check{"sites of the steps", stated.Participation(), found.Participation(), same})
}

func (a SiteSteps) equal(b SiteSteps) bool {
	return a.Phase == b.Phase && a.First == b.First && a.Last == b.Last && slices.Equal(a.Sites, b.Sites) &&
		a.Trusted == b.Trusted && a.ShareSigmaGrid == b.ShareSigmaGrid
}
