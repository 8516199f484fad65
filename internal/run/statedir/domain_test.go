package statedir

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/testkit/ledgertest"
)

// TestDomainsOfPublicRunsAlone: a list that has nothing else does not begin with "and".
func TestDomainsOfPublicRunsAlone(t *testing.T) {
	register, err := ledger.Encode(ledgertest.PublicDomain("shapes", ledger.Budget{EpsilonMicro: 2_500_000, DeltaNumerator: 1, DeltaExponent: 5}))
	if err != nil {
		t.Fatal(err)
	}
	_, text, err := DescribeDomains([][]byte{register}, "", "")
	if err != nil || !strings.Contains(text, "no data domain") || !strings.Contains(text, "only 1 run on images declared public") {
		t.Errorf("%v\n%s", err, text)
	}
}

// TestDomainsAreWhatWasAskedFor: what a budget protects, and against what, is the operator's word.
func TestDomainsAreWhatWasAskedFor(t *testing.T) {
	for _, unit := range []ledger.Unit{ledger.UnitImage, ledger.UnitGroup} {
		for _, adjacency := range []ledger.Adjacency{ledger.AddRemove, ledger.ReplaceOne} {
			e, err := DomainSpec{Name: "people", Epsilon: 3, Delta: 1e-6, Unit: unit.String(), Adjacency: adjacency.String()}.entry()
			if err != nil || e.Unit != unit || e.Adjacency != adjacency || e.Budget.Epsilon() != 3 || e.Budget.Delta() != 1e-6 {
				t.Errorf("one %v, %v: %+v, %v", unit, adjacency, e, err)
			}
		}
	}
}
