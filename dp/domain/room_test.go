package domain

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

func TestMoreStepsThanALedgerHoldsAreRefused(t *testing.T) {
	s := newSite(t, tenAtFive, ledger.AddRemove)
	million := everyone(1000, 1_000_000, 0)
	if err := checkRoom(&s.m, []plan.Mechanism{million}); err != nil {
		t.Fatal(err)
	}
	s.must(s.admission(1, million))
	if _, err := TryAdmit(&s.m, s.admission(2, million)); err == nil || !strings.Contains(err.Error(), "the ledger has room for 45") {
		t.Errorf("beside an unfinished run: %v", err)
	}
}
