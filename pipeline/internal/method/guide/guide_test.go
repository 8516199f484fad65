package guide

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/sampler"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func stream(seed uint64) *draws.Stream {
	return draws.New(draws.SeedKey(seed, "guide test")).Stream(0, 0, draws.Noise)
}

func normals(random *draws.Stream, n int, sigma float32) []float32 {
	x := make([]float32, n)
	random.Normals(x)
	return scaled(sigma, x)
}

var shapes = []device.Shape{{C: 3, H: 32, W: 32}, {C: 1, H: 20, W: 44}}

func randomLink(shape device.Shape) *link {
	m, random := newModel(3), stream(1)
	m.weights, m.templates, m.known = normals(random, len(m.weights), 2), normals(random, len(m.templates), 0.02), []float32{1, 1, 0}
	return newLink(m, defaultSteering, shape)
}

// Each block is tried alone, so that no large one hides the error of a small one.
func TestGradientsAgainstFiniteDifferences(t *testing.T) {
	check := func(what string, x, gradient []float32, h float32, f func([]float32) float32) {
		along := normals(stream(2), len(x), 1/sqrt(float32(len(x))))
		kernel.AddScaled(along, 1/sqrt(dot(gradient, gradient)), gradient)
		at := func(step float32) float32 {
			moved := slices.Clone(x)
			kernel.AddScaled(moved, step, along)
			return f(moved)
		}
		if got, want := dot(gradient, along), (at(h)-at(-h))/(2*h); !(math.Abs(float64(got/want-1)) < 0.02) {
			t.Errorf("%s: the slope is %v, by differences %v", what, got, want)
		}
	}
	for _, shape := range shapes {
		l, random := randomLink(shape), stream(3)
		image := normals(random, shape.Len(), 0.3)
		for _, b := range blocks {
			weights := make([]float32, dimensions)
			random.Normals(weights[b[0]:b[1]])
			gradient := l.imageGradient(l.backward(l.forward(l.planes(image)), weights))
			check(fmt.Sprint(shape, b), image, gradient, 0.01, func(x []float32) float32 { return dot(weights, l.forward(l.planes(x)).features) })
		}
		features := l.forward(l.planes(image)).features
		_, gradient := l.ascent(features, 1, 3)
		check("the classifier", features, gradient, 0.002, func(x []float32) float32 {
			p, _ := l.ascent(x, 1, 3)
			return kernel.Log(p)
		})
	}
}

const steps = 50

var grey = device.Shape{C: 1, H: side, W: side}

// cell is faint grain, with a dark spot anywhere if it is infected.
func cell(random *draws.Stream, infected bool) []float32 {
	image := normals(random, area, 0.03)
	if corner := (2+random.Intn(24))*side + 2 + random.Intn(24); infected {
		for i := range 9 {
			image[corner+i/3*side+i%3] -= 0.7
		}
	}
	return image
}

// trained has had so many of the steps on 200 images of class 0 and 400 of class 1, which has the
// spots if there are any. The noise is seeded.
func trained(t *testing.T, spots bool, done int, noise float64) *link {
	const n = 600
	m, err := plan.New(plan.Spec{Phase: name, SampleRate: 1, Nominal: n, NoiseMultiplier: noise, ClipNorm: 1, Dim: 2 * rowSize, Steps: steps})
	must(t, err)
	fit, random, features := newTraining(m, defaultSteering), stream(4), make([][]float32, n)
	e := newExtractor(grey, fit.filters)
	for i := range features {
		features[i] = e.forward(e.planes(cell(random, spots && i%3 > 0))).features
	}
	for step := range done {
		sum := normals(random, m.Dim, float32(noise))
		for i, f := range features {
			fit.contribute(sum, f, min(i%3, 1), func(int, int) {})
		}
		must(t, fit.Update(step, sum))
	}
	content, err := fit.Encode()
	must(t, err)
	stored, settings, err := decode(content)
	must(t, err)
	return newLink(stored, settings, grey)
}

func TestSteeringDrawsWhatTellsTheClass(t *testing.T) {
	t.Parallel()
	for _, done := range []int{steps / 3, steps} { // a phase may end short
		l := trained(t, true, done, 0.5)
		if l.steered() != 2 || math.Abs(float64(l.counts[0])-200) > 5 {
			t.Fatalf("after %d steps it knows %v, and counts %v", done, l.known, l.counts)
		}
		for class := range 2 {
			image, r := cell(stream(5), false), diffusion.Request{Class: class}
			l.Condition(&sampler.Compiled{Sampler: &diffusion.Sampler{Steps: 4}}, &r, nil)
			for range 4 {
				r.Guide(image)
			}
			if darkest := slices.Min(image); (darkest < 2*slices.Min(cell(stream(5), false))) != (class == 1) { // a spot stands out of the grain
				t.Errorf("after %d steps, class %d has a darkest pixel of %v", done, class, darkest)
			}
		}
	}
}

func TestAGuideThatKnowsNothingStandsAside(t *testing.T) {
	t.Parallel()
	const noise = 7 // that of a default run at ε = 10
	for _, l := range []*link{trained(t, false, steps, noise), trained(t, true, 0, noise)} {
		for class := range 2 {
			r := diffusion.Request{Class: class}
			if l.Condition(&sampler.Compiled{Sampler: new(diffusion.Sampler)}, &r, nil); r.Guide != nil {
				t.Errorf("class %d is steered", class)
			}
		}
	}
}

const inFloat64 = `
import json, sys, torch, guide
from safetensors.torch import load_file
tensors = {name: t.double() for name, t in load_file(sys.argv[1]).items()}
for steering, shape, *values in json.load(sys.stdin):
    image, features, steered = (torch.tensor(v, dtype=torch.float64) for v in values)
    image = image.reshape(1, *shape)
    torch.testing.assert_close(guide.features_of(tensors, guide.planes_of(image))[0], features, atol=1e-5, rtol=0)
    torch.testing.assert_close(guide.steerer(tensors, steering, torch.tensor([1]))(image, image, 1).flatten(), steered, atol=1e-3, rtol=0)
    assert (steered - image.flatten()).std() > 0.01
`

func TestPyTorchSteersAlike(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch and safetensors to run this test")
	}
	var cases [][]any
	for _, shape := range shapes {
		l, image := randomLink(shape), normals(stream(6), shape.Len(), 0.3)
		steered := slices.Clone(image)
		l.steer(steered, 1, l.Stages[len(l.Stages)-1])
		cases = append(cases, []any{l.steering, []int{shape.C, shape.H, shape.W}, image, l.forward(l.planes(image)).features, steered})
	}
	content, err := encode(randomLink(grey).model, defaultSteering)
	path := filepath.Join(t.TempDir(), file)
	must(t, errors.Join(err, os.WriteFile(path, content, 0o600)))
	input, err := json.Marshal(cases)
	must(t, err)
	cmd := exec.CommandContext(t.Context(), python, "-B", "-c", inFloat64, path)
	cmd.Stdin = bytes.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}

// A file is refused, or steers without a panic.
func FuzzDecode(f *testing.F) {
	content, err := encode(randomLink(grey).model, defaultSteering)
	must(f, err)
	f.Add(content)
	f.Add(bytes.Replace(content, []byte("centre"), []byte("center"), 1))
	f.Fuzz(func(_ *testing.T, content []byte) {
		if m, s, err := decode(content); err == nil {
			newLink(m, s, grey).steer(make([]float32, area), m.classes()-1, stage{Steps: 2, Rate: 1, Confidence: 1})
		}
	})
}
