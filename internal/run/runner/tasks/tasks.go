// Package tasks is a worker's side of a run: it turns a job into the tasks of the private phases,
// of sampling and of evaluation, and defines the parameters and pieces that these take.
package tasks

import (
	"context"
	"errors"
	"io"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/worker"
)

// The phases after the private ones. Their parameters, pieces and results are
// functions of released and public values.
const (
	PhasePostProcess = "post-process"
	PhaseSample      = "sample"
	PhaseEvaluate    = "evaluate"
)

// Factory makes the tasks of a run's phases.
type Factory struct {
	*runplan.Plan
	Data    *rundata.Data        // nil in a run that takes no more steps
	Latents *autoencoder.Latents // of the training images; nil where the network sees pixels, or has been trained
	Device  device.Device
	Threads int
}

// Tasks returns a worker's tasks, by phase.
func (f *Factory) Tasks() (map[string]worker.Task, error) {
	var train rundata.Set
	if f.Data != nil {
		train = f.Data.Train
	}
	benchmark := benchmarkTask{Plan: f.Plan, dev: f.Device, threads: f.Threads, measured: map[string]float64{}}
	tasks := map[string]worker.Task{
		PhasePostProcess:    &postProcessTask{factory: f},
		PhaseSample:         &sampleTask{factory: f},
		PhaseEvaluate:       evaluateTask(&f.Run, phase.Worker{Data: train.Images, Device: f.Device, Threads: f.Threads}),
		wire.BenchmarkPhase: benchmark,
	}
	if f.Data == nil {
		return tasks, nil
	}
	training, heldOut := f.Split(train.Images, train.Units)
	for p, m := range f.Releases() {
		w := &phase.Worker{Data: train.Images, Latents: f.Latents, Units: training, Device: f.Device, Threads: f.Threads}
		switch {
		case p.About().TestImages:
			w.Data, w.Units = f.Data.Scored.Images, f.Data.Scored.Units
			w.Latents = nil
		case p.About().HeldOut():
			w.Units = heldOut
		case f.Base.Autoencoder != nil && f.Latents == nil:
			continue // the run is trained
		}
		w.Data = inputs.AsJoint(f.Spec, w.Data)
		w.Attributes = dataset.AttributesOf(w.Data)
		w.Annotation = dataset.AnnotationsOf(w.Data)
		t, err := p.Task(m.Total(), w)
		if gradient, ok := t.(*dpsgd.Task); ok && err == nil {
			err = gradient.Measure()
			benchmark.measured[m.Phase] = gradient.Speed()
		}
		if err != nil {
			return nil, err
		}
		tasks[m.Phase] = t
	}
	return tasks, nil
}

// noSteps makes a worker.Task of a phase that has only pieces of work.
type noSteps struct{}

func (noSteps) Accumulate(context.Context, uint64, [32]byte, []uint32, []int32) error {
	return errors.New("this phase has no steps")
}

// evaluateTask returns the task that trains classifiers.
func evaluateTask(run *phase.Run, w phase.Worker) worker.Task {
	return struct {
		noSteps
		*evaluate.Task
	}{Task: &evaluate.Task{Run: run, Worker: w}}
}

// Serve runs a worker process: it reads its credentials and works until the run is over.
func Serve(ctx context.Context, credentials io.Reader) error {
	c, err := bus.ReadCredentials(credentials)
	if err != nil {
		return err
	}
	return worker.Run(ctx, worker.Options{
		Connection: worker.Dial(c), Kind: choice.Current().Kind(), Sound: choice.Process().Check,
		NewTasks: (&Provider{Process: ctx}).New, Homogeneous: true,
	})
}
