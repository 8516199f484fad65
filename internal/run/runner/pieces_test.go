package runner

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/worker"
)

// TestAPartIsThatOfTheWhole: a worker that was told what to draw from draws the
// images that the run itself would.
func TestAPartIsThatOfTheWhole(t *testing.T) {
	r := tinyRun(t)
	m := trained(t, r)
	alone, err := m.ablated(false)
	must(t, err)
	for name, g := range map[string]*model{"all": m, "adapter": alone} {
		whole, err := g.Sample(context.Background(), 9)
		if err != nil {
			t.Fatal(err)
		}
		parameters, err := g.parameters()
		if err != nil {
			t.Fatal(err)
		}
		task := samplingTask(t, r)
		if err := task.SetParameters(parameters); err != nil {
			t.Fatal(err)
		}
		part, err := task.Do(context.Background(), append(tasks.Span(4, 7), tasks.Span(1, 2)...))
		if err != nil {
			t.Fatal(err)
		}
		for i, index := range []int{4, 5, 6, 1} {
			if !bytes.Equal(part[64*i:64*(i+1)], whole.Image(index)) {
				t.Errorf("%s: image %d differs", name, index)
			}
		}
		for _, body := range [][]byte{nil, tasks.Span(7, 7), tasks.Span(7, 4), tasks.Span(0, 1<<40)} {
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
	parameters, err := m.parameters()
	must(t, err)
	task := samplingTask(t, r)
	must(t, task.SetParameters(parameters))
	if part, err := task.Do(context.Background(), tasks.Span(0, 3)); len(part) > 0 || err != nil {
		t.Errorf("a network without numbers draws %d bytes, %v", len(part), err)
	}
}

func TestAWorkerEncodesPNGFiles(t *testing.T) {
	r := tinyRun(t)
	parameters, err := trained(t, r).parameters()
	must(t, err)
	task := samplingTask(t, r)
	must(t, task.SetParameters(parameters))
	piece := slices.Concat(tasks.PNGPiece, make([]uint8, 3*r.Base.Codec().Size()))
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

// samplingTask returns the sampling task of one of the run's workers.
func samplingTask(t *testing.T, r *prepared) interface {
	worker.Task
	worker.Doer
} {
	all, err := tasksOf(r)
	must(t, err)
	return all[tasks.PhaseSample].(interface {
		worker.Task
		worker.Doer
	})
}
