// Package phasetest takes the steps of a phase without a coordinator, with seeded noise. Only tests use it.
package phasetest

import (
	"reflect"
	"strconv"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// Random is the same stream for the same seed.
func Random(seed int) *draws.Stream {
	return draws.New(draws.SeedKey(uint64(seed), "phasetest")).Stream(0, 0, draws.Noise)
}

// Images returns n images whose classes take turns. draw gives each image's values, from -1 to 1.
func Images(t testing.TB, shape device.Shape, classes, n int, draw func(class int) []float32) dataset.Dataset {
	t.Helper()
	names, pixels, labels := make([]string, classes), make([]uint8, n*shape.Len()), make([]uint16, n)
	for k := range names {
		names[k] = strconv.Itoa(k)
	}
	for i := range labels {
		labels[i] = uint16(i % classes)
		diffusion.Bytes(pixels[i*shape.Len():][:shape.Len()], draw(i%classes))
	}
	data, err := dataset.NewMemory(shape.C, shape.H, shape.W, names, pixels, labels)
	must(t, err)
	return data
}

// Fit takes all steps of a method whose learner is or embeds a phase.Fit. spec has the method's section and ε.
// It returns the file, and calls after, unless that is nil, after every step.
func Fit(t testing.TB, method phase.Method, spec config.RunSpec, data dataset.Dataset, after func(*phase.Fit)) []byte {
	t.Helper()
	return FitUnits(t, method, spec, data, dataset.EachImage(data.Len()), after)
}

// FitUnits is Fit for units of several images.
func FitUnits(t testing.TB, method phase.Method, spec config.RunSpec, data dataset.Dataset, units *dataset.Units, after func(*phase.Fit)) []byte {
	t.Helper()
	c, h, w := data.Shape()
	spec.Data.NominalSize, spec.Privacy.Delta = units.Len(), 1e-5
	labelled, _ := data.(Labelled)
	p, err := method.New(&phase.Run{Spec: &spec, Attributes: labelled.Schema, Classes: data.Classes(), Base: &pretrained.Base{Traits: pretrained.Traits{Image: [3]int{c, h, w}}}})
	must(t, err)
	return Steps(t, p, &phase.Worker{Data: data, Units: units, Attributes: labelled.Row, Device: cpu.New()}, labelled.Coordinator(), after)
}

// Steps is Fit for a phase on a worker.
func Steps(t testing.TB, p phase.Phase, w *phase.Worker, c *phase.Coordinator, after func(*phase.Fit)) []byte {
	t.Helper()
	m := p.About().Mechanisms[0]
	task, err := p.Task(m, w)
	must(t, err)
	learner, err := p.Learner(m, c)
	must(t, err)
	fit, ok := learner.(*phase.Fit)
	if !ok {
		fit = reflect.ValueOf(learner).FieldByName("Fit").Interface().(*phase.Fit)
	}
	noise, ids := Random(-1), make([]uint32, w.Units.Len())
	for i := range ids {
		ids[i] = uint32(i)
	}
	for step := range uint64(m.Steps) {
		sum := make([]int32, m.Dim+1)
		must(t, task.SetParameters(fit.Parameters()))
		must(t, task.Accumulate(t.Context(), step, [32]byte{}, ids, sum))
		for i := range sum {
			sum[i] += int32(noise.Normal() * float64(m.SigmaInt))
		}
		if must(t, fit.Apply(step, sum[:m.Dim])); after != nil {
			after(fit)
		}
	}
	file, err := fit.Result(t.Context())
	must(t, err)
	return file
}

// Degenerate runs a subtest on each of several data sets that no method can learn from, but that every method must
// survive.
func Degenerate(t *testing.T, test func(t *testing.T, data dataset.Dataset, epsilon float64)) {
	for name, c := range map[string]struct {
		shape           device.Shape
		classes, images int
		level, grain    float32
		epsilon         float64
	}{
		"one black class, hardly any noise": {device.Shape{C: 1, H: 8, W: 8}, 1, 40, -1, 0, 1000},
		"white strips":                      {device.Shape{C: 3, H: 2, W: 19}, 2, 6, 1, 0, 8},
		"empty classes of one pixel":        {device.Shape{C: 1, H: 1, W: 1}, 3, 1, 0, 0.3, 1000},
		"only noise":                        {device.Shape{C: 3, H: 7, W: 4}, 2, 2, 0, 0.3, 0.01},
	} {
		t.Run(name, func(t *testing.T) {
			random := Random(1)
			test(t, Images(t, c.shape, c.classes, c.images, func(int) []float32 {
				image := make([]float32, c.shape.Len())
				for i := range image {
					image[i] = c.level + c.grain*float32(random.Normal())
				}
				return image
			}), c.epsilon)
		})
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
