package runplan

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase/task"
)

// Headroom is how many times the nominal number of units a run is sized for.
const Headroom = plan.SlackNominal

// addHeadroom moves the calibrated mechanisms to grids on which more units than declared fit.
func (r *Plan) addHeadroom() {
	r.Calibrated = slices.Clone(r.Mechanisms)
	for i, m := range r.Calibrated {
		r.Mechanisms[i] = m.WithHeadroom()
	}
}

// DropHeadroom returns to the calibrated mechanisms, and to a score without counts by class.
func (r *Plan) DropHeadroom() {
	r.noHeadroom = true
	for i, m := range r.Calibrated {
		if m.Phase == domain.PhaseScore {
			m.Dim = task.ScoreDim
		}
		r.Mechanisms[i] = m
	}
}

// Capacity returns the largest numbers of training and held-out units that the run accepts.
func (r *Plan) Capacity() (training, heldOut int) {
	for p, m := range r.Releases() {
		n := m.Capacity()
		if r.noHeadroom {
			n = m.MostExamples()
		}
		if s := r.Spec.Sites; m.Joint() { // each site has its part of the room
			n = int(float64(n) * float64(s.Roster[s.Index()].Units) / float64(s.Units()))
		}
		if p.About().HeldOut() {
			heldOut = min(cmp.Or(heldOut, n), n)
		} else {
			training = min(cmp.Or(training, n), n)
		}
	}
	return training, heldOut
}
