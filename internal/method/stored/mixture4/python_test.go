package mixture4

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
)

const sampledInPyTorch = `
import base64, json, sys, torch, pixel_mixture
from safetensors.torch import load
for file, shape, uniform, z, want in json.load(sys.stdin):
    draws = iter([torch.special.ndtri(torch.tensor([[uniform]])), torch.tensor([z])])
    got, _, _ = pixel_mixture.draw(load(base64.b64decode(file)), shape, torch.tensor([1]), lambda *_: next(draws), torch.ones(1), 0, 1, False)
    torch.testing.assert_close(got.flatten(), torch.tensor(want), atol=1e-4, rtol=0)
`

func TestPyTorchSamplesAlike(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch and safetensors to run this test")
	}
	var cases [][]any
	for i, shape := range [][3]int{{3, 16, 16}, {1, 12, 20}, {3, 9, 8}} {
		stream := func(k uint16) *draws.Stream {
			return draws.New(draws.SeedKey(1, "PyTorch")).Stream(uint64(i), k, draws.Mixture)
		}
		m := newModel(spec{Shape: shape, Classes: 2, Components: 3, Features: 40, Varying: 12})
		for k, values := range [][]float32{m.means, m.factors} {
			stream(uint16(1 + k)).Normals(values)
			linalg.Scale(values, 0.03)
		}
		image, _ := m.Start(1, stream(0))
		again := stream(0)
		uniform, z := again.Float64(), make([]float32, m.Varying)
		again.Normals(z)
		file, err := m.Encode()
		if err != nil {
			t.Fatal(err)
		}
		cases = append(cases, []any{file, shape, uniform, z, image})
	}
	input, err := json.Marshal(cases)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(python, "-c", sampledInPyTorch)
	cmd.Dir, cmd.Stdin = "../../mixture", bytes.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
