package guide

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/model/draws"
)

// The error of steered images is measured against how far the steering moved them.
const steeredInPyTorch = `
import base64, json, sys, torch, guide
from safetensors.torch import load
torch.set_default_dtype(torch.float64)
for case in json.load(sys.stdin):
    s, k = case.pop("settings"), case.pop("class")
    g = guide.Guide({name: t.double() for name, t in load(base64.b64decode(case.pop("file"))).items()}, s)
    go = {name: torch.tensor(values) for name, values in case.items()}
    image, starts = go["image"].reshape(1, *s["image"]), go["starts"].reshape(-1, s["image"][0], *s["thumbnail"])
    classes = torch.full([len(starts)], k)

    def compare(name, got, scale):
        error = float((got.flatten() - go[name].flatten()).norm() / scale.norm())
        print(s["image"], name, error)
        assert error < 1e-5

    compare("features", g.features(list(g.blocks(image))), go["features"])
    compare("logits", g.classify(image), go["logits"])
    prepared, finished = g.prepare(starts, classes), g.finish(starts, classes, go["grain"].reshape)
    compare("prepared", prepared, prepared - starts)
    s["steering"]["finish"]["steps"] = s["steering"]["enlarge"]["steps"] = 0
    compare("finished", finished, finished - g.finish(starts, classes, go["grain"].reshape))
`

// pyTorchCase has what a guide with random means and weights computes. Its classifier knows class 1 alone.
func pyTorchCase(t *testing.T, s settings, class int) map[string]any {
	stream := func(id uint64) *draws.Stream {
		return draws.New(draws.SeedKey(1, "PyTorch")).Stream(id, 0, draws.Noise)
	}
	s.Classes, s.Steering = 3, steeringFor(1)
	s.Steering.Cohort, s.Steering.Prepare.Steps, s.Steering.Finish.Steps, s.Steering.Enlarge.Steps = 3, 2, 1, 1
	s.Steering.Classifier = 1 // so that its weight is not clipped
	m, random := &training{model: newModel(s)}, stream(0)
	m.deviations, m.known[1] = make([]float32, m.Dim), 1
	m.structure, m.emphasis = m.Structure(), make([]float32, m.Dim)
	m.setPrior()
	m.setGains(slices.Clone(m.deviations), 0)
	for _, values := range [][]float32{m.means, m.pooled, m.relevance, m.weights} {
		random.Normals(values)
	}
	// Noise has no flat ground, where rounding would decide the sign of a gradient.
	noise := func(shape device.Shape) []float32 {
		image := make([]float32, shape.Len())
		random.Normals(image)
		return linalg.Scaled(0.25, image)
	}
	var starts, prepared, finished, grain [][]float32
	grains := stream(1)
	for i := range s.Steering.Cohort {
		starts, grain = append(starts, noise(m.Thumbnail)), append(grain, make([]float32, m.Image.H*m.Image.W))
		prepared, finished = append(prepared, slices.Clone(starts[i])), append(finished, slices.Clone(starts[i]))
		grains.Normals(grain[i])
	}
	image, features, l := noise(m.Image), make([]float32, m.Dim), newLink(m.model)
	m.features(features, m.Extractor(m.Image, m.whitening), image)
	file, err := container.Encode(s, m.tensors())
	if err := errors.Join(err, l.Prepare(t.Context(), class, prepared), l.Finish(t.Context(), class, finished, stream(1))); err != nil {
		t.Fatal(err)
	}
	return map[string]any{
		"file": file, "settings": s, "class": class, "image": image, "features": features, "logits": m.logits(make([]float32, m.inputs()), features),
		"starts": starts, "grain": grain, "prepared": prepared, "finished": finished,
	}
}

func TestPyTorchSteersAlike(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch and safetensors to run this test")
	}
	cases, err := json.Marshal([]any{
		pyTorchCase(t, settings{Image: [3]int{3, 16, 16}, Thumbnail: [2]int{16, 16}, Depth: fullDepth}, 1),
		pyTorchCase(t, settings{Image: [3]int{1, 20, 13}, Thumbnail: [2]int{20, 13}, Depth: compactDepth}, 0),
		pyTorchCase(t, settings{Image: [3]int{3, 27, 38}, Thumbnail: [2]int{8, 12}, Depth: fullDepth}, 1),
	})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(python, "-B", "-c", steeredInPyTorch)
	cmd.Stdin = bytes.NewReader(cases)
	output, err := cmd.CombinedOutput()
	if t.Logf("%s", output); err != nil {
		t.Error(err)
	}
}
