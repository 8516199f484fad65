package adapter_test

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/testkit/unettest"
	"github.com/dploda/dploda/model/denoiser"
)

func TestClassGradientScaleChangesNothingElse(t *testing.T) {
	base, batch := load(t, "plain")
	run := func(scale float32) (prediction []float32, gradient map[string][]float32) {
		spec := cases[0].spec
		spec.ClassGradientScale = scale
		p := compile(t, base, spec, device.PerExample)
		if err := start(t, base, spec, 1).SetParams(p.Exe, p.List, base); err != nil {
			t.Fatal(err)
		}
		s := p.Run(t, batch, labels(0, 1, 3))
		return p.Prediction(t, s, 1), p.Gradient(t, s, 1)
	}
	const class, scale = denoiser.ClassEmbedding + ".weight", 5
	plain, want := run(0)
	scaled, got := run(scale)
	if !slices.Equal(plain, scaled) {
		t.Error("the prediction has changed")
	}
	if slices.Max(want[class]) == 0 {
		t.Fatal("the embedding has no gradient: the test sees nothing")
	}
	for i := range want[class] {
		want[class][i] *= scale
	}
	for name := range want {
		unettest.Close(t, name, got[name], want[name])
	}
}
