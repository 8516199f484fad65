package account

import (
	"math"
	"testing"
)

// Surplus agrees with Google's accountant. It may be lower, by what its two bounds lose.
func TestSurplusOfReferenceTable(t *testing.T) {
	t.Parallel()
	for _, row := range rows(t, "surplus.csv") {
		var a Adjacency
		if err := a.UnmarshalText([]byte(row["adjacency"])); err != nil {
			t.Fatal(err)
		}
		demand, supply := phases(t, row["demand"]), phases(t, row["supply"])
		got, err := Surplus(demand, supply, number(t, row, "slack"), a)
		want := number(t, row, "surplus")
		t.Logf("%.4f of %.4f", got, want)
		// The table's own lattice and bisection err by 0.001.
		if err != nil || got > want+0.001 || got < want-0.015 {
			t.Errorf("%v: a surplus of %v, %v", row, got, err)
		}
	}
}

// hockeyStick is H_γ of one step in closed form.
func hockeyStick(p pair, loss float64) float64 {
	y := p.inverse(loss)
	tail := func(mean float64) float64 { return 0.5 * math.Erfc((y-mean)/p.sigma/math.Sqrt2) }
	if p.direction == removing {
		return (1-p.q)*tail(0) + p.q*tail(1) - math.Exp(loss)*tail(0)
	}
	return tail(0) - math.Exp(loss)*((1-p.q)*tail(0)+p.q*tail(-1))
}

// Slack is never below the largest distance between two curves, however small, and hardly above.
func TestSlackBoundsTheClosedForm(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ demand, supply Event }{
		{Event{0.1, 1, 1}, Event{1, 4, 1}},     // heavier in the far tail
		{Event{0.1, 1, 1}, Event{1, 1.5, 1}},   // only below 1e-10
		{Event{1, 8, 1}, Event{0.3, 1, 1}},     // only when a unit is added
		{Event{0.5, 1, 1}, Event{0.4, 1, 1}},   // everywhere
		{Event{0.9, 0.2, 1}, Event{1, 0.3, 1}}, // both curves near one
	} {
		var want float64
		for _, d := range AddRemove.directions() {
			for loss := 0.0; loss < 60; loss += 1e-3 {
				want = max(want, hockeyStick(pair{d, c.demand.SampleRate, c.demand.NoiseMultiplier}, loss)-
					hockeyStick(pair{d, c.supply.SampleRate, c.supply.NoiseMultiplier}, loss))
			}
		}
		got, err := Slack([]Event{c.demand}, []Event{c.supply}, AddRemove)
		t.Logf("%.4g of %.4g", got, want)
		if err != nil || want == 0 || got < want || got > 1.1*want {
			t.Errorf("%v: a slack of %v, want %v (%v)", c, got, want, err)
		}
	}
}

// Steps that sample nearly everyone go through the histograms, and must come out as a Gaussian
// mechanism does, also where μ² is too large to be compared at once.
func TestSurplusOfNearlyGaussianSteps(t *testing.T) {
	t.Parallel()
	for _, mu2 := range []float64{1e-4, 3, 1500} {
		sigma := math.Sqrt(200 / min(mu2, 40))
		demand := []Event{{1 - 1e-9, sigma, 50}}
		supply := []Event{{1 - 1e-9, sigma, 200}, Gaussian(mu2-min(mu2, 40), AddRemove)}
		got, err := Surplus(demand, supply, 1e-14, AddRemove)
		if want := mu2 - min(mu2, 40)/4; err != nil || got > want || got < 0.99*want {
			t.Errorf("μ² %v: a surplus of %v, want %v (%v)", mu2, got, want, err)
		}
	}
}

// Weak noise on a sample is overstated by merge, which must not make it worth more.
func TestWeakNoiseSuppliesNothing(t *testing.T) {
	if got, err := Surplus(nil, []Event{{1e-6, 0.05, 1}, {1, 0, 1}}, 1e-9, AddRemove); err != nil || got != 0 {
		t.Errorf("a surplus of %v, %v", got, err)
	}
}

// With its price as their supply, runs can follow one another; with less, they cannot.
func TestPriceIsWhatRunsTakeInTurn(t *testing.T) {
	t.Parallel()
	const slack = 1e-9
	run := []Event{{0.2, 2, 10}, {1, 10, 3}}
	price, err := Price([][]Event{run, run, run}, slack, AddRemove)
	if err != nil {
		t.Fatal(err)
	}
	for factor, fits := range map[float64]bool{1.003: true, 0.99: false} {
		left := factor * price
		for range 2 {
			left, _ = Surplus(run, []Event{Gaussian(left, AddRemove)}, slack, AddRemove)
		}
		if last, _ := Slack(run, []Event{Gaussian(left, AddRemove)}, AddRemove); (last <= slack) != fits {
			t.Errorf("with %v of the price %v the last run needs a slack of %v", factor, price, last)
		}
	}
}

// A calibrated run leaves a margin, and no more than there is.
func TestMargin(t *testing.T) {
	t.Parallel()
	for _, want := range []float64{1.0 / 32, 1.0 / 1024, 0} {
		event := Event{1, 2, 7}
		epsilon := gaussianEpsilon(math.Sqrt(7)/2, 1e-5*(1-1.5*want)*(1+1e-12))
		if got, err := Margin([]Event{event}, epsilon, 1e-5, AddRemove); err != nil || got != want {
			t.Errorf("a margin of %v, want %v (%v)", got, want, err)
		}
	}
	events := []Event{{0.05, 1.1, 100}}
	g, _ := Epsilon(events, 1e-5, AddRemove)
	if got, err := Margin(events, g.Epsilon, 1e-5, AddRemove); err != nil || got < 1e-5 || got > 1e-3 {
		t.Errorf("at its own ε a sampled run has the margin %v, %v", got, err)
	}
}
