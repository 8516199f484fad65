package account

import (
	"math"
	"testing"

	"gonum.org/v1/gonum/stat/distuv"
)

// gaussianPower is the true positive rate of the best test between N(0, 1) and N(mu, 1).
func gaussianPower(mu, fpr float64) float64 {
	return distuv.UnitNormal.CDF(distuv.UnitNormal.Quantile(fpr) + mu)
}

func checkTradeOff(t *testing.T, events []Event, a Adjacency, tolerance float64, exact func(fpr float64) float64) {
	t.Helper()
	curve, err := NewTradeOff(events, a)
	if err != nil {
		t.Fatal(err)
	}
	for _, fpr := range []float64{1e-4, 1e-3, 1e-2, 0.1, 0.5} {
		if got, want := curve.TruePositiveRate(fpr), exact(fpr); !(got >= want && got <= want*(1+tolerance)) {
			t.Errorf("%v, %v: at a false positive rate of %g the bound is %.9g, the best test finds %.9g", events, a, fpr, got, want)
		}
	}
}

func TestTradeOffOfTheGaussianMechanism(t *testing.T) {
	for _, mu := range []float64{0.01, 0.27, 1, 2, 5, 20} {
		exact := func(fpr float64) float64 { return gaussianPower(mu, fpr) }
		checkTradeOff(t, []Event{{1, 1 / mu, 1}}, AddRemove, 1e-4, exact)
		checkTradeOff(t, []Event{{1, 2 / mu, 1}}, ReplaceOne, 1e-4, exact)
		// A sampling rate just below one composes step by step, on the lattice.
		z := math.Sqrt(400+600./4+450) / mu
		events := []Event{{1 - 1e-12, z, 400}, {1 - 1e-12, 2 * z, 600}, {1, z, 450}}
		checkTradeOff(t, events, AddRemove, 2e-3, exact)
		checkTradeOff(t, events, ReplaceOne, 2e-3, func(fpr float64) float64 { return gaussianPower(2*mu, fpr) })
	}
}

// The best test of one step is a threshold on its output. It finds a member that was not sampled by chance only.
func TestTradeOffOfOneSubsampledStep(t *testing.T) {
	for _, e := range []Event{{0.5, 1, 1}, {0.1, 0.5, 1}, {0.01, 0.7, 1}} {
		checkTradeOff(t, []Event{e}, AddRemove, 2e-3, func(fpr float64) float64 {
			return e.SampleRate*gaussianPower(1/e.NoiseMultiplier, fpr) + (1-e.SampleRate)*fpr
		})
	}
}

// Each (ε, δ) of the accountant is a line above the curve, and one of them touches it.
func TestTradeOffIsTheEnvelopeOfTheGuarantees(t *testing.T) {
	const fpr = 0.01
	events := []Event{{0.01, 0.8, 2000}, {1, 9, 20}}
	curve, err := NewTradeOff(events, AddRemove)
	if err != nil {
		t.Fatal(err)
	}
	envelope := 1.0
	for _, delta := range []float64{1e-5, 0.02, 0.025, 0.03, 0.035} {
		g, err := Epsilon(events, delta, AddRemove)
		if err != nil {
			t.Fatal(err)
		}
		envelope = min(envelope, math.Exp(g.Epsilon)*fpr+delta)
	}
	if got := curve.TruePositiveRate(fpr); math.Abs(got/envelope-1) > 0.01 {
		t.Errorf("the curve has %v, the guarantees %v", got, envelope)
	}
}

func TestTradeOffAtTheExtremes(t *testing.T) {
	checkTradeOff(t, nil, AddRemove, 0, func(fpr float64) float64 { return fpr })
	checkTradeOff(t, []Event{{1e-9, 1e6, 1}}, AddRemove, 1e-3, func(fpr float64) float64 { return fpr })
	for _, e := range []Event{{0.5, 0, 1}, {1, 1e-200, 1}, {0.9, 0.11, 100_000}} {
		checkTradeOff(t, []Event{e}, AddRemove, 0, func(float64) float64 { return 1 })
	}
	if _, err := NewTradeOff([]Event{{2, 1, 1}}, AddRemove); err == nil {
		t.Error("a sampling rate of 2 is accepted")
	}
}
