package tasks

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/worker"
)

// ReleasedJob is all that a worker without the images is told of a job. It has no config, since that
// names private files. The zero value is for training classifiers alone.
type ReleasedJob struct {
	Base     string       `json:"base"`    // as the cluster names it
	Encoder  string       `json:"encoder"` // likewise
	BaseHash string       `json:"base_hash"`
	Adapter  adapter.Spec `json:"adapter"`
}

// Encode returns the job as workers are told it.
func (j ReleasedJob) Encode() ([]byte, error) {
	released, err := json.Marshal(j)
	if err != nil {
		return nil, err
	}
	return json.Marshal(crew.Job{Released: released})
}

// releasedModels are the public models of a ReleasedJob on a worker.
type releasedModels struct {
	job     ReleasedJob
	base    *pretrained.Base
	encoder *vit.Model
	dev     device.Device
	threads int
}

// releasedTasks returns the tasks of a ReleasedJob, which read no private image.
func (w *Provider) releasedTasks(j crew.Job) (map[string]worker.Task, error) {
	m := &releasedModels{dev: choice.For(j.Kind).Device, threads: cmp.Or(j.Threads, runtime.NumCPU())}
	err := json.Unmarshal(j.Released, &m.job)
	if err != nil {
		return nil, fmt.Errorf("the job is damaged: %w", err)
	}
	if m.base, err = fetchModel(w, m.job.Base, pretrained.Load); err != nil {
		return nil, err
	}
	if m.encoder, err = fetchModel(w, m.job.Encoder, vit.Load); err != nil {
		return nil, err
	}
	classifiers := evaluateTask(&phase.Run{Spec: new(config.RunSpec)}, phase.Worker{Device: m.dev, Threads: m.threads})
	return map[string]worker.Task{PhaseSample: &sampleTask{factory: m}, PhaseEvaluate: classifiers}, nil
}

func fetchModel[M any](w *Provider, name string, load func(string) (*M, error)) (_ *M, err error) {
	if name == "" {
		return nil, nil
	}
	if w.FindBase != nil {
		if name, err = w.FindBase(name); err != nil {
			return nil, err
		}
	}
	return load(name)
}

// decodeSampling makes the generator that `dploda sample` makes of the same files.
func (m *releasedModels) decodeSampling(from *samplingFrom) (*sampler.Generator, error) {
	if len(from.Key) != len(draws.Key{}) || m.base == nil {
		return nil, errors.New("the sampling's parameters are not this job's")
	}
	recipe := &from.Recipe
	base, err := m.base.ForThumbnails(recipe.Image, recipe.Thumbnail)
	if err != nil {
		return nil, err
	}
	if runplan.BaseDigest(base) != m.job.BaseHash {
		return nil, fmt.Errorf("base %s is not the coordinator's: use the same dploda everywhere", m.job.Base)
	}
	g := &sampler.Generator{
		Base: base, Encoder: m.encoder, Times: recipe.Times(), Classes: recipe.Classes, Settings: recipe.Sample,
		Key: draws.Key(from.Key), Threads: m.threads, Device: m.dev,
	}
	if err := from.attach(g); err != nil {
		return nil, err
	}
	if from.Options != nil {
		g.Settings, g.Turn, g.Where = from.Options.Settings, from.Options.Turn, from.Options.Where
		g.WhereKinds = from.Options.WhereKinds
	}
	if g.Adapter, err = adapter.Start(base.Base, m.job.Adapter, draws.New(g.Key)); err != nil {
		return nil, err
	}
	weights := g.Adapter.Flat()
	return g, errors.Join(floatbits.Read(weights, from.Weights), g.Adapter.SetFlat(weights))
}
