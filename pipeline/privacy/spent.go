package privacy

import (
	"math"

	"github.com/dploda/dploda/dp/ledger"
)

// ShowDomain is DescribeDomain for a domain's owner. Once runs pass the filter a statement claims
// the budget alone; here EpsilonSpent is then the least budget whose filter holds the charges made.
func ShowDomain(view ledger.View, d ledger.DomainView) (*Domain, error) {
	f, err := DescribeDomain(view, d)
	if err != nil || f.Epsilon == nil || f.EpsilonSpent != nil || d.Spent == math.MaxUint64 {
		return f, err
	}
	// The filter's limit is the budget's ε less a term of δ and the order.
	f.EpsilonSpent = finite(max(0, d.Budget.Epsilon()-(float64(d.Limit)-float64(d.Spent))*ledger.CostUnit))
	return f, nil
}
