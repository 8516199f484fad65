package coordinator

import (
	"testing"

	"github.com/dploda/dploda/internal/fleet"
)

// TestASlowedWorkerGetsLess: from the step after its announcement on, a worker
// that has become three times slower has a third of the other's examples, and
// the run ends in the same bits.
func TestASlowedWorkerGetsLess(t *testing.T) {
	even := newTrial(t, seed(7), 6, 3)
	even.mustRun()
	x := newTrial(t, seed(7), 6, 3)
	x.fleet = newFleet()
	x.fleet.join("a", 30)
	x.fleet.join("b", 30)
	var a, b int // examples after the change
	x.fleet.disturb = func(f *fakeFleet, n int, _ uint64, shares map[string][]uint32) bool {
		switch {
		case n == 2:
			f.events <- fleet.Speed{Worker: "b", Speed: 10}
		case n > 2:
			a, b = a+len(shares["a"]), b+len(shares["b"])
		}
		return false
	}
	x.mustRun()
	if a < 2*b || a > 4*b {
		t.Errorf("the slower worker has %d examples, the other %d", b, a)
	}
	if x.state() != even.state() {
		t.Error("speeds change bits")
	}
}
