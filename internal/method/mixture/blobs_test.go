package mixture

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/blob"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
)

var wide = device.Shape{C: 3, H: 24, W: 32}

func addDisc(image []float32, y, x, radius float64, colour ...float32) {
	for i := range image {
		pixel := i % (wide.H * wide.W)
		distance := math.Hypot(float64(pixel/wide.W)-y, float64(pixel%wide.W)-x)
		image[i] += colour[i/(wide.H*wide.W)] * float32(min(max(radius+0.5-distance, 0), 1))
	}
}

// All classes have a ramp, noise and a small bright spot. Class 1 also has a red disc anywhere in the upper half, and
// class 2 a dark one that keeps its place.
func TestABlobIsPaintedOnlyWhereItTellsAClassAndMoves(t *testing.T) {
	random := phasetest.Random(1)
	data := phasetest.Images(t, wide, 3, 900, func(class int) []float32 {
		image := make([]float32, wide.Len())
		for i := range image {
			image[i] = 0.03*float32(random.Normal()) + float32(i%wide.W)/100
		}
		addDisc(image, random.Uniform(3, 20), random.Uniform(3, 28), 2, 0.3, 0.3, 0.3)
		switch class {
		case 1:
			addDisc(image, random.Uniform(5, 11), random.Uniform(5, 26), 3.2, 0.4, -0.4, 0)
		case 2:
			addDisc(image, 17, 17, 4, -0.5, -0.5, -0.5)
		}
		return image
	})
	spec := mixtureAt(40, 1)
	spec.Mixture.Blobs = true
	m, err := decode(phasetest.Fit(t, phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		r.Encoder = vit.Random(1)
		return newPhase(r)
	}}, spec, data, nil))
	if err != nil {
		t.Fatal(err)
	}
	var columns []float32
	for i := range 60 {
		class := i % 3
		b := m.draw(class, i/3, nil, phasetest.Random(i))[blobName]
		if (b != nil) != (class == 1) || m.Paints(class) != (class == 1) {
			t.Fatalf("class %d has the blob %v", class, b)
		}
		if b == nil {
			continue
		}
		c := sampler.Cohort{Class: class, Images: [][]float32{make([]float32, wide.Len())}, Targets: map[string][][]float32{blobName: {b}}}
		m.Paint(c)
		red, green := c.Images[0][:wide.H*wide.W], c.Images[0][wide.H*wide.W:][:wide.H*wide.W]
		if area := linalg.Sum(red) / slices.Max(red); b[0] > 13 || area < 18 || area > 50 || linalg.Abs(slices.Max(red)-0.4) > 0.15 || linalg.Abs(slices.Min(green)+0.4) > 0.15 {
			t.Errorf("the blob %v covers %v pixels, with red %v and green %v", b, area, slices.Max(red), slices.Min(green))
		}
		columns = append(columns, b[1])
	}
	if slices.Min(columns) > 10 || slices.Max(columns) < 21 {
		t.Errorf("the blobs lie in columns %v", columns)
	}
}

const paintedInPyTorch = `
import json, sys, torch, pixel_mixture
values, uniform, images, wanted = map(torch.tensor, json.load(sys.stdin))
blobs = pixel_mixture.draw_blobs(values, (24, 32), lambda *_: torch.special.ndtri(uniform))
torch.testing.assert_close(pixel_mixture.paint(images.reshape(-1, 3, 24, 32), values, blobs).flatten(1), wanted, atol=1e-3, rtol=0)
assert (wanted != images).any(1).tolist() == [False, True] * 4
`

func TestPyTorchPaintsAlike(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch to run this test")
	}
	m := blob.NewModel(wide, 2)
	classes := rows(m.Values, len(m.Values)/2)
	phasetest.Random(0).Normals(classes[1])
	const places = 144
	copy(classes[1][len(classes[1])-places-4:], append(slices.Repeat([]float32{1.0 / places}, places), 1.2, 0.2, -1, 0.1))
	var values, uniform, images, wanted [][]float32
	for i := range 8 {
		random, u, image := phasetest.Random(i), make([]float32, 5), make([]float32, wide.Len())
		for j := range u {
			u[j] = float32(random.Float64())
		}
		random.Normals(image)
		linalg.Scale(image, 0.2)
		values, uniform, images = append(values, classes[i%2]), append(uniform, u), append(images, slices.Clone(image))
		if b, ok := m.Draw(i%2, phasetest.Random(i)); ok {
			m.Paint(image, i%2, b)
		}
		wanted = append(wanted, image)
	}
	input, err := json.Marshal([]any{values, uniform, images, wanted})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(python, "-c", paintedInPyTorch)
	cmd.Stdin = bytes.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
