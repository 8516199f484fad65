package guide

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// A class's own test finds 2.3 % of the classes at chance, and 31 % of those 1.5 deviations above it. Each bound is
// over five standard errors from its expected share, so other seeds would fail less than once in a million times.
func TestWeakClassesAreKnownTogether(t *testing.T) {
	t.Parallel()
	const trials = 4000
	for name, c := range map[string]struct {
		means       []float32
		least, most float32 // the share of trials in which the last class is known
	}{
		"ten at chance":         {make([]float32, 10), 0, 0.05},
		"nine beside an easy":   {append([]float32{50}, make([]float32, 9)...), 0, 0.05},
		"ten a little above it": {slices.Repeat([]float32{1.5}, 10), 0.7, 1},
	} {
		random, tallies := rand.New(rand.NewPCG(1, 2)), make([]float32, len(c.means))
		var share float32
		for range trials {
			for k, mean := range c.means {
				tallies[k] = mean + float32(random.NormFloat64())
			}
			share += aboveChance(tallies, slices.Repeat([]float32{1}, len(tallies)))[len(tallies)-1] / trials
		}
		if share < c.least || share > c.most {
			t.Errorf("%s: known in %.3f of the trials, want %v to %v", name, share, c.least, c.most)
		}
	}
	if known := aboveChance([]float32{1.9, 1.9}, []float32{1, 1}); linalg.Sum(known) > 0 {
		t.Errorf("the equal tallies of two classes count twice: %v", known)
	}
}
