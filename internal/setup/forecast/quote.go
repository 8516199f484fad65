package forecast

import (
	"context"
	"time"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/runplan"
)

// Quote is what a config would cost, for who plans many runs. It opens no private file, and
// holds the base in memory.
type Quote struct {
	Phases  []plan.Mechanism
	Base    string // a hash of all that the run takes from its base
	Image   [3]int // the shape that its images must have
	Trained int    // parameters

	r *runplan.Plan
}

// NewQuote calibrates a config, whose base lies at base.
func NewQuote(spec *config.RunSpec, base string) (*Quote, error) {
	r, err := runplan.ResolveAt(spec, base)
	if err != nil {
		return nil, err
	}
	return &Quote{Phases: r.Mechanisms, Base: runplan.BaseDigest(r.Base), Image: r.Base.Traits.Image, Trained: r.Dim(), r: r}, nil
}

// Measure times the run's work on this machine for about so long.
func (q *Quote) Measure(ctx context.Context, about time.Duration) (*Rates, error) {
	return Measure(ctx, q.r, about)
}

// Hours is how long the run takes at rates measured for one with the same sections.
func (q *Quote) Hours(rates *Rates) float64 {
	return Local(q.r, rates).Total
}
