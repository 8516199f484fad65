package conformance

import (
	"errors"
	"maps"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
)

func optimizerCases() []Float32Case {
	plain := device.AdamStep{Beta1: 0.8, Rest1: 0.2, Beta2: 0.9, Rest2: 0.1, Rate: 0.05, Correction: 0.7, Keep: 0.98, Eps: 0.3}
	noisy := plain
	noisy.NoiseVariance, noisy.NoiseFloor = 2, 0.5
	return []Float32Case{
		{"adam", func(t T, dev device.Device, _ Tolerances) { checkOptimizer(t, dev, plain) }},
		{"adam with noise correction", func(t T, dev device.Device, _ Tolerances) { checkOptimizer(t, dev, noisy) }},
	}
}

// checkOptimizer follows some steps in float64, by the device's own gradients.
func checkOptimizer(t T, dev device.Device, step device.AdamStep) {
	const parts = 3
	f := recordedClassifier(t, dev)
	list, err := f.builder.Gradient(f.loss, device.Summed)
	must(t, err)
	exe, err := dev.Compile(list)
	must(t, err)
	s, err := exe.NewStream()
	must(t, err)
	o, err := exe.NewOptimizer(parts)
	must(t, err)
	f.setAll(t, s)
	g, n := newGenerator("adam"), list.Trainable()
	gradient := func() []float32 {
		sum := make([]float32, n)
		s.ZeroGradient()
		must(t, errors.Join(s.Run(), s.AddGradient(sum)))
		return sum
	}
	state := device.AdamState{Weights: g.normal(n, 0.3), First: g.normal(n, 1), Second: g.normal(n, 1)}
	for i, v := range state.Second {
		state.Second[i] = v * v
	}
	vectors := map[string][]float32{"weights": state.Weights, "first": state.First, "second": state.Second}
	want := widen(vectors)
	must(t, errors.Join(o.Upload(state), s.Run(), s.Reduce(o, parts-1), o.Upload(state))) // as after a cancelled step

	for _, into := range [][]int{{0, 0}, {0, 1, 2}, {1}} {
		for i, v := range gradient() {
			adam(step, float64(len(into))*float64(v), &want["weights"][i], &want["first"][i], &want["second"][i])
		}
		for _, part := range into {
			must(t, s.Reduce(o, part))
		}
		must(t, errors.Join(o.Step(into[len(into)-1]+1, step), o.Download(state)))
		for _, name := range slices.Sorted(maps.Keys(vectors)) {
			compare(t, name, vectors[name], want[name], Float32.Forward)
		}
	}
	stepped := gradient()
	must(t, exe.SetTrainable(state.Weights))
	equalBits(t, "the gradient at the new weights", stepped, gradient())
	if trainer, ok := s.(device.Trainer); ok {
		after := func(train func() error) []float32 {
			end := device.AdamState{Weights: make([]float32, n), First: make([]float32, n), Second: make([]float32, n)}
			must(t, errors.Join(o.Upload(state), train(), train(), o.Download(end)))
			return slices.Concat(end.Weights, end.First, end.Second)
		}
		equalBits(t, "the state after whole steps", after(func() error { return trainer.Train(o, step) }), after(func() error {
			s.ZeroGradient()
			return errors.Join(s.Run(), s.Reduce(o, 0), o.Step(1, step))
		}))
	}
	for i, err := range []error{s.Reduce(o, parts), o.Step(parts+1, step), f.compile(t, list).Reduce(o, 0), o.Upload(device.AdamState{}), o.Download(device.AdamState{})} {
		if err == nil {
			t.Fatalf("wrong call %d is not refused", i)
		}
	}
}

func recordedClassifier(t T, dev device.Device) *fixture {
	return newFixture(t, dev, Case{"classifier", func(n Net) device.Value {
		x := n.Conv2D(n.Input("x", device.Shape{C: 3, H: 3, W: 3}), n.Param("hidden", true, 9, 3, 3, 3), n.Param("bias", true, 9), device.Pad(1))
		logits := n.Conv2D(x, n.Param("last", true, 2, 9, 3, 3), device.NoParam, device.Pad(0))
		return n.CrossEntropy(logits, n.Input("target", device.Shape{C: 2, H: 1, W: 1}), n.Input("weight", number))
	}})
}

func adam(s device.AdamStep, gradient float64, weight, first, second *float64) {
	*first = float64(s.Beta1)**first + float64(s.Rest1)*gradient
	*second = float64(s.Beta2)**second + float64(s.Rest2)*gradient*gradient
	corrected := *second / float64(s.Correction)
	divisor := math.Sqrt(corrected) + float64(s.Eps)
	if s.NoiseVariance > 0 {
		divisor = math.Sqrt(max(corrected-float64(s.NoiseVariance), float64(s.NoiseFloor)))
	}
	*weight = float64(s.Keep)**weight - float64(s.Rate)**first/divisor
}
