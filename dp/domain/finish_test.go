package domain_test

import (
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

// TestTryFinishGoesOnFromAnOpenCharge, and leaves the rest of the reserve unspent.
func TestTryFinishGoesOnFromAnOpenCharge(t *testing.T) {
	m := domaintest.Ledger(t, ledger.Budget{EpsilonMicro: 2_500_000, DeltaNumerator: 1, DeltaExponent: 5})
	if err := domain.TryFinish(m, domaintest.Run); err != nil {
		t.Fatal(err)
	}
	r, _ := m.Run(domaintest.Run)
	if p := r.Phases[0]; !r.Complete() || p.Commits != p.Mechanism.Steps || p.Charges != p.Commits+1 {
		t.Errorf("after one lost charge: %+v", p)
	}
}
