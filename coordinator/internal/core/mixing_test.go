package core

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// machine is a worker of a set speed, in examples a second.
type machine struct {
	kind  string
	speed float64
}

var (
	processor = machine{"cpu", 100}
	gpu       = machine{"gpu", 50 * processor.speed}
	slow      = machine{"cpu", processor.speed / 10}
	slowKind  = machine{"old", processor.speed / 10}
)

func testLanes(kind string) int {
	if kind == "gpu" {
		return 256
	}
	return 16
}

func (m machine) takes(examples int) float64 {
	lanes := testLanes(m.kind)
	return float64((examples+lanes-1)/lanes*lanes) / m.speed
}

// phaseTime takes a phase's steps in simulated time, benchmarks included, and returns their seconds.
// at gives the machines of a step.
func phaseTime(t *testing.T, batch, steps int, at func(step int) []machine) (seconds float64) {
	const rate = 4 // one example of so many is sampled
	c := New(Config{MinWorkers: 1, Mixes: true, Home: at(0)[0].kind, Lanes: testLanes}, NoCheckpoint)
	c.view.Phases = []ledger.PhaseView{{Mechanism: plan.Mechanism{QThreshold: 1 << 64 / rate, Divisor: float64(batch), Steps: steps}}}
	coins := rand.New(rand.NewPCG(1, 2))
	for step := range steps {
		machines := map[string]machine{}
		for i, m := range at(step) {
			machines[fmt.Sprint("w", i)] = m
			c.join(Joined{fmt.Sprint("w", i), m.kind, m.speed})
		}
		for _, e := range c.benchmark() {
			answer := Benchmarked{Speeds: map[string]float64{}}
			for _, name := range e.(Benchmark).Workers {
				answer.Speeds[name] = machines[name].speed
				if step > 0 { // a worker measures DP-SGD before it joins
					answer.Seconds = max(answer.Seconds, machines[name].takes(1))
				}
			}
			c.benchmarked(answer)
			seconds += answer.Seconds
		}
		c.plans, c.limits, c.sample = c.plans+1, nil, &Sampled{}
		for id := range uint32(rate * batch) {
			if coin := coins.Uint64(); coin%rate == 0 {
				c.sample.IDs, c.sample.KindCoins = append(c.sample.IDs, id), append(c.sample.KindCoins, coin)
			}
		}
		longest, dealt := 0.0, 0
		for name, ids := range c.divide(c.active()) {
			longest, dealt = max(longest, machines[name].takes(len(ids))), dealt+len(ids)
		}
		if seconds += longest; dealt != len(c.sample.IDs) {
			t.Fatal("the shares are not the sample")
		}
	}
	return seconds
}

var fleets = [][]machine{
	{processor}, {gpu}, {processor, processor, processor}, {gpu, processor, processor, processor, slow},
	append(slices.Repeat([]machine{processor}, 24), gpu, slow, slowKind),
}

// TestNoWorkerSlowsAPhaseDown by more than 5 %, not even one as short as the default's.
func TestNoWorkerSlowsAPhaseDown(t *testing.T) {
	phases := map[int]int{96: 24, 200: 500}
	if testtier.Full(t) {
		phases[512], phases[4096] = 500, 146
	}
	for batch, steps := range phases {
		for _, fleet := range fleets {
			before := phaseTime(t, batch, steps, func(int) []machine { return fleet })
			for _, added := range []machine{processor, gpu, slow, slowKind} {
				more := append(slices.Clone(fleet), added)
				if after := phaseTime(t, batch, steps, func(int) []machine { return more }); after > 1.05*before {
					t.Errorf("batch %d: %v take %.1f s, and with %v %.1f s", batch, fleet, before, added, after)
				}
			}
		}
	}
}

func sumOfRates(fleet []machine) (rate float64) {
	for _, m := range fleet {
		rate += m.speed
	}
	return rate
}

func TestAPhaseComesNearTheSumOfTheRates(t *testing.T) {
	const batch, steps = 4096, 150
	for _, fleet := range fleets {
		share := batch * steps / sumOfRates(fleet) / phaseTime(t, batch, steps, func(int) []machine { return fleet })
		if t.Logf("%d workers: %.0f %% of the sum of their rates", len(fleet), 100*share); share < 0.85 {
			t.Errorf("%v", fleet)
		}
	}
}

// TestSharesFollowTheWorkers: a GPU falls to a processor's speed halfway.
func TestSharesFollowTheWorkers(t *testing.T) {
	const batch, steps = 4096, 300
	first := append(slices.Repeat([]machine{processor}, 8), machine{"gpu", 800})
	second := append(slices.Repeat([]machine{processor}, 8), machine{"gpu", 200})
	took := phaseTime(t, batch, steps, func(step int) []machine { return [][]machine{first, second}[2*step/steps] })
	if ideal := batch * steps / 2 * (1/sumOfRates(first) + 1/sumOfRates(second)); ideal/took < 0.85 {
		t.Errorf("%.0f s, where the rates give %.0f s", took, ideal)
	}
}

// TestKindsGoByBenchmarksAlone: announced speeds are timed on private steps, and must move no example
// to another kind. The Plan names the kinds that compute it.
func TestKindsGoByBenchmarksAlone(t *testing.T) {
	onGPU := func(announced float64, benchmarks map[string]float64) (int, string) {
		s := newSim(2, 0, Config{MinWorkers: 2, MaxFailures: 1, CheckpointEvery: 9, Mixes: true, Home: "gpu"})
		s.feed(Joined{"a", "cpu", 1}, Joined{"b", "gpu", announced}, Ledger{View: s.view()})
		if last := s.log[len(s.log)-1]; last != "Benchmark" {
			t.Fatalf("no benchmark precedes the first Plan: %q", s.log)
		}
		s.feed(Benchmarked{Speeds: benchmarks, Seconds: 1})
		return len(s.running.Shares["b"]), s.running.Arithmetic
	}
	equal := map[string]float64{"a": 10, "b": 10}
	want, kinds := onGPU(1, equal)
	if want == 0 || want == 10 || kinds != "cpu+gpu" {
		t.Fatalf("%d of 10 examples are the GPU's, on %s", want, kinds)
	}
	if got, _ := onGPU(1000, equal); got != want {
		t.Errorf("an announced speed gives the GPU %d examples, not %d", got, want)
	}
	for kind, benchmarks := range map[string]map[string]float64{"cpu": {"a": 1000, "b": 1}, "gpu": {"a": 1000}} { // of an earlier release
		if _, got := onGPU(1, benchmarks); got != kind {
			t.Errorf("%v: on %s, want %s", slices.Collect(maps.Keys(benchmarks)), got, kind)
		}
	}
}

func TestPoissonAtMost(t *testing.T) {
	for _, mean := range []float64{0.5, 4, 60} {
		term, sum := math.Exp(-mean), 0.0
		for k := 0.0; k < 120; k++ {
			if sum, term = sum+term, term*mean/(k+1); math.Abs(poissonAtMost(k, mean)-sum) > 0.01 {
				t.Errorf("P(N ≤ %v) at mean %v is %v, not %v", k, mean, poissonAtMost(k, mean), sum)
			}
		}
	}
}
