//go:build cuda && linux

package autoencoder

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
)

// TestAGPUComputesWhatTheProcessorDoes, by its kernels in the emulation: latents, images, and the
// gradient of a training with an idle lane.
func TestAGPUComputesWhatTheProcessorDoes(t *testing.T) {
	table, err := driver.Open(emulation.Library(t))
	must(t, err)
	gpu, err := cuda.New(table, cuda.Options{Precision: cuda.Float32, Lanes: 2})
	must(t, err)
	shape := device.Shape{C: 3, H: cropSide, W: cropSide}
	images := randomPictures(1, shape)
	results := func(dev device.Device) (all [][]float32) {
		for _, variant := range []string{"kl", "tiny", "vq"} {
			a := load(t, variant)
			e, err := a.Encoder(dev, 1, shape)
			must(t, err)
			latents, err := e.Encode(t.Context(), images, []int{0})
			must(t, err)
			d, err := a.Decoder(dev, 1, shape)
			must(t, err)
			must(t, d.decode(t.Context(), latents, func(_ int, image []float32) { all = append(all, latents[0], slices.Clone(image)) }))
		}
		training, _ := untrained(t, Small(3, 2, 2, 4))
		exe, err := dev.Compile(training.List)
		must(t, err)
		random := draws.New(draws.SeedKey(1, "weights"))
		must(t, exe.SetTrainable(training.Initial(random)))
		must(t, training.Prepare(exe))
		runner, err := batch.New(exe, dev, 1)
		must(t, err)
		gradient := make([]float32, training.List.Trainable())
		must(t, runner.Gradient(t.Context(), gradient, 1, func(s device.Stream, lane, _ int) error {
			return training.Load(s, lane, images[0], shape, random.Stream(0, 0, draws.Augment))
		}, training.Idle, nil))
		return append(all, gradient)
	}
	want := results(cpu.New())
	for i, got := range results(gpu) {
		if far := distance(got, want[i]); !(far < 1e-3) {
			t.Errorf("result %d is %.1e from the processor's", i, far)
		}
	}
}
