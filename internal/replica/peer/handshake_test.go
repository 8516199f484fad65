package peer

import (
	"testing"
	"time"
)

// TestRefusalsAreOfThoseThatAreThere: one that was removed need not be upgraded.
func TestRefusalsAreOfThoseThatAreThere(t *testing.T) {
	a := newPeers(Options{})
	a.refused["c2"] = refusal{"c2 is too old", time.Now()}
	a.refused["c3"] = refusal{"c3 was too old", time.Now().Add(-refusedFor)}
	if got := a.Refused(); len(got) != 1 || got[0] != "c2 is too old" {
		t.Errorf("%q", got)
	}
}
