package coordinator

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
)

// TestTestModeStandsApart: one ledger holds runs with real noise and runs in test mode, each in
// a domain of its own. Neither changes what the other makes or may spend, and no run goes on in
// the other mode.
func TestTestModeStandsApart(t *testing.T) {
	alone := newTrial(t, seed(7), 3, 3)
	alone.mustRun()

	noisy, test := newTrial(t, nil, 3, 3), newTrial(t, seed(7), 3, 3)
	noisy.id.ID, noisy.dir = ledger.RunID{9}, test.dir
	for _, x := range []*trial{noisy, test} {
		ctx, stop := context.WithCancel(t.Context())
		x.fleet.disturb = func(_ *fakeFleet, n int, _ uint64, _ map[string][]uint32) bool {
			if n == 3 {
				stop()
			}
			return n == 3
		}
		if err := x.process(ctx); !errors.Is(err, ErrStopped) {
			t.Fatal(err)
		}
	}
	for want, x := range map[string]*trial{"with noise that anybody can predict": noisy, "was begun in test mode": test} {
		budget, mode, before := x.id.Budget, x.seed, len(x.events())
		if x.id.Budget, x.seed = alone.id.Budget, seed(7); mode != nil {
			x.id.Budget, x.seed = noisy.id.Budget, nil
		}
		if _, err := x.open(); err == nil || !strings.Contains(err.Error(), want) || len(x.events()) != before {
			t.Errorf("in the other mode: %v; want %q", err, want)
		}
		x.id.Budget, x.seed = budget, mode
	}
	for _, x := range []*trial{noisy, test} {
		x.mustRun()
		if r := x.view(); !r.Complete() || r.Phases[1].Charges != 3 || r.Admit.TestMode != (x == test) {
			t.Errorf("%+v", r)
		}
	}
	if test.state() != alone.state() {
		t.Error("beside a run with real noise a run in test mode makes other bits")
	}
	if noisy.state() == alone.state() {
		t.Error("the run with real noise makes the bits of test mode")
	}
}
