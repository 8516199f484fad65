package mixture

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

func randomModel() *model {
	s := spec{
		Shape: [3]int{3, 9, 8}, Classes: 2, Components: 3, Varying: 20, Covariances: 2, Local: 5, Findings: true, Attributes: phasetest.Binary(2),
		Blocks: map[string]json.RawMessage{thumbnailName: []byte("60"), tokenmap.Name: []byte(`{"layers": [1], "channels": 16, "grid": [2, 3]}`)},
	}
	s.open()
	m := newModel(s)
	for i, values := range [][]float32{m.means, m.offsets, m.factor, m.locals, m.search.Findings, m.effects.Means, m.effects.Basis, m.effects.Weights} {
		phasetest.Random(i).Normals(values)
		linalg.Scale(values, 0.15)
	}
	for j := range m.varying {
		m.varying[j] = float32(j * 7)
	}
	m.groups[1] = 1
	return m
}

func FuzzDecode(f *testing.F) {
	m := randomModel()
	text, _ := json.Marshal(m.spec)
	f.Add(text, float32(0))
	f.Add(text, float32(1e6))
	f.Fuzz(func(_ *testing.T, settings []byte, term float32) {
		m.varying[0], m.groups[0] = term, term
		file, _ := container.Encode(json.RawMessage(settings), m.tensors())
		if decoded, err := decode(file); err == nil { // it may fail, but not panic
			decoded.draw(0, 0, make(attributes.Row, len(decoded.Attributes)), phasetest.Random(1))
		}
	})
}

const sampledInPyTorch = `
import base64, json, sys, torch, pixel_mixture
from safetensors.torch import load
file, shape, *rows = json.load(sys.stdin)
attributes, uniform, z, places, *wanted = map(torch.tensor, rows)
draws = iter([torch.special.ndtri(uniform), z, torch.special.ndtri(places)])
for got, want in zip(pixel_mixture.draw6(load(base64.b64decode(file)), shape, torch.arange(len(z)) % 2, lambda *_: next(draws), attributes), wanted):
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
		image, contrast := m.start(i%2, i/2, rows[i], phasetest.Random(i))
		images, contrasts, targets = append(images, image), append(contrasts, []float32{contrast}), append(targets, m.draw(i%2, i/2, rows[i], phasetest.Random(i))[tokenmap.Name])
	}
	file, encoding := m.encode()
	input, err := json.Marshal([]any{file, m.Shape, rows, uniform, z, places, images, contrasts, targets})
	if err != nil || encoding != nil {
		t.Fatal(err, encoding)
	}
	cmd := exec.Command(python, "-c", sampledInPyTorch)
	cmd.Stdin = bytes.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
