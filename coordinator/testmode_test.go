package coordinator

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/peer"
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

// TestBothModesWaitForAllCoordinators: one of the first release that came to lead would end
// every job of a ledger with both.
func TestBothModesWaitForAllCoordinators(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, seed(5), 2, &peer.Introduction{Version: "v0.3.0", Knows: []string{BothModes}}, firstRelease)
	for _, r := range c.replicas {
		c.start(r, nil)
	}
	c.finish()
	first, second := c.replicas[0], c.replicas[1]
	noisy := newTrial(t, nil, 2, 3)
	noisy.id.ID = ledger.RunID{9}
	open := func() error { // either may win an election, also after the restart
		if _, leads := second.store.Leads(); leads {
			_ = second.store.Node().TransferLeadership(first.store.Node().ID(), time.Second)
		}
		ctx, end := context.WithTimeout(t.Context(), 2*time.Second)
		defer end()
		c, err := Open(ctx, Options{StateDir: first.dir, Store: first.store, Run: noisy.id, Fleet: Only(noisy.fleet), Arithmetic: "toy"})
		if err == nil {
			err = c.Close()
		}
		return err
	}
	c.until("an early version is in the way", func() bool {
		err := open()
		return err != nil && strings.HasSuffix(err.Error(), "which does not know "+BothModes+": upgrade it first (this one runs dploda v0.3.0)")
	})
	if _, known := first.store.View().Run(noisy.id.ID); known || first.store.Jobs().HasNeed(BothModes) {
		t.Error("it was admitted")
	}
	second.kill()
	second.program = first.program
	second.open(false, second.port.Addr())
	c.until("both know it", func() bool { return open() == nil })
	if _, known := first.store.View().Run(noisy.id.ID); !known || !first.store.Jobs().HasNeed(BothModes) {
		t.Error("it was not admitted, or nobody would tell an early version")
	}
}
