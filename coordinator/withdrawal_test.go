package coordinator

import (
	"errors"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

func TestAClusterChargesNoStepAfterAWithdrawal(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 2, "c1")
	c.onLeader(func(l *testReplica) error {
		return l.store.Propose(func(prev ledger.Hash) ledger.Entry {
			r := domain.Register("patients", ledger.Budget{EpsilonMicro: 30e6, DeltaNumerator: 1, DeltaExponent: 5}, ledger.UnitImage, ledger.AddRemove)
			r.Prev = prev
			return r
		})
	})
	c.onLeader(func(l *testReplica) error {
		charges := func() int { return l.store.View().Runs[0].Phases[0].Charges }
		onCluster := func(o *Options) { o.Store = l.store }
		both := ofUnits(t, l.dir, 1, "patients", "Ann:a", "Bob:b")
		both.change = onCluster
		before := 0
		both.watch = func(Progress) {
			if before > 0 || charges() == 0 {
				return
			}
			if err := l.store.Withdraw(t.Context(), tags.Withdrawal{Domain: "patients", Tags: []tags.Tag{tags.OfName(nil, "Ann")}, After: 1}); err != nil {
				t.Error(err)
			}
			before = charges()
		}
		if err := both.process(t.Context()); !errors.Is(err, ErrWithdrawnSince) || charges() != before {
			t.Errorf("the run has %d charges, and had %d at the withdrawal: %v", charges(), before, err)
		}
		rest := ofUnits(t, l.dir, 1, "patients", "Bob:b")
		rest.change = onCluster
		return rest.process(t.Context())
	})
}
