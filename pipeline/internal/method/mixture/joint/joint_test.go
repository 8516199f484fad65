package joint

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/phasetest"
	"github.com/dploda/dploda/pipeline/internal/statistics/tokenmap"
)

var square = device.Shape{C: 1, H: 12, W: 12}

func mixtureAt(epsilon float64, components int) config.RunSpec {
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Mixture: &config.Mixture{Share: 0.5, Components: components}}
}

func fitted(t testing.TB, epsilon float64, components int, data dataset.Dataset, after func(*phase.Fit)) ([]byte, *Model) {
	t.Helper()
	file := phasetest.Fit(t, phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		r.Encoder = vit.Random(1)
		return calibrate(r, 0)
	}}, mixtureAt(epsilon, components), data, after)
	m, err := Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	return file, m
}

// twoViews are bright on the left, as a quarter of class 0 and three quarters of class 1 are, or else on the right.
// Class 1 has a brighter first row.
func twoViews(t testing.TB, n int) dataset.Dataset {
	random, drawn := phasetest.Random(1), 0
	return phasetest.Images(t, square, 2, n, func(class int) []float32 {
		image, left := make([]float32, square.Len()), drawn/2%4 < 1+2*class
		for i := range image {
			if image[i] = 0.1*float32(random.Normal()) - 0.5; left == (i%square.W < square.W/2) {
				image[i]++
			}
			if i < square.W {
				image[i] += 0.15 * float32(class)
			}
		}
		drawn++
		return image
	})
}

// leaning is 1 for the left view, and -1 for the right one.
func leaning(image []float32) (sum float32) {
	for row := range slices.Chunk(image, square.W) {
		sum += 2 * (linalg.Sum(row[:square.W/2]) - linalg.Sum(row[square.W/2:])) / float32(len(image))
	}
	return sum
}

// The seeds are fixed. One component shows what blending looks like.
func TestClassesShareViewsThatDoNotBlend(t *testing.T) {
	const samples = 64
	data := twoViews(t, 800)
	for _, components := range []int{4, 1} {
		_, m := fitted(t, 20, components, data, nil)
		var blended int
		var left, firstRow [2]float32
		targets := map[bool][][]float32{}
		for i := range 2 * samples {
			image, _ := m.Start(i%2, i/2, nil, phasetest.Random(i))
			side := leaning(image)
			if linalg.Abs(side) < 0.6 {
				blended++
			}
			if side > 0 {
				left[i%2] += 1.0 / samples
			}
			firstRow[i%2] += linalg.Sum(image[:square.W]) / float32(samples*square.W)
			targets[side > 0] = append(targets[side > 0], m.Target(i%2, i/2, nil, phasetest.Random(i)))
		}
		if (blended > samples/8) != (components == 1) {
			t.Errorf("with %d components, %d of %d samples blend the views", components, blended, 2*samples)
		}
		if components == 1 {
			continue
		}
		if linalg.Abs(left[0]-0.25) > 0.1 || linalg.Abs(left[1]-0.75) > 0.1 || linalg.Abs(firstRow[1]-firstRow[0]-0.15) > 0.06 {
			t.Errorf("the classes have the left view in %v, and first rows of %v", left, firstRow)
		}
		distance := func(a, b []float32) float32 {
			return linalg.Norm(linalg.Combine(slices.Concat(a, b), []float32{1, -1}))
		}
		for side, maps := range targets {
			if slices.ContainsFunc(maps, func(m []float32) bool { return distance(m, maps[0]) > distance(m, targets[!side][0]) }) {
				t.Error("a start has the other view's target")
			}
		}
	}
}

// There is no encoder. One attribute is the view, and is often unknown. Two brighten a row each, and never occur together.
func TestEffectsAddUpToACombinationThatNoImageHas(t *testing.T) {
	const samples, brighter = 64, 0.2
	views, drawn := twoViews(t, 2400), 0
	rows := make([]attributes.Row, views.Len())
	images := phasetest.Images(t, square, 1, views.Len(), func(int) []float32 {
		image, row := phase.Levels(views.Image(drawn)), make(attributes.Row, 3)
		if drawn%7 < 2 {
			row[0] = attributes.Unknown
		} else if leaning(image) > 0 {
			row[0] = 1
		}
		if j := drawn % 9; j == 1 || j == 2 {
			row[j] = 1
			linalg.AddScaled(image[4*j*square.W:][:square.W], brighter, slices.Repeat([]float32{1}, square.W))
		}
		rows[drawn], drawn = row, drawn+1
		return image
	})
	m, err := Decode(phasetest.Fit(t, Method, mixtureAt(20, 2), phasetest.Labelled{Dataset: images, Schema: phasetest.Binary(3), Row: func(i int) attributes.Row { return rows[i] }}, nil))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []attributes.Row{{0, 0, 0}, {1, 1, 0}, {0, 1, 1}} {
		var shown [3]float32
		for i := range samples {
			image, _ := m.Start(0, i, row, phasetest.Random(i))
			if leaning(image) > 0 {
				shown[0] += 1.0 / samples
			}
			for j := 1; j < 3; j++ {
				shown[j] += linalg.Sum(image[4*j*square.W:][:square.W]) / float32(square.W) / (brighter * samples)
			}
		}
		for j, value := range row {
			if linalg.Abs(shown[j]-float32(value)) > 0.25 {
				t.Errorf("samples with the attributes %v show %v", row, shown)
			}
		}
	}
}

func TestAFitGoesOnFromAnyStep(t *testing.T) {
	data := phasetest.Labelled{Dataset: twoViews(t, 40), Schema: phasetest.Binary(1), Row: func(i int) attributes.Row { return attributes.Row{int16(i%3 - 1)} }}
	want, _ := fitted(t, 20, 4, data, nil)
	got, _ := fitted(t, 20, 4, data, func(f *phase.Fit) {
		restored := newFit(f.Estimator.(*fit).spec, f.Mechanism)
		restored.coordinator = data.Coordinator()
		if err := restored.SetState(f.State()); err != nil {
			t.Fatal(err)
		}
		f.Estimator, f.Broadcast = restored, restored.broadcast
	})
	if !bytes.Equal(got, want) {
		t.Error("a fit that is restored after every step has another file")
	}
}

func TestDegenerateImagesGiveNumbers(t *testing.T) {
	phasetest.Degenerate(t, func(t *testing.T, data dataset.Dataset, epsilon float64) {
		check := func(f *phase.Fit) {
			file, err := f.Encode()
			m, damaged := Decode(file)
			if err != nil || damaged != nil {
				t.Fatal(err, damaged)
			}
			if image, contrast := m.Start(0, 0, make(attributes.Row, len(m.Attributes)), phasetest.Random(1)); !linalg.Clamp(append(image, contrast), 1) {
				t.Fatalf("a sample is %v", image)
			}
		}
		fitted(t, epsilon, 5, data, check)
		unknown := phasetest.Labelled{Dataset: data, Schema: phasetest.Binary(2), Row: func(int) attributes.Row { return attributes.Row{0, attributes.Unknown} }}
		phasetest.Fit(t, Method, mixtureAt(epsilon, 5), unknown, check)
	})
}

func randomModel() *Model {
	m := newModel(spec{Shape: [3]int{3, 5, 8}, Map: tokenmap.Shape{Layers: []int{1}, Channels: 16, Grid: [2]int{2, 3}}, Classes: 2, Components: 3, Varying: 20, Findings: true, Attributes: phasetest.Binary(2)})
	for i, values := range [][]float32{m.means, m.offsets, m.factor, m.spreads, m.findings, m.effects.Means, m.effects.Basis, m.effects.Weights} {
		phasetest.Random(i).Normals(values)
		linalg.Scale(values, 0.3)
	}
	for j := range m.terms {
		m.terms[j] = float32(j * 7 % len(m.terms))
	}
	linalg.Fill(m.shares, 1.0/3)
	return m
}

func FuzzDecode(f *testing.F) {
	m := randomModel()
	text, _ := json.Marshal(m.spec)
	f.Add(text, float32(0))
	f.Add(text, float32(1e6))
	f.Fuzz(func(_ *testing.T, settings []byte, term float32) {
		m.terms[0] = term
		file, _ := Container.Encode(json.RawMessage(settings), m.tensors())
		if decoded, err := Decode(file); err == nil { // it may fail, but not panic
			decoded.Start(0, 0, make(attributes.Row, len(decoded.Attributes)), phasetest.Random(1))
		}
	})
}

const sampledInPyTorch = `
import base64, json, sys, torch, mixture4
from safetensors.torch import load
file, shape, *rows = json.load(sys.stdin)
attributes, uniform, z, places, *wanted = map(torch.tensor, rows)
draws = iter([torch.special.ndtri(uniform), z, torch.special.ndtri(places)])
for got, want in zip(mixture4.draw5(load(base64.b64decode(file)), shape, torch.arange(len(z)) % 2, lambda *_: next(draws), attributes), wanted):
    torch.testing.assert_close(got.flatten(), want.flatten(), atol=1e-4, rtol=0)
`

func TestPyTorchSamplesAlike(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch and safetensors to run this test")
	}
	m := randomModel()
	var rows []attributes.Row
	var uniform, z, places, images, contrasts, targets [][]float32
	for i := range 8 {
		random := phasetest.Random(i)
		uniform, z = append(uniform, []float32{float32(random.Float64())}), append(z, make([]float32, m.Varying))
		random.Normals(z[i])
		rows, places = append(rows, attributes.Row{int16(i / 2 % 2), int16(i / 4)}), append(places, []float32{float32(random.Float64()), float32(random.Float64())})
		image, contrast := m.Start(i%2, i/2, rows[i], phasetest.Random(i))
		images, contrasts, targets = append(images, image), append(contrasts, []float32{contrast}), append(targets, m.Target(i%2, i/2, rows[i], phasetest.Random(i)))
	}
	file, encoding := Container.Encode(m.spec, m.tensors())
	input, err := json.Marshal([]any{file, m.Shape, rows, uniform, z, places, images, contrasts, targets})
	if err != nil || encoding != nil {
		t.Fatal(err, encoding)
	}
	cmd := exec.Command(python, "-B", "-c", sampledInPyTorch)
	cmd.Dir, cmd.Stdin = "..", bytes.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
