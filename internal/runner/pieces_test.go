package runner

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/evaluate"
)

func tinyFactory(t *testing.T, r *run) *taskFactory {
	t.Helper()
	return &taskFactory{
		Plan: r.Plan, data: r.train, units: dataset.EachImage(r.train.Len()), dev: r.dev, threads: 1,
	}
}

// TestAPartIsThatOfTheWhole: a worker that was told what to draw from draws the
// images that the run itself would.
func TestAPartIsThatOfTheWhole(t *testing.T) {
	r := tinyRun(t)
	m := trained(t, r)
	alone, err := r.ablated(m, false)
	must(t, err)
	for name, g := range map[string]*model{"all": m, "adapter": alone} {
		whole, err := g.Sample(context.Background(), 9)
		if err != nil {
			t.Fatal(err)
		}
		parameters, err := encodeSampling(g)
		if err != nil {
			t.Fatal(err)
		}
		task := &sampleTask{factory: tinyFactory(t, r)}
		if err := task.SetParameters(parameters); err != nil {
			t.Fatal(err)
		}
		part, err := task.Do(context.Background(), append(span(4, 7), span(1, 2)...))
		if err != nil {
			t.Fatal(err)
		}
		for i, index := range []int{4, 5, 6, 1} {
			if !bytes.Equal(part[64*i:64*(i+1)], whole.Image(index)) {
				t.Errorf("%s: image %d differs", name, index)
			}
		}
		for _, body := range [][]byte{nil, span(7, 7), span(7, 4), span(0, 1<<40)} {
			if _, err := task.Do(context.Background(), body); err == nil {
				t.Errorf("the part %v was drawn", body)
			}
		}
		if err := task.SetParameters(parameters[:len(parameters)/2]); err == nil {
			t.Error("half of the parameters were taken")
		}
	}
}

// TestImagesOfADivergedNetworkAreBlack: a worker says that there is nothing to draw, rather than
// to fail for ever.
func TestImagesOfADivergedNetworkAreBlack(t *testing.T) {
	r := tinyRun(t)
	m := trained(t, r)
	weights := m.Adapter.Flat()
	for i := range weights {
		weights[i] = 1e30
	}
	must(t, m.Adapter.SetFlat(weights))
	parameters, err := encodeSampling(m)
	must(t, err)
	task := &sampleTask{factory: tinyFactory(t, r)}
	must(t, task.SetParameters(parameters))
	if part, err := task.Do(context.Background(), span(0, 3)); len(part) > 0 || err != nil {
		t.Errorf("a network without numbers draws %d bytes, %v", len(part), err)
	}
}

func TestAWorkerEncodesPNGFiles(t *testing.T) {
	r := tinyRun(t)
	parameters, err := encodeSampling(trained(t, r))
	must(t, err)
	task := &sampleTask{factory: tinyFactory(t, r)}
	must(t, task.SetParameters(parameters))
	piece := slices.Concat(pngPiece, make([]uint8, 3*r.Base.Codec().Size()))
	if batch, err := task.Do(t.Context(), piece); err != nil || bytes.Count(batch, []byte("\x89PNG")) != 3 {
		t.Errorf("three images give %q, %v", batch, err)
	}
	if _, err := task.Do(t.Context(), piece[:len(piece)-1]); err == nil {
		t.Error("a truncated image was encoded")
	}
}

// TestWorkersGetProbabilities: what a set's images may show is trained on as it was labelled.
func TestWorkersGetProbabilities(t *testing.T) {
	hard := tinyImages(t, 5, 2)
	rows := make([][]float32, hard.Len())
	for i := range rows {
		rows[i] = make([]float32, len(hard.Classes()))
		rows[i][0], rows[i][1] = 0.75, 0.25
	}
	soft, err := dataset.NewSoft(hard, rows)
	must(t, err)
	encoded, err := evaluate.EncodeSets(map[string]dataset.Dataset{"hard": hard, "soft": first(soft, 3)})
	must(t, err)
	sets, err := evaluate.DecodeSets(encoded)
	must(t, err)
	if p := dataset.Probabilities(sets["soft"], 2); len(p) < 2 || p[0] != 0.75 || p[1] != 0.25 {
		t.Error("probabilities", p)
	}
	if p := dataset.Probabilities(sets["hard"], 2); p != nil {
		t.Error("labels became probabilities", p)
	}
}

// TestPrivateImagesAreNotJudged: without data.public no piece of work reaches the
// real images.
func TestPrivateImagesAreNotJudged(t *testing.T) {
	r := tinyRun(t)
	drawn := tinyImages(t, 12, 4)
	sets, err := evaluate.EncodeSets(map[string]dataset.Dataset{"drawn": drawn})
	if err != nil {
		t.Fatal(err)
	}
	task := &evaluate.Task{Run: &r.Run, Worker: *r.PublicWorker(r.train, r.dev, 1)}
	decoded, err := evaluate.DecodeSets(sets)
	must(t, err)
	if err := task.SetParameters(sets); err != nil {
		t.Fatal(err)
	}
	for i := range drawn.Len() {
		if got := decoded["drawn"]; !bytes.Equal(got.Image(i), drawn.Image(i)) || got.Label(i) != drawn.Label(i) {
			t.Fatalf("image %d differs", i)
		}
	}
	do := func(w evaluate.Training) ([]byte, error) {
		body, err := json.Marshal(w)
		if err != nil {
			t.Fatal(err)
		}
		return task.Do(context.Background(), body)
	}
	for _, w := range []evaluate.Training{
		{Set: evaluate.RealImages, First: 5, Score: evaluate.ScoreReport, Network: "cnn"}, {Set: evaluate.RealImages, First: 5, Score: evaluate.ScorePlain}, {Set: "drawn", First: 5, Score: evaluate.ScorePlain}, {Set: "drawn", First: 5, Score: evaluate.ScoreMapped},
	} {
		if _, err := do(w); err == nil || !strings.Contains(err.Error(), "declared public") {
			t.Errorf("%+v: %v", w, err)
		}
	}
	if err := task.SetParameters(sets[:len(sets)-1]); err == nil {
		t.Error("images that are cut off were taken")
	}
}
