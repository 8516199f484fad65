package tasks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/bench"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
)

// benchmarkTask times a private phase's work on public images, so that a coordinator can divide steps among device
// types. It must hold no private image: the division decides on which device type, and so with which rounding, an
// example is computed.
type benchmarkTask struct {
	noSteps
	*runplan.Plan
	dev     device.Device
	threads int
	// measured holds speeds, by phase, that were taken on empty lanes before the worker joined. Each answers its
	// phase's first benchmark, so that the other workers need not wait for a slow worker's micro-batch.
	measured map[string]float64
}

// benchmarkTime is how long the work is repeated at least.
const benchmarkTime = 50 * time.Millisecond

// SetParameters implements worker.Task.
func (benchmarkTask) SetParameters([]byte) error { return errors.New("a benchmark has no parameters") }

// Do implements worker.Doer: see wire.BenchmarkPhase. It times one thread or stream.
func (t benchmarkTask) Do(ctx context.Context, name []byte) ([]byte, error) {
	if speed, ok := t.measured[string(name)]; ok {
		delete(t.measured, string(name))
		return formatSpeed(speed), nil
	}
	dev := &watchedDevice{Device: t.dev}
	step, err := t.step(ctx, string(name), dev)
	if err != nil {
		return nil, err
	}
	if step.Close != nil {
		defer step.Close()
	}
	speed, _, err := bench.Rate(ctx, step, 1, benchmarkTime)
	if dev.used.Load() {
		speed *= float64(t.dev.Streams(t.threads))
	} else {
		speed *= float64(t.threads)
	}
	return formatSpeed(speed), err
}

func formatSpeed(speed float64) []byte { return strconv.AppendFloat(nil, speed, 'g', 3, 64) }

// step returns the workload of the phase that has a mechanism of this name.
func (t benchmarkTask) step(ctx context.Context, name string, dev device.Device) (*device.Workload, error) {
	images := t.publicImages()
	if name == t.Training().Phase && t.Network != nil {
		return forecast.FinetuneStep(t.Plan, images, dev, 1, dev.Lanes())
	}
	earlier := map[string]phase.Work{}
	for p, m := range t.Releases() {
		works := p.Forecast().Work
		for _, w := range works {
			if w.Step != nil {
				earlier[w.Name] = w
			}
		}
		if own := p.About().Mechanisms; len(works) == len(own) { // one workload for each mechanism; otherwise the first is the longest
			works = works[max(0, slices.IndexFunc(own, func(o plan.Mechanism) bool { return o.Phase == name })):]
		}
		if m.Phase == name && len(works) > 0 && earlier[works[0].Name].Step != nil {
			return earlier[works[0].Name].Step(ctx, t.PublicWorker(images, dev, 1))
		}
	}
	return nil, fmt.Errorf("phase %s has no benchmark", name)
}

// publicImages returns enough images for four micro-batches, since some phases time a quarter of their images.
func (t benchmarkTask) publicImages() dataset.Dataset {
	const distinct = 16
	ids := make([]int, 4*t.dev.Lanes())
	for i := range ids {
		ids[i] = i % distinct
	}
	return evaluate.Subset{Dataset: runplan.RandomImages(t.Base.Codec().Image, t.Classes, distinct), IDs: ids}
}

// watchedDevice tells whether a phase computes on the device, or on the processor beside it.
type watchedDevice struct {
	device.Device
	used atomic.Bool
}

func (d *watchedDevice) Compile(list *device.OpList) (device.Executable, error) {
	d.used.Store(true)
	return d.Device.Compile(list)
}
