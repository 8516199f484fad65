package account

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func groupEpsilon(t *testing.T, delta float64, a Adjacency, runs ...Group) float64 {
	t.Helper()
	epsilon, err := GroupEpsilon(runs, delta, a)
	if err != nil {
		t.Fatal(err)
	}
	return epsilon
}

// The reference is itself an upper bound, by up to three parts in ten thousand.
func TestGroupEpsilonOfReferenceTable(t *testing.T) {
	for _, row := range rows(t, "group.csv") {
		var a Adjacency
		err := a.UnmarshalText([]byte(row["adjacency"]))
		if err != nil {
			t.Fatal(err)
		}
		group := Group{Units: int(number(t, row, "units")), Events: phases(t, row["events"])}
		got := groupEpsilon(t, number(t, row, "delta"), a, group)
		want := number(t, row, "epsilon")
		if got < want*(1-3e-4) || got > want*(1+1.5e-3) {
			t.Errorf("%v: ε = %v", row, got)
		}
	}
}

func TestAGroupOfOneCostsWhatOneUnitDoes(t *testing.T) {
	events := []Event{{0.02, 0.9, 400}, {0.3, 5, 20}, {1, 10, 3}}
	for _, a := range []Adjacency{AddRemove, ReplaceOne} {
		want, err := Epsilon(events, 1e-6, a)
		if err != nil {
			t.Fatal(err)
		}
		got := groupEpsilon(t, 1e-6, a, Group{Units: 1, Events: events})
		if got < want.Epsilon*(1-discretization) || got > want.Epsilon*(1+1.5e-3) {
			t.Errorf("%v: ε = %v, want %v", a, got, want.Epsilon)
		}
	}
}

// hockeyStick is the closed form of δ at the loss of y, from error functions.
func (p *groupPair) hockeyStick(y float64) float64 {
	above := func(logProbabilities []float64, side float64) float64 {
		sum := math.Inf(-1)
		for i, logProbability := range logProbabilities {
			sum = logAdd(sum, logProbability+logTail((y-side*float64(i))/p.sigma))
		}
		return sum
	}
	return math.Exp(above(p.inP, 1)) - math.Exp(p.loss(y)+above(p.inQ, -1))
}

func TestGroupLatticeDominates(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		one := drawPair(rt)
		p := newGroupPair(one.direction, sampledGaussian{min(one.q, 0.999), one.sigma}, rapid.IntRange(1, 12).Draw(rt, "units"))
		lo, hi := p.bounds(-30)
		spacing := (p.loss(hi) - p.loss(lo)) / rapid.Float64Range(3, 300).Draw(rt, "cells")
		l := discretize(p, spacing, -30, math.Inf(-1))
		y := rapid.Float64Range(lo, hi).Draw(rt, "y")
		loss := p.loss(y)
		if back := p.loss(p.inverse(loss)); !math.IsInf(p.inverse(loss), 0) && math.Abs(back-loss) > p.rounding {
			rt.Fatalf("the loss at the inverse of %v is %v", loss, back)
		}
		exact := p.hockeyStick(y)
		if got := l.hockeyStick(loss); got < exact-2*p.rounding-quadratureError {
			rt.Fatalf("δ(%v) = %v, the exact one is %v", loss, got, exact)
		}
		if got := l.hockeyStick(loss + spacing); got > exact+2*p.rounding+quadratureError {
			rt.Fatalf("δ(%v) = %v one cell further up, and the exact one is %v", loss, got, exact)
		}
	})
}

// The search must find the worst division wherever it lies, although ε tends to be largest at an end.
func TestWorstDivisionEqualsTryingAll(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		units := rapid.IntRange(1, 30).Draw(rt, "units")
		rising := func(name string) []float64 {
			values := rapid.SliceOfN(rapid.Float64Range(0, 1), units+1, units+1).Draw(rt, name)
			for i := range units {
				values[i+1] += values[i]
			}
			return values
		}
		training := rising("training")
		score := rising("score")
		var want float64
		for i := range training {
			want = max(want, training[i]+score[units-i])
		}
		both := part{composition{mu2: 1}, units}
		got := worstDivision([]part{both, both}, func(p []part, tolerance float64) float64 {
			exact := training[p[0].units] + score[p[1].units]
			if tolerance == coarsely {
				return exact * (1 + coarsely)
			}
			return exact
		})
		if got != want {
			rt.Fatalf("found %v, want %v", got, want)
		}
	})
}

func TestGroupsOfSeveralRunsAddUp(t *testing.T) {
	// Gaussian steps add their μ². The first run is dearest if it trains on all, and the second if it scores all.
	first := Group{Units: 3, Events: []Event{{1, 10, 4}}, Parallel: []Event{{1, 10, 1}}}
	second := Group{Units: 20, Events: []Event{{1, 40, 1}}, Parallel: []Event{{1, 20, 1}}}
	want := gaussianEpsilon(math.Sqrt(9*4.0/100+400.0/400), 1e-5)
	if got := groupEpsilon(t, 1e-5, AddRemove, first, second); got < want || got > want*(1+1e-9) {
		t.Errorf("ε = %v, want %v", got, want)
	}
}

func TestGroupEpsilonAtTheEdges(t *testing.T) {
	for name, c := range map[string]struct {
		group       Group
		least, most float64
	}{
		"no step":       {Group{Units: 5}, 0, 0},
		"no noise":      {Group{Units: 5, Parallel: []Event{{0.1, 0, 1}}}, math.Inf(1), math.Inf(1)},
		"hardly a rate": {Group{Units: 2, Events: []Event{{1e-9, 1, 10}}}, 0, 1e-3},
		// Sampling must still help: without it, these cost thousands.
		"many units":   {Group{Units: 300, Events: []Event{{0.01, 10, 100}}}, 15, 25},
		"little noise": {Group{Units: 4, Events: []Event{{0.01, 0.1, 10}}}, 100, 500},
	} {
		if got := groupEpsilon(t, 1e-5, AddRemove, c.group); !(got >= c.least && got <= c.most) {
			t.Errorf("%s: ε = %v", name, got)
		}
	}
	for _, bad := range []Group{{}, {Units: 2, Parallel: []Event{{2, 1, 1}}}} {
		if _, err := GroupEpsilon([]Group{bad}, 1e-5, AddRemove); err == nil {
			t.Errorf("%+v is accepted", bad)
		}
	}
}

func BenchmarkGroupEpsilon(b *testing.B) {
	for b.Loop() {
		forget()
		for _, units := range []int{2, 5, 20} {
			group := Group{Units: units, Events: []Event{{0.32, 3.2, 39}, {0.32, 2, 49}, {0.01, 1.2, 100}}, Parallel: []Event{{1, 2, 2}}}
			_, err := GroupEpsilon([]Group{group}, 1e-5, AddRemove)
			if err != nil {
				b.Fatal(err)
			}
		}
	}
}
