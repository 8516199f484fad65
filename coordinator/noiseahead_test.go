package coordinator

import (
	"testing"

	"github.com/dploda/dploda/dp/noise"
)

func TestNoiseDrawnAheadServesOnlyItsStepAndOnlyOnce(t *testing.T) {
	t.Parallel()
	secrets, phases := new(secrets), newTrial(t, nil, 4, 3).id.Phases
	var n noiseAhead
	defer n.stop()
	ahead := func() *noise.Source {
		n.begin(secrets, phases[1], 3, 1)
		return n.source
	}
	if source := ahead(); n.take(secrets, phases[1], 3) != source || n.take(secrets, phases[1], 3) == source {
		t.Error("a step does not get the noise that was drawn for it, or gets it again when it is planned anew")
	}
	if source := ahead(); n.take(secrets, phases[1], 2) == source {
		t.Error("another step gets the noise")
	}
	if source := ahead(); n.take(secrets, phases[0], 3) == source {
		t.Error("another mechanism gets the noise")
	}
}
