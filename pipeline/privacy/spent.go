package privacy

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
)

// ShowDomain describes a domain to its owner, with what is left of it. After a later run a
// statement claims the budget alone; here EpsilonSpent is then the part of it that cannot come back.
func ShowDomain(view ledger.View, d ledger.DomainView) (*Domain, error) {
	f, err := DescribeDomain(view, d)
	if err != nil || f.Public {
		return f, err
	}
	left, err := domain.Left(view, d)
	if err != nil {
		return nil, fmt.Errorf("what is left of data domain %s cannot be computed: %w", f.Domain, err)
	}
	f.Left = &Left{left.Epsilon, left.Fraction, left.Fits}
	if f.EpsilonSpent == nil && (d.Filtered || !f.Overdrawn) {
		consumed, err := domain.Consumed(view, d)
		if err != nil {
			return nil, fmt.Errorf("what data domain %s spent cannot be computed: %w", f.Domain, err)
		}
		f.EpsilonSpent = finite(consumed)
	}
	return f, nil
}

func (l *Left) String() string {
	switch epsilon := math.Floor(100*l.Fits) / 100; {
	case l.Fraction == 1:
		return fmt.Sprintf("all of it: a run may take ε %g", l.Epsilon)
	case epsilon == 0:
		return "nothing"
	case l.Epsilon > 1.1*l.Fits:
		return fmt.Sprintf("enough for a run of about ε %g, or more with the earlier runs' batches and noise", epsilon)
	default:
		return fmt.Sprintf("enough for a run of about ε %g", epsilon)
	}
}
