package lobby

import (
	"errors"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/inputs/config"
)

// maxHeldOut is the most that init ever holds out, and so the most that a host may ask for.
const maxHeldOut = 0.15

// MayShareScore reports whether no site wants a score of its own.
func (m *Merged) MayShareScore() bool {
	return !slices.ContainsFunc(m.Proposals, func(p Proposal) bool { return p.OwnScore })
}

// Size returns the nominal size of all sites, before any units are held out.
func (m *Merged) Size() (units int) {
	for _, p := range m.Proposals {
		units += p.Size
	}
	return units
}

// ShareScore gives the run one score, unless score is nil. Every site without test images holds out the same fraction
// for it, which the roster's units then lack.
func (m *Merged) ShareScore(score *config.Score) error {
	if score == nil {
		return nil
	}
	if !m.MayShareScore() || score.TestImages || !(score.HeldOut <= maxHeldOut) {
		return errors.New("the host's offer has a joint score that the proposals do not allow")
	}
	m.Score = score
	m.Sites.JointScore = true
	for i, p := range m.Proposals {
		if !p.TestImages {
			m.Sites.Roster[i].Units = p.Size - int(math.Round(float64(p.Size)*score.HeldOut))
		}
	}
	return nil
}
