package main

import (
	"fmt"
	"testing"

	"github.com/dploda/dploda/dp/account"
)

// Whoever takes the noise multiplier that 'dploda account' prints stays within the ε that it
// was asked for.
func TestThePrintedNoiseIsEnough(t *testing.T) {
	t.Parallel()
	const q, steps, delta = 0.02, 500, 1e-6
	for _, target := range []float64{4, 5, 6} { // to the nearest, all three are too small
		sigma, err := account.Calibrate(target, delta, q, steps, nil, account.AddRemove)
		if err != nil {
			t.Fatal(err)
		}
		var printed float64
		text := (&accountAnswer{NoiseMultiplier: sigma, TargetEpsilon: target}).text()
		if _, err := fmt.Sscanf(text, "noise multiplier %f for", &printed); err != nil {
			t.Fatal(err)
		}
		g, err := account.Epsilon([]account.Event{{SampleRate: q, NoiseMultiplier: printed, Steps: steps}}, delta, account.AddRemove)
		if err != nil || g.Epsilon > target {
			t.Errorf("for ε %v the noise multiplier %v is printed, with which ε is %v (error %v)", target, printed, g.Epsilon, err)
		}
	}
}
