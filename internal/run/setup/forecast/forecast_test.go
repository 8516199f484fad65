package forecast

import (
	"math"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/run/runplan"
)

// smallPlan has a mixture, and steps on all units, which are calibrated in no time.
func smallPlan(t *testing.T) *runplan.Plan {
	t.Helper()
	spec, err := config.ParseRun("small.yaml", []byte(`
data: {kind: idx, class_names: [a, b, c], nominal_size: 60}
base: builtin:demo
privacy: {domain: small, epsilon: 8.2, delta: 1e-5}
mixture: {share: 0.1}
finetune: {batch: 60, steps: 4}
sample: {images: 9, steps: 2}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	r, err := runplan.Resolve(spec)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Noise.Step is the norm of drawn noise over batch times clipping norm: for d
// coordinates the norm has a relative standard deviation of 1/√(2d), 1.1 % here;
// outside 6 of them in 2 of 10⁹ tests.
func TestNoiseIsThatOfDrawnVectors(t *testing.T) {
	m, err := plan.New(plan.Spec{Phase: "finetune", SampleRate: 0.01, Nominal: 10_000, NoiseMultiplier: 0.7, ClipNorm: 1e-3, Dim: 4000, Steps: 25})
	if err != nil {
		t.Fatal(err)
	}
	s := draws.New(draws.SeedKey(1, "noise")).Stream(0, 0, draws.Noise)
	sum := 0.0
	for range m.GradientDim() {
		z := 0.7 * 1e-3 * float64(s.Normal())
		sum += z * z
	}
	got, want := NoiseOf(m, 0.9), math.Sqrt(sum)/(100*1e-3)
	if math.Abs(got.Step/want-1) > 6/math.Sqrt(2*4000) {
		t.Errorf("Step is %v, drawn %v", got.Step, want)
	}
	// The first moment of white noise: Σ (1−β)²β²ᵏ.
	variance := 0.0
	for k := range 1000 {
		w := 0.1 * math.Pow(0.9, float64(k))
		variance += w * w
	}
	if want := got.Step * math.Sqrt(variance); math.Abs(got.Momentum/want-1) > 1e-9 {
		t.Errorf("Momentum is %v, want %v", got.Momentum, want)
	}
	if want := got.Step / 5; math.Abs(got.Run/want-1) > 1e-12 {
		t.Errorf("Run is %v, want %v", got.Run, want)
	}
}

// The steps that fit cost at most ε and one step more costs more, by the
// accountant itself.
func TestStepsThatFit(t *testing.T) {
	r := smallPlan(t)
	for _, sigma := range []float64{0.2, 1.5, 4, 12.3} {
		n, err := StepsAt(r, sigma)
		if err != nil {
			t.Fatal(err)
		}
		cost := func(steps int) float64 {
			events := append(domain.Granted(r.Mechanisms[:1]), account.Event{SampleRate: 1, NoiseMultiplier: sigma, Steps: steps + plan.DefaultReserve(steps)})
			g, err := account.Epsilon(events, r.Spec.Privacy.Delta, r.Adjacency())
			if err != nil {
				t.Fatal(err)
			}
			return g.Epsilon
		}
		if n > 0 && cost(n) > r.Spec.Privacy.Epsilon || cost(n+1) <= r.Spec.Privacy.Epsilon {
			t.Errorf("σ %v: %d steps cost ε %v, one more %v", sigma, n, cost(n), cost(n+1))
		}
	}
}

// hours spreads groups over threads as a simulation does that gives each group to
// the thread that is free first.
func TestHoursFollowASimulation(t *testing.T) {
	r := smallPlan(t)
	rates := &Rates{Finetune: 100, FinetuneThreads: 2, work: map[string]float64{"mixture": 1e6}, Sample: 50, Cores: 2}
	for _, on := range []machines{{count: 1, threads: 1, cores: 1}, {count: 2, threads: 1, cores: 2}, {count: 2, threads: 3, cores: 3}, {count: 4, threads: 16, cores: 16}} {
		busy := make([]float64, on.count*on.threads) // seconds until each thread is free
		for left := r.Spec.Finetune.Batch; left > 0; left -= r.MicroBatch() {
			first := 0
			for i := range busy {
				if busy[i] < busy[first] {
					first = i
				}
			}
			busy[first] += float64(r.MicroBatch()) / (rates.Finetune / 2)
		}
		longest := 0.0
		for _, b := range busy {
			longest = max(longest, b)
		}
		h := hours(r, rates, on)
		if want := longest * float64(r.Spec.Finetune.Steps) / 3600; math.Abs(h.Finetune/want-1) > 1e-9 {
			t.Errorf("%+v: fine-tuning %v h, simulated %v", on, h.Finetune, want)
		}
		if want := float64(r.Spec.Sample.Images) / (25 * float64(on.cores)) / 3600; math.Abs(h.Sample/want-1) > 1e-9 {
			t.Errorf("%+v: sampling %v h, want %v", on, h.Sample, want)
		}
		if sum := 60*11/1e6/3600 + h.Finetune + h.Sample + h.Evaluate; math.Abs(h.Total/sum-1) > 1e-12 {
			t.Errorf("%+v: the total is %v, the parts %v", on, h.Total, sum)
		}
	}
	slow := hours(r, rates, machines{count: 4, threads: 16, cores: 16, link: 1}) // a byte per second
	bytes := 4 * float64(r.Dim()) * (0.75 + 1 + 4) * float64(r.Spec.Finetune.Steps)
	if got := slow.Finetune*3600 - bytes; got < 0 || got > 1e-3*bytes {
		t.Errorf("a step's traffic takes %v s at a byte per second, want %v", slow.Finetune*3600, bytes)
	}
}

func TestATrialAddsItsBatchesToTheHours(t *testing.T) {
	r, rates := smallPlan(t), &Rates{Finetune: 1, FinetuneThreads: 1, Sample: 1, Cores: 1}
	r.Spec.Sample.Images = 1000
	without := Local(r, rates)
	r.Spec.Sample.Tune = true
	if seconds := 3600 * (Local(r, rates).Total - without.Total); math.Round(seconds) != 5*192 {
		t.Errorf("at an image a second, the trial takes %g s", seconds)
	}
}
