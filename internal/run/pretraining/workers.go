package pretraining

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"runtime"

	"bytes"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/worker"
)

// phasePretrain names the workers' task.
const phasePretrain = "pretrain"

// trainWithWorkers is train where workers that this process starts compute the sums.
func (p *pretrainer) trainWithWorkers(stop context.Context, spec *config.PretrainSpec, opts Options, begin int, obs watch.Observer) error {
	ctx, broken := context.WithCancelCause(stop)
	defer broken(nil)
	var run [16]byte
	rand.Read(run[:])
	workers, err := p.startWorkers(ctx, spec, opts, run, broken)
	if err != nil {
		return err
	}
	defer workers.Close()
	err = p.trainOn(ctx, begin, opts.Out, obs, func(take func(step int) error) error {
		return coordinator.TrainLocal(ctx, coordinator.LocalOptions{
			Fleet: workers.Fleet, Run: run, Phase: phasePretrain, From: begin, Steps: len(p.rates), Dim: len(p.weights), Parts: p.groups(),
			Parameters: p.parameters,
			Apply: func(step uint64, sum []int32) error {
				copy(p.sum, sum)
				return take(int(step))
			},
			Lost: func(lost fleet.Lost) {
				obs.Note(fmt.Sprintf("%s is lost (%s); its part of the step is done by the others", lost.Worker, lost.Cause))
			},
		})
	})
	if err == nil || stop.Err() != nil {
		return err
	}
	return fmt.Errorf("%w; the same command goes on from the last checkpoint", workers.Explain(err, false))
}

// startWorkers divides the threads among new workers; broken is called if none is left. The
// caller closes the crew.
func (p *pretrainer) startWorkers(ctx context.Context, spec *config.PretrainSpec, opts Options, run [16]byte, broken context.CancelCauseFunc) (*crew.Crew, error) {
	threads := max(1, opts.Threads/opts.Workers)
	told := *spec
	if spec.Autoencoder != nil { // it is finished by now
		told.Autoencoder = config.DefaultAutoencoder()
		told.Autoencoder.From = autoencoderFolder(spec, opts)
	}
	content, err := pretrainJob(&told, opts.Data, p.identity(make([]byte, 32)), threads)
	if err != nil {
		return nil, err
	}
	log := slog.New(slog.DiscardHandler)
	return crew.Start(ctx, crew.Options{
		Run: run, Kind: p.dev.Kind(), Job: content, Count: opts.Workers, Need: 1, Processes: opts.Processes, Log: log,
		Goroutine: func(ctx context.Context, c *crew.Crew, credentials bus.Credentials, dev *choice.Device) error {
			return worker.Run(ctx, worker.Options{
				Connection: c.Connect(credentials), Kind: p.dev.Kind(), Logger: log, Sound: dev.Check,
				NewTasks: func([]byte) (map[string]worker.Task, error) {
					return given{start: spec.Start, coder: p.base.Autoencoder, latents: p.latents, dev: dev.Device, threads: threads}.tasks(ctx, spec, p.data)
				},
			})
		},
	}, broken)
}

// pretrainJob is what the workers are told. folder, if given, takes the place of the config's;
// 0 threads are as many as a worker has.
func pretrainJob(spec *config.PretrainSpec, folder string, id pretrainIdentity, threads int) ([]byte, error) {
	j := crew.Job{
		Config: string(spec.Resolved()), Pretrain: true, BaseHash: id.Start, DataKey: id.DataKey, Fingerprint: id.Fingerprint, Threads: threads,
	}
	var err error
	if j.Data, err = inputs.Folder(spec.Data, folder); err != nil {
		return nil, err
	}
	return json.Marshal(j)
}

// NewTasks makes a worker process's task from a job. find, unless it is nil, knows where the base lies that the
// training begins from. It stops computing latents when ctx ends.
func NewTasks(ctx context.Context, j crew.Job, find func(base string) (string, error)) (map[string]worker.Task, error) {
	spec, err := config.ParsePretrain("the job's config", []byte(j.Config), nil)
	if err != nil {
		return nil, err
	}
	g := given{start: spec.Start, dev: choice.For(j.Kind).Device, threads: max(1, cmp.Or(j.Threads, runtime.NumCPU()))}
	if find != nil && g.start != "" {
		if g.start, err = find(g.start); err != nil {
			return nil, err
		}
	}
	if find == nil && spec.Autoencoder != nil {
		if g.coder, err = autoencoder.Load(spec.Autoencoder.From); err != nil {
			return nil, err
		}
	}
	data, _, err := Open(spec, j.Data)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(j.Fingerprint, numbered(j.DataKey, data)) {
		return nil, errors.New("this worker's images are not those that the training began with: every worker must read the same data, in files of the same names")
	}
	tasks, err := g.tasks(ctx, spec, data)
	if err != nil {
		return nil, err
	}
	if got := tasks[phasePretrain].(*pretrainTask).base.Traits.StartHash; got != j.BaseHash {
		return nil, fmt.Errorf("the start %s here is not the coordinator's: copy the same folder to this machine", spec.Start)
	}
	return tasks, nil
}

func (g given) tasks(ctx context.Context, spec *config.PretrainSpec, data dataset.Dataset) (map[string]worker.Task, error) {
	p, err := g.pretrainer(ctx, spec, data)
	if err != nil {
		return nil, err
	}
	return map[string]worker.Task{phasePretrain: &pretrainTask{p}}, p.compile(g.dev, g.threads)
}

// pretrainTask is a worker's part of the steps. Its ids are groups of the
// batch.
type pretrainTask struct{ *pretrainer }

// SetParameters implements worker.Task.
func (t *pretrainTask) SetParameters(state []byte) error {
	if len(state) < 8 {
		return fmt.Errorf("parameters of %d bytes", len(state))
	}
	if err := floatbits.Read(t.weights, state[8:]); err != nil {
		return err
	}
	t.exponent = int(int64(binary.LittleEndian.Uint64(state)))
	return t.executable.SetTrainable(t.weights)
}

// Accumulate implements worker.Task.
func (t *pretrainTask) Accumulate(ctx context.Context, step uint64, _ [32]byte, groups []uint32, sum []int32) error {
	dim := len(t.weights)
	if len(sum) != dim+1 {
		return fmt.Errorf("a sum of %d coordinates for %d weights", len(sum), dim)
	}
	if err := t.accumulate(ctx, int(step), groups, sum[:dim]); err != nil {
		return err
	}
	sum[dim] += int32(len(groups))
	return nil
}

// parameters are what a step starts from.
func (p *pretrainer) parameters() []byte {
	return floatbits.Append(binary.LittleEndian.AppendUint64(nil, uint64(p.exponent)), p.weights)
}
