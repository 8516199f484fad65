// Package dpsgd is what the phases that train by DP-SGD share: the workers' task and the learner,
// with its optimizer, training curve and adaptive clipping.
package dpsgd

import (
	"cmp"
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
)

// Task is a task.Gradient that holds its memory only while its phase lasts.
type Task struct {
	*task.Gradient
	compile func() error
	fitted  func() device.Device
	asked   int     // the lanes of fitted when the list was compiled; memory may have allowed fewer
	workers int     // how many workers share a step
	speed   float64 // as measured before the last Drop
}

// NewTask compiles a list. setup loads the weights and says how examples are fed.
func NewTask(spec *config.RunSpec, m plan.Mechanism, w *phase.Worker, build func() (*device.OpList, error), setup func(*task.Gradient, *device.OpList) error) (*Task, error) {
	t := &Task{workers: spec.Workers.Count}
	t.fitted = func() device.Device { return Fitted(w.Device, spec, t.workers, w.Threads) }
	t.compile = func() error {
		dev := t.fitted()
		list, err := build()
		if err != nil {
			return err
		}
		t.asked = dev.Lanes()
		dev, micro := device.Within(dev, list), spec.Workers.MicroBatch
		if micro <= t.asked { // a larger one is refused
			micro = min(micro, dev.Lanes())
		}
		g := &task.Gradient{
			Mechanism: m, Lanes: dev.Lanes(), Data: w.Data, Units: w.Units, Absent: AbsentShare(spec.Finetune), Copies: spec.Finetune.Copies,
			Threads: w.Device.Streams(w.Threads), Loaders: device.Loaders(w.Device, w.Threads), MicroBatch: micro,
		}
		if g.Executable, err = dev.Compile(list); err != nil {
			return err
		}
		if err := setup(g, list); err != nil {
			return err
		}
		device.ReturnGarbage() // before the streams take their memory
		if err = g.Prepare(); err == nil {
			t.Gradient = g
		}
		return err
	}
	return t, t.compile()
}

// Fitted returns the device with enough lanes for one worker's share of a Poisson sample that is three standard
// deviations above the nominal batch. A larger sample takes one more pass.
func Fitted(dev device.Device, spec *config.RunSpec, workers, threads int) device.Device {
	if spec.Workers.MicroBatch > 0 {
		return device.Fit(dev, spec.Workers.MicroBatch)
	}
	batch, workers := spec.Finetune.Batch, max(1, workers)
	return device.Spread(dev, (batch+int(3*math.Sqrt(float64(batch)))+workers-1)/workers, 1, threads)
}

// Divide implements worker.Divider. The lanes are fitted to the new share when the next parameters arrive.
func (t *Task) Divide(workers int) { t.workers = workers }

// SetParameters implements worker.Task.
func (t *Task) SetParameters(state []byte) error {
	if t.Gradient != nil && t.asked != t.fitted().Lanes() {
		t.Drop()
	}
	if t.Gradient == nil {
		if err := t.compile(); err != nil {
			return err
		}
	}
	return t.Gradient.SetParameters(state)
}

// Speed implements worker.Measurer. A task that is compiled again keeps its speed until steps have measured it: on a
// slow device, measuring it first would outlast the coordinator's wait for the parameters to load.
func (t *Task) Speed() float64 {
	if t.Gradient == nil {
		return t.speed
	}
	return cmp.Or(t.Gradient.Speed(), t.speed)
}

// Drop implements worker.Dropper.
func (t *Task) Drop() {
	if t.Gradient != nil {
		t.speed = t.Speed()
		device.Close(t.Executable)
		t.Gradient = nil
		device.ReturnGarbage()
	}
}

// Mechanism returns the mechanism of the config's DP-SGD on dim parameters, with the noise multiplier noise.
func Mechanism(name string, spec *config.RunSpec, dim int, noise float64) (plan.Mechanism, error) {
	f := spec.Finetune
	s := plan.Spec{
		Phase: name, SampleRate: SampleRate(spec), Nominal: spec.Nominal(), NoiseMultiplier: noise,
		ClipNorm: f.Clip, Dim: dim, Steps: f.Steps, Reserve: plan.DefaultReserve(f.Steps),
		ClipShare: f.TrainingCurve || f.AdaptiveClip.Quantile > 0,
	}
	if f.TrainingCurve {
		s.LossBound = f.LossBound
	}
	return plan.New(s)
}

// SampleRate is a unit's chance to be in a step.
func SampleRate(spec *config.RunSpec) float64 {
	return min(1, float64(spec.Finetune.Batch)/float64(spec.Nominal()))
}
