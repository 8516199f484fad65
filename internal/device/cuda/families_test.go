//go:build cuda && linux

package cuda

import (
	"errors"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// TestFamiliesHaveTheProcessorsGradients: the fusions of adapters and norms also hold among the blocks of ADM, MONAI and Stable Diffusion.
func TestFamiliesHaveTheProcessorsGradients(t *testing.T) {
	bases := map[string]*denoiser.Base{"Stable Diffusion": made(pretrained.Load(familytest.StableDiffusion(t))).Base}
	for family := range familytest.Configs {
		bases[family] = familytest.Untrained(t, family)
	}
	for family, base := range bases {
		base = made(base.Resized(4, 4))
		_, spec := smallUNet()
		spec.Targets = []string{adapter.TargetConv, adapter.TargetAttention}
		if base.Text != nil {
			spec.Classes, spec.Prompts = 2, []string{"a", "b"}
		}
		n := 16 * base.Layout().InChannels
		a := made(adapter.Start(base, spec, draws.New(draws.SeedKey(1, "adapter"))))
		list := made(task.TrainList(base.Config, spec, device.PerExample))
		gradient := func(dev device.Device) []float32 {
			exe, g := made(dev.Compile(list)), make([]float32, list.Trainable())
			err := errors.Join(a.SetFlat(spread(len(g), 0.1)), a.SetParams(exe, list, base))
			s := made(exe.NewStream())
			if err := errors.Join(err, s.SetInput(diffusion.SampleInput, 1, spread(n, 1)), s.SetInput(diffusion.TimeInput, 1, base.Config.TimeTable(10)[7]),
				s.SetIndex(diffusion.ClassIndex, 1, 1), s.SetInput(task.TargetInput, 1, spread(n, -1)), s.SetInput(task.WeightInput, 1, []float32{1}),
				s.Run(), s.Gradient(1, g)); err != nil {
				t.Fatal(err)
			}
			return g
		}
		want := gradient(cpu.New())
		for precision, most := range map[Precision]float64{Float32: 1e-4, BFloat16: 0.05} {
			if e := relativeError(gradient(emulated(t, Options{Precision: precision, Lanes: 4})), want); !(e <= most) {
				t.Errorf("%s in %s: the gradient differs from the processor's by %.2g", family, precision, e)
			}
		}
	}
}
