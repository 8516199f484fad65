package runner

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

// TestAnOlderLedgerIsRefused: what the run folder tells of is in the ledger, or the state
// folder was replaced by an older copy. Going on would forget charges, and noise the sample of
// the copy's open step a second time.
func TestAnOlderLedgerIsRefused(t *testing.T) {
	r := tinyRun(t)
	view := domaintest.Ledger(t, ledger.Budget{EpsilonMicro: 2_500_000, DeltaNumerator: 1, DeltaExponent: 5}).View() // of 3 charges
	check := func(charges int, want string) {
		t.Helper()
		m, err := r.folder.Metrics()
		if err == nil && charges > 0 {
			err = m.Append(m.Last()+1, metrics.Line{Phase: domaintest.Phase, Charges: charges})
		}
		if err != nil || m.Close() != nil {
			t.Fatal(err)
		}
		if err = checkRollback(r.folder, view.Runs[0], "STATE"); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("after %d charges were told of: %v, want %q", charges, err, want)
		}
	}
	check(0, "")
	check(2, "")
	check(3, "")
	check(4, "the ledger in STATE has 3 charges")
}

// Steps whose indicators were made in another way are not gone on with.
func TestAdaptiveRunOfAnotherVersionIsRefused(t *testing.T) {
	r := tinyRun(t, "batch: 16", everyone, "clip: 0.1,", "clip: 0.1, adaptive_clip: {quantile: 0.5},")
	if err := updateVersion(r.session, r.identity); err == nil || !strings.Contains(err.Error(), "begun by another version") {
		t.Errorf("error %v", err)
	}
}
