package guide

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
	"github.com/dploda/dploda/internal/phase/statistics/tokens"
)

// The error of steered images is measured against how far the steering moved them.
const steeredInPyTorch = `
import base64, json, sys, torch, guide
from safetensors.torch import load
torch.set_default_dtype(torch.float64)
for case in json.load(sys.stdin):
    s, k = case.pop("settings"), case.pop("class")
    g = guide.Guide({name: t.double() for name, t in load(base64.b64decode(case.pop("file"))).items()}, s, encoder=case.pop("encoder"))
    go = {name: torch.tensor(values) for name, values in case.items()}
    g.attributes = go["attributes"]
    if g.encoder:
        boxes = iter(go["boxes"].split(s["steering"]["cohort"]))
        g.encoder.boxes = lambda n, randn: next(boxes)
    image, starts = go["image"].reshape(1, *s["image"]), go["starts"].reshape(-1, s["image"][0], *s["thumbnail"])
    classes = torch.full([len(starts)], k)

    def compare(name, got, scale):
        error = float((got.flatten() - go[name].flatten()).norm() / scale.norm())
        print(s["image"], name, error)
        assert error < 1e-5

    features = g.features(list(g.blocks(image)))
    compare("features", features, go["features"])
    compare("logits", g.logits(features), go["logits"])
    prepared, finished = g.prepare(starts, classes), g.finish(starts, classes, go["grain"].reshape, targets=go["targets"])
    compare("prepared", prepared, prepared - starts)
    s["steering"]["finish"]["steps"] = s["steering"]["enlarge"]["steps"] = 0
    g.encoder = None
    compare("finished", finished, finished - g.finish(starts, classes, go["grain"].reshape))
`

// randomRelease has random means and weights. Its classifiers know class 1 alone.
func randomRelease(t *testing.T, s settings, encoder *vit.Model, random *draws.Stream) *release {
	r := newRelease(s)
	for _, m := range r.models {
		fit := &training{model: m, deviations: make([]float32, m.dim), emphasis: make([]float32, m.dim)}
		if _, err := m.kind.Prior(encoder, m.centre, fit.deviations); err != nil {
			t.Fatal(err)
		}
		fit.setGains(slices.Clone(fit.deviations), 0)
		m.known[1] = 1
		for _, values := range [][]float32{m.means, m.Pooled, m.Relevance, m.Weights, m.effects.Means, m.effects.Basis, m.effects.Weights} {
			random.Normals(values)
		}
	}
	return r
}

// A storer returns a release's link, file and stored settings.
type storer func(*release, *draws.Stream) (_ sampler.Steerer, file []byte, stored any, _ error)

func stored(r *release, _ *draws.Stream) (sampler.Steerer, []byte, any, error) {
	file, err := Container.Encode(r.settings, r.tensors())
	return Link{r}, file, r.settings, err
}

// pyTorchCase has what such a guide computes. folder is that of an encoder, or "".
func pyTorchCase(t *testing.T, s settings, store storer, class int, folder string, withTokens bool) map[string]any {
	s.Classes, s.Steering = 3, textures.SteeringFor(1)
	s.Steering.Cohort, s.Steering.Prepare.Steps, s.Steering.Finish.Steps, s.Steering.Enlarge.Steps = 3, 2, 1, 1
	s.Steering.Classifier = 1 // so that its weight is not clipped
	var encoder *vit.Model
	var own *pooled.Settings
	random, targets := phasetest.Random(0), slices.Repeat([][]float32{{}}, s.Steering.Cohort)
	if folder != "" {
		encoder = loaded(t, folder)
		own = pooled.NewSettings(encoder, s.image())
		own.Pass.Steps, own.Classifier = 2, 1
		s.Blocks = []block{{"pooled", own}}
	}
	if withTokens {
		b := &tokens.Block{Encoder: own, Tokens: tokens.NewSettings(encoder, s.image(), own.Size)}
		s.Blocks = []block{{"tokens", b}}
		for i := range targets {
			targets[i] = make([]float32, b.Tokens.Map.Len())
			random.Normals(targets[i])
			linalg.Scale(targets[i], 0.2)
		}
	}
	r, rows := randomRelease(t, s, encoder, random), []attributes.Row{{0, 1}, {1, 1}, {1, 0}}
	l, file, stored, encoding := store(r, random)
	// Noise has no flat ground, where rounding would decide the sign of a gradient.
	noise := func(shape device.Shape) []float32 {
		image := make([]float32, shape.Len())
		random.Normals(image)
		return linalg.Scaled(0.25, image)
	}
	var starts, prepared, finished, grain, boxes [][]float32
	cohortDraws := phasetest.Random(1)
	for i := range s.Steering.Cohort {
		starts, grain = append(starts, noise(s.thumbnail())), append(grain, make([]float32, s.Image[1]*s.Image[2]))
		prepared, finished = append(prepared, slices.Clone(starts[i])), append(finished, slices.Clone(starts[i]))
		cohortDraws.Normals(grain[i])
	}
	for own != nil && len(boxes) < own.Pass.Steps*s.Steering.Cohort {
		boxes = append(boxes, own.Box(cohortDraws))
	}
	m, image, passes := r.texture(), noise(s.image()), compiled(t, l, encoder)
	e, err := statistics.NewExtractor(m.kind, s.image(), nil, cpu.New(), 1)
	if err != nil {
		t.Fatal(err)
	}
	vectors, extracting := e.Extract(t.Context(), 1, func(int) statistics.Example { return statistics.Example{Image: image} })
	cohorts := []sampler.Cohort{{Class: class, Images: finished, Attributes: rows, Targets: map[string][][]float32{tokenmap.Name: targets}, Random: phasetest.Random(1)}}
	err = errors.Join(extracting, encoding, passes.Prepare(t.Context(), []sampler.Cohort{{Class: class, Images: prepared, Attributes: rows}}),
		passes.Finish(t.Context(), cohorts), passes.Enlarge(t.Context(), cohorts))
	if err != nil {
		t.Fatal(err)
	}
	features := m.standardise(vectors[0], vectors[0])
	return map[string]any{
		"file": file, "settings": stored, "class": class, "attributes": rows, "encoder": folder, "image": image, "features": features,
		"logits": m.Logits(make([]float32, logistic.Inputs(m.dim)), features),
		"starts": starts, "targets": targets, "grain": grain, "boxes": append(boxes, make([]float32, 4)), "prepared": prepared, "finished": finished,
	}
}

func loaded(t *testing.T, folder string) *vit.Model {
	t.Helper()
	encoder, err := vit.Load(folder)
	if err != nil {
		t.Fatal(err)
	}
	return encoder
}

func pythonWithTorch(t *testing.T) string {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch, transformers and safetensors to run this test")
	}
	return python
}

func TestPyTorchSteersAlike(t *testing.T) {
	steerInPyTorch(t, pythonWithTorch(t),
		pyTorchCase(t, settings{Image: [3]int{3, 16, 16}, Thumbnail: [2]int{16, 16}, Depth: compactDepth, Coast: 3}, stored, 1, "", false),
		pyTorchCase(t, settings{Image: [3]int{1, 27, 38}, Thumbnail: [2]int{8, 12}, Depth: compactDepth, Attributes: phasetest.Binary(2), Effects: defaultEffects}, stored, 1, vittest.Write(t, 1), true),
	)
}

func steerInPyTorch(t *testing.T, python string, all ...map[string]any) {
	cases, err := json.Marshal(all)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(python, "-c", steeredInPyTorch)
	cmd.Stdin = bytes.NewReader(cases)
	output, err := cmd.CombinedOutput()
	if t.Logf("%s", output); err != nil {
		t.Error(err)
	}
}
