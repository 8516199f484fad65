package pipeline

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/pipeline/internal/evaluate"
	"github.com/dploda/dploda/pipeline/internal/forecast"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/watch"
	"github.com/dploda/dploda/worker"
)

// evaluateTask is a worker's part of an evaluation.
func (f *taskFactory) evaluateTask() worker.Task {
	return struct {
		noSteps
		*evaluate.Task
	}{Task: &evaluate.Task{Run: &f.Run, Worker: phase.Worker{Data: f.data, Device: f.dev, Threads: f.threads}, OpenTest: f.openTest}}
}

// evaluation collects the trainings of classifiers that a report needs, for the
// workers to carry out together.
type evaluation struct {
	sets      map[string]dataset.Dataset
	trainings []evaluate.Training
	take      []func(*evaluate.Result)
}

func newEvaluation() *evaluation { return &evaluation{sets: map[string]dataset.Dataset{}} }

// add plans a training; take is given its result. images may be nil for a set
// that is there already or that each worker reads itself.
func (e *evaluation) add(t evaluate.Training, images dataset.Dataset, take func(*evaluate.Result)) {
	if images != nil {
		e.sets[t.Set] = images
	}
	e.trainings, e.take = append(e.trainings, t), append(e.take, take)
}

// addScore plans a training that ends in one accuracy.
func (e *evaluation) addScore(t evaluate.Training, images dataset.Dataset, to **float64) {
	e.add(t, images, func(r *evaluate.Result) { *to = &r.Accuracy })
}

// trainClassifiers carries out what was planned.
func (r *run) trainClassifiers(ctx context.Context, e *evaluation) error {
	if len(e.trainings) == 0 {
		return nil
	}
	parameters, err := evaluate.EncodeSets(e.sets)
	if err != nil {
		return err
	}
	bodies := make([][]byte, len(e.trainings))
	for i, t := range e.trainings {
		if bodies[i], err = json.Marshal(t); err != nil {
			return err
		}
	}
	r.obs.Stage("train classifiers")
	total := 0
	for _, images := range forecast.WorkloadOf(r.Plan).Classifiers {
		total += int(images) / r.Spec.Evaluate.Batch
	}
	done, left, results := 0, len(bodies), make([]evaluate.Result, len(bodies))
	err = r.handOut(ctx, phaseEvaluate, parameters, bodies, func(i int, result []byte) error {
		if err := json.Unmarshal(result, &results[i]); err != nil {
			return fmt.Errorf("a worker's evaluation is damaged: %w", err)
		}
		done += results[i].Steps
		if left--; left == 0 {
			done = total // some may have ended early
		}
		r.obs.Progress(watch.Progress{Stage: "classifier", Done: done, Total: total, Unit: "steps"})
		return nil
	})
	if err != nil {
		return err
	}
	for i := range results {
		e.take[i](&results[i])
	}
	return nil
}
