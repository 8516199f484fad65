// Package evaluate trains classifiers on sets of images and scores them, as pieces of work for a
// run's workers. It reads real images only where these are declared public.
package evaluate

import (
	"context"
	"encoding/json"
	"runtime"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
)

// Task is a worker's part of an evaluation.
type Task struct {
	Run    *phase.Run
	Worker phase.Worker

	pool *classifier.Worker
	sets map[string]dataset.Dataset
}

// SetParameters implements worker.Task.
func (t *Task) SetParameters(state []byte) (err error) {
	t.sets, err = DecodeSets(state)
	return err
}

// Drop implements worker.Dropper.
func (t *Task) Drop() {
	if t.pool != nil {
		t.pool.Close()
	}
	t.pool, t.sets = nil, nil
}

// Do implements worker.Doer.
func (t *Task) Do(ctx context.Context, body []byte) ([]byte, error) {
	if t.pool == nil {
		t.pool = &classifier.Worker{Device: t.Worker.Device, Threads: t.Worker.Threads, SerialThreads: runtime.NumCPU(), Preloaded: t.preloaded}
	}
	return t.pool.Do(ctx, body)
}

func (t *Task) inputs() *Inputs {
	return &Inputs{Run: t.Run, Sets: t.sets, Real: t.Worker.Data}
}

// preloaded returns the images of the Training with this JSON.
func (t *Task) preloaded(name string) (classifier.Images, error) {
	var what Training
	if err := json.Unmarshal([]byte(name), &what); err != nil {
		return nil, err
	}
	return t.inputs().images(what)
}
