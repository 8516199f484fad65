package phase

import (
	"math"

	"github.com/dploda/dploda/dp/plan"
)

// A phase knows nothing of sites. Its Task and its Learner get plan.Mechanism.Total, and so see a joint
// run as that of one site with everybody's units. The methods here let it choose its sizes likewise.

// Shared returns m with its noise shared among the sites of a joint run. In a run of one site it returns m itself.
func (r *Run) Shared(m plan.Mechanism) (plan.Mechanism, error) {
	if s := r.Spec.Sites; s != nil {
		return m.Shared(len(s.Roster), s.Trusted)
	}
	return m, nil
}

// ExcessNoise is the noise in a release over the noise that ε counts on: more than 1 where only
// some of a joint run's sites are trusted.
func (r *Run) ExcessNoise() float64 {
	if s := r.Spec.Sites; s != nil {
		return math.Sqrt(float64(len(s.Roster)) / float64(s.Trusted))
	}
	return 1
}
