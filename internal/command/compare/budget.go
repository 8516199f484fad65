package compare

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Budget is what cells on private images ask of their data domain. They are admitted one after
// another, so the ledger composes them, which takes less than the sum of their ε.
// This is a forecast: the ledger decides for each cell.
type Budget struct {
	Domain string `json:"domain"`
	// Sum is the total ε of the cells that the ledger does not know yet.
	Sum float64 `json:"epsilon_sum"`
	// Epsilon and Delta are the domain's budget; absent where it is not registered.
	Epsilon float64 `json:"domain_epsilon,omitempty"`
	Delta   float64 `json:"domain_delta,omitempty"`
	// Needed is a budget with room for these cells beside the domain's other runs; absent if there
	// is none.
	Needed  float64 `json:"domain_epsilon_needed,omitempty"`
	Refusal string  `json:"refusal,omitempty"`
}

// mostEpsilon is the largest budget that a domain can have.
const mostEpsilon = 1000

func (g *Grid) budget(ctx context.Context, site Site, cells []*Cell, undecided []*quoted) (*Budget, error) {
	events, err := site.Ledger(ctx)
	if err != nil {
		return nil, err
	}
	machine, err := ledger.Replay(events)
	if err != nil {
		return nil, err
	}
	view, b, runs := machine.View(), &Budget{Domain: g.spec.Privacy.Domain}, slices.Clone(undecided)
	done, err := g.done()
	if err != nil {
		return nil, err
	}
	if err := checkCharged(view, done); err != nil {
		b.Refusal = err.Error()
		return b, nil
	}
	for _, c := range cells {
		if !reserved(view, c) {
			runs = append(runs, c.of)
		}
	}
	for _, q := range runs {
		b.Sum += q.spec.Privacy.Epsilon
	}
	if d, ok := view.Domain(b.Domain); ok {
		return b, g.holdAgainst(b, view, d, runs)
	}
	return b, g.advise(b, runs)
}

// reserved reports a cell that was begun and admitted: its cost is in the domain's already. If it was closed, it costs no more.
func reserved(view ledger.View, c *Cell) bool {
	hash := c.Spec.Hash()
	return disk.Exists(c.Folder) && slices.ContainsFunc(view.Runs, func(r ledger.RunView) bool {
		return r.Admit.Spec.String() == hash && (!r.Closed || c.begun())
	})
}

// holdAgainst fills b in for a domain that is registered.
func (g *Grid) holdAgainst(b *Budget, view ledger.View, d ledger.DomainView, runs []*quoted) error {
	b.Epsilon, b.Delta = d.Budget.Epsilon(), d.Budget.Delta()
	if len(runs) == 0 {
		return nil
	}
	if err := domain.SuitsUnits(d, g.adjacency(), int64(g.spec.Data.NominalSize)); err != nil {
		b.Refusal = err.Error()
		return nil
	}
	enough, err := domain.Enough(view, d, casesOf(runs))
	if err != nil {
		return err
	}
	b.Needed = least(b.Delta, enough)
	switch {
	case enough(d.Budget):
		b.Needed = min(b.Needed, b.Epsilon)
	case len(runs) == 1 && !d.Charged: // a domain's first run is counted more tightly, by the ledger
		b.Needed = 0
	case b.Needed == 0:
		b.Refusal = fmt.Sprintf("no budget of data domain %s would have room for these cells: take fewer, or smaller epsilons", b.Domain)
	default:
		b.Refusal = fmt.Sprintf("data domain %s has ε %g, too little for these cells: take fewer, or make room for everybody to see with 'dploda domain revise %[1]s --epsilon %[3]g --reason TEXT'", b.Domain, b.Epsilon, b.Needed)
	}
	return nil
}

// advise fills b in for a domain that is still to be registered.
func (g *Grid) advise(b *Budget, runs []*quoted) error {
	unit, flags := ledger.UnitImage, ""
	if g.spec.Data.Grouped() {
		unit, flags = ledger.UnitGroup, " --unit group"
	}
	if g.adjacency() == ledger.ReplaceOne {
		flags += " --adjacency " + config.ReplaceOne
	}
	largest, err := privacy.Budget(mostEpsilon, g.spec.Privacy.Delta, false)
	if err != nil {
		return err
	}
	d := ledger.DomainView{Register: domain.Register(b.Domain, largest, unit, g.adjacency()), Budget: largest}
	enough, err := domain.Enough(ledger.View{}, d, casesOf(runs))
	if err != nil {
		return err
	}
	b.Needed = least(g.spec.Privacy.Delta, enough)
	b.Refusal = fmt.Sprintf("data domain %s is not registered; one with room for these cells: 'dploda domain register %[1]s --epsilon %g --delta %g%s'", b.Domain, b.Needed, g.spec.Privacy.Delta, flags)
	if b.Needed == 0 {
		b.Refusal = fmt.Sprintf("data domain %s is not registered, and no budget would have room for these cells: take fewer, or smaller epsilons", b.Domain)
	}
	return nil
}

func (g *Grid) adjacency() ledger.Adjacency {
	if g.spec.Privacy.Adjacency == config.ReplaceOne {
		return ledger.ReplaceOne
	}
	return ledger.AddRemove
}

// casesOf returns what each run may be charged.
func casesOf(runs []*quoted) (all []domain.Cases) {
	for _, q := range runs {
		all = append(all, domain.GrantedCases(q.phases))
	}
	return all
}

// least is the smallest ε of two digits that is enough, by bisection; 0 if none is.
func least(delta float64, enough func(ledger.Budget) bool) float64 {
	var ladder []float64
	for power := -2; power < 2; power++ {
		for n := 10; n < 100; n++ {
			ladder = append(ladder, digits(float64(n)*math.Pow10(power), 2))
		}
	}
	ladder = append(ladder, mostEpsilon)
	at, _ := slices.BinarySearchFunc(ladder, true, func(epsilon float64, _ bool) int {
		if b, err := privacy.Budget(epsilon, delta, false); err == nil && enough(b) {
			return 1
		}
		return -1
	})
	if at == len(ladder) {
		return 0
	}
	return ladder[at]
}

func (b *Budget) text() string {
	text := fmt.Sprintf("the cells are charged to data domain %s: their ε add up to %.4g", b.Domain, b.Sum)
	if b.Needed > 0 {
		text += fmt.Sprintf("; as the ledger composes them, they and its other runs take ε %g", b.Needed)
	}
	if b.Epsilon > 0 {
		text += fmt.Sprintf("; it has ε %g at δ %g", b.Epsilon, b.Delta)
	}
	return text + "\n"
}
