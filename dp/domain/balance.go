package domain

import (
	"math"
	"slices"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
)

// Balance is what is left of a domain's budget, for people. The ledger decides on each run itself.
type Balance struct {
	// Epsilon is an upper bound, at the domain's δ, on the ε of any run that the domain would admit. A run comes
	// closest to it if it samples like the runs whose unused charges make up the balance. In a domain that is used
	// up, it equals Fits.
	Epsilon float64
	// Fraction is Epsilon expressed as a fraction of the budget's μ², or of the limit of a Rényi filter.
	Fraction float64
	// Fits is the ε of the largest Gaussian mechanism that the domain admits, which is about what any new run
	// can take. It is far below Epsilon after a run that sampled few units: only one like it can use its spare charges.
	Fits float64
}

// usedUp is the part of a budget's ε below which Balance.Fits counts as nothing. The few spare charges of a sampled run
// would still look like most of the budget, though they teach no model anything.
const usedUp = 0.01

// Left returns the balance of a domain with a finite budget.
func Left(view ledger.View, d ledger.DomainView) (Balance, error) {
	if !slices.ContainsFunc(runsOf(view, d), func(r ledger.RunView) bool { return r.Declared }) {
		return Balance{d.Budget.Epsilon(), 1, d.Budget.Epsilon()}, nil
	}
	delta := d.Budget.Delta()
	if d.Filtered { // a Gaussian mechanism costs α·μ²/2
		left := d.Limit - min(d.Used, d.Limit)
		e, err := epsilonOf(2*float64(left)*ledger.CostUnit/(float64(d.Register.Order)/10), delta)
		return Balance{e, filterShare(left, d.Limit), e}, err
	}
	s, err := supplyOf(view, d)
	if err != nil {
		return Balance{}, err
	}
	mu2, err := s.surplus(Cases{nil})
	if err != nil {
		return Balance{}, err
	}
	gaussian := Cases{{account.Gaussian(mu2, s.adjacency)}}
	if s.overdraft != nil {
		s.cases = gaussian
	}
	least := d.Budget.Epsilon()
	for _, events := range s.cases {
		e, err := epsilon(Cases{events}, delta, d.Register.Adjacency)
		if err != nil {
			return Balance{}, err
		}
		least = min(least, e)
	}
	fits, err := epsilon(gaussian, delta, d.Register.Adjacency)
	if fits < usedUp*d.Budget.Epsilon() {
		least = min(fits, least)
	}
	return Balance{least, mu2Of(least, delta) / mu2Of(d.Budget.Epsilon(), delta), min(fits, least)}, err
}

// Consumed returns the ε of the part of a domain's budget that closing its runs would not bring back.
func Consumed(view ledger.View, d ledger.DomainView) (float64, error) {
	if d.Filtered { // the filter's limit is the budget's ε less a term of δ and the order
		return max(0, d.Budget.Epsilon()-(float64(d.Limit)-float64(d.Spent))*ledger.CostUnit), nil
	}
	view.Runs = slices.Clone(view.Runs)
	for i := range view.Runs {
		view.Runs[i].Closed = true
	}
	s, err := supplyOf(view, d)
	if err != nil {
		return 0, err
	}
	mu2, err := s.surplus(Cases{nil})
	if err != nil {
		return 0, err
	}
	return epsilonOf(mu2Of(d.Budget.Epsilon(), d.Budget.Delta())-mu2, d.Budget.Delta())
}

// Enough returns a forecast of whether a budget for the domain admits the runs one after another.
// The domain need not be registered.
func Enough(view ledger.View, d ledger.DomainView, runs []Cases) (func(ledger.Budget) bool, error) {
	if d.Filtered {
		need := float64(d.Used)
		for _, run := range runs {
			need += filterCostOf(run, d.Register)
		}
		return func(b ledger.Budget) bool { return math.Floor(filterLimit(b, d.Register.Order)) >= need }, nil
	}
	s, err := supplyOf(view, d)
	if err != nil {
		return nil, err
	}
	left, err := s.surplus(Cases{nil})
	if err != nil {
		return nil, err
	}
	// The last of n more exchanges is offered at least 12/(n+3)² times the slack that the next one is offered.
	slack := s.offer * min(1, 12/math.Pow(float64(len(runs)+3), 2))
	var need float64
	for part := range 2 { // each run's training part, then each run's last part
		demands := [][]account.Event{s.overdraft}
		for _, run := range runs {
			demands = append(demands, run[min(part, len(run)-1)])
		}
		price, err := account.Price(demands, slack, s.adjacency)
		if err != nil {
			return nil, err
		}
		need = max(need, price)
		if !slices.ContainsFunc(runs, func(run Cases) bool { return len(run) > 1 }) {
			break
		}
	}
	now := mu2Of(d.Budget.Epsilon(), baseDelta(d.Budget))
	return func(b ledger.Budget) bool {
		return left+mu2Of(b.Epsilon(), baseDelta(b))-now >= need*forecastHeadroom
	}, nil
}

// forecastHeadroom covers what the exchanges of a forecast lose to their searches.
const forecastHeadroom = 1.003

// mu2Of returns the μ² of the Gaussian mechanism that is just (ε, δ)-DP.
func mu2Of(epsilon, delta float64) float64 {
	return gaussianBeside(nil, epsilon, delta, account.AddRemove)
}

// epsilonOf returns the ε at δ of the Gaussian mechanism with this μ².
func epsilonOf(mu2, delta float64) (float64, error) {
	return epsilon(Cases{{account.Gaussian(mu2, account.AddRemove)}}, delta, ledger.AddRemove)
}
