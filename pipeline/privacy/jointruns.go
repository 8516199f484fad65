package privacy

import (
	"fmt"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
)

// A JointRun is what a ledger says of the sites of one run. Its ε holds only if the other sites
// exist and add their noise, which no ledger can see. So whoever reads the ledger is told who they are.
type JointRun struct {
	Run string `json:"run"`
	Sites
}

// JointRuns describes the sites of each joint run in a ledger.
func JointRuns(view ledger.View) ([]JointRun, error) {
	var all []JointRun
	for _, run := range view.Runs {
		s, err := sitesOf(run)
		if err != nil {
			return nil, err
		}
		if s != nil {
			all = append(all, JointRun{run.Admit.Run.String(), *s})
		}
	}
	return all, nil
}

// sitesOf returns nil for a run of one site.
func sitesOf(run ledger.RunView) (*Sites, error) {
	if run.Admit.Roster == nil {
		return nil, nil
	}
	s, err := describeSitesWithout(run.Admit.Roster, run.Admit.Phases, run.Admit.Budget, run.Without.Len())
	if err == nil {
		s.describeRosters(run)
	}
	return s, err
}

// Summary names the sites, h, and the ε that holds without the other sites' noise.
func (s *Sites) Summary() string {
	text := fmt.Sprintf("%s, of which this is %s; h = %d must add their part of the noise; "+
		"with this site's noise alone, the granted ε is %s",
		strings.Join(s.Names, ", "), s.Self, s.Trusted, UpTo(2, s.EpsilonOwnShare))
	if len(s.LeftOut) > 0 {
		text += "; it went on without " + strings.Join(s.LeftOut, ", ")
	}
	return text
}
