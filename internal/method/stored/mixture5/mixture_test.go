package mixture5

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
)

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
import base64, json, sys, torch, pixel_mixture
from safetensors.torch import load
file, shape, *rows = json.load(sys.stdin)
attributes, uniform, z, places, *wanted = map(torch.tensor, rows)
draws = iter([torch.special.ndtri(uniform), z, torch.special.ndtri(places)])
for got, want in zip(pixel_mixture.draw5(load(base64.b64decode(file)), shape, torch.arange(len(z)) % 2, lambda *_: next(draws), attributes), wanted):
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
	cmd := exec.Command(python, "-c", sampledInPyTorch)
	cmd.Dir, cmd.Stdin = "../../mixture", bytes.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
