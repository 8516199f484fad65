package pretraining

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/system/watch"
)

// stageBase is the last of a pre-training on a cluster.
const stageBase = "base"

// pretrainIdentity is what all coordinators of a pre-training must have in common
// beside its config.
type pretrainIdentity struct {
	Kind        string `json:"kind"`  // of the workers' devices
	Start       string `json:"start"` // hash of the base that it begins from; "" without
	DataKey     []byte `json:"data_key"`
	Fingerprint []byte `json:"fingerprint"` // of the images as they are trained on; see sameImages
}

// identity returns the identity of a training on these images, without its device type.
func (p *pretrainer) identity(key []byte) pretrainIdentity {
	return pretrainIdentity{Start: p.base.Traits.StartHash, DataKey: key, Fingerprint: numbered(key, p.data)}
}

// runOnCluster is Run as a job of a cluster: its workers compute the
// steps, and every coordinator takes them. The bytes are those of a training by
// one process. Pictures and base are stages of the run folder at opts.Out, which
// the leader carries out while the training waits, and lie in its share/.
func runOnCluster(ctx context.Context, spec *config.PretrainSpec, opts Options, obs watch.Observer) error {
	folder, err := rundir.Open(opts.Out, spec.Hash(), spec.Resolved())
	if err != nil {
		return err
	}
	defer folder.Close()
	if folder.Done(stageBase) {
		return nil
	}
	file, err := folder.Log()
	if err != nil {
		return err
	}
	defer file.Close()
	log := slog.New(slog.NewTextHandler(file, nil))
	log.Info("begin", "name", spec.Name, "version", buildinfo.Version, "device", choice.Description())
	t := &clusterTraining{spec: spec, opts: opts, obs: obs, folder: folder, log: log}
	err = t.carryOut(ctx)
	switch {
	case err == nil:
		log.Info("complete")
	case ctx.Err() != nil:
		log.Info("stopped as asked")
	default:
		log.Error("failed", "error", err)
	}
	return err
}

// clusterTraining is a coordinator's part of a pre-training.
type clusterTraining struct {
	*pretrainer
	spec   *config.PretrainSpec
	opts   Options
	obs    watch.Observer
	folder *rundir.Folder
	log    *slog.Logger
	meter  *watch.Meter
}

func (t *clusterTraining) carryOut(ctx context.Context) error {
	t.obs.Stage("read the public images")
	data, leftOut, err := Open(t.spec, t.opts.Data)
	if err != nil {
		return err
	}
	g := given{start: cmp.Or(t.opts.Start, t.spec.Start), dev: choice.Current(), threads: t.opts.Threads, obs: t.obs}
	if t.pretrainer, err = g.pretrainer(ctx, t.spec, data); err != nil {
		return err
	}
	if err := t.prepareDescent(t.spec.Train); err != nil {
		return err
	}
	identity, err := t.agree()
	if err != nil {
		return err
	}
	t.dev, t.threads = choice.For(identity.Kind).Device, t.opts.Threads // for the pictures
	t.monitor = newMonitor(t.spec, t.opts.Data, data, t.obs)
	parts, err := t.partsOn(identity.Kind)
	if err != nil {
		return err
	}
	job, err := pretrainJob(t.spec, t.opts.Data, identity, 0)
	if err != nil {
		return err
	}
	public, err := coordinator.OpenPublic(coordinator.PublicOptions{
		Store: t.opts.Replica.Store(), Job: t.opts.Replica.RunID(), Phase: phasePretrain, Steps: len(t.rates), Dim: len(t.weights), Parts: parts, PartsOn: t.partsOn,
		Learner: pretrainLearner{t.pretrainer}, Fleet: t.opts.Replica.Fleet([]string{identity.Kind}, job), Logger: t.log,
		Tags: tagsOf(t.spec, t.opts.Data),
	})
	if err != nil {
		return err
	}
	t.obs.Stage(stagePretrain)
	for done := 1; done <= len(t.rates); done++ {
		if !t.previewAt(done) { // one follows the last step
			continue
		}
		if err := public.Train(ctx, done, t.observe); err != nil {
			return err
		}
		if err := t.once(ctx, fmt.Sprintf("samples-%d", done), func(ctx context.Context) error { return t.picture(ctx, t.folder.Share(), done) }); err != nil {
			return err
		}
	}
	for _, f := range leftOut { // not before: images that the cluster knows as private end the training
		t.log.Warn("a file was left out", "file", f.File, "reason", f.Reason)
	}
	return t.once(ctx, stageBase, func(context.Context) error {
		base, err := t.averaged()
		if err != nil {
			return err
		}
		return base.Save(t.folder.Share())
	})
}

// partsOn is in how many parts workers with a kind of device compute a step.
func (t *clusterTraining) partsOn(kind string) (int, error) {
	lanes, err := choice.Lanes(kind)
	if err != nil {
		return 0, err
	}
	return t.groupsOf(lanes), nil
}

// once lets the leader carry a stage out, for all.
func (t *clusterTraining) once(ctx context.Context, stage string, do func(context.Context) error) error {
	if t.folder.Done(stage) {
		return nil
	}
	return t.opts.Replica.Once(ctx, t.folder, stage, func(ctx context.Context) error {
		if err := do(ctx); err != nil {
			return err
		}
		return t.folder.MarkDone(stage)
	})
}

// agree compares what this coordinator reads with what the first leader did.
func (t *clusterTraining) agree() (id pretrainIdentity, err error) {
	content, err := t.opts.Replica.Agree("private/identity.json", func() ([]byte, error) {
		key := make([]byte, 32)
		rand.Read(key)
		kind, err := t.opts.Replica.Kind()
		if err != nil {
			return nil, err
		}
		id := t.identity(key)
		id.Kind = kind
		return json.Marshal(id)
	})
	if err != nil {
		return id, err
	}
	if err := json.Unmarshal(content, &id); err != nil {
		return id, err
	}
	switch {
	case id.Start != t.base.Traits.StartHash:
		return id, fmt.Errorf("the start %s here is not that of the other coordinators: submit the pre-training again with 'dploda submit --pretrain', which uploads it", t.spec.Start)
	case !bytes.Equal(id.Fingerprint, numbered(id.DataKey, t.data)):
		return id, errors.New("the images here are not those of the other coordinators: every node must read the same data, in files of the same names")
	}
	return id, nil
}

// numbered is a hash of images in their order: a step names them by their numbers.
func numbered(key []byte, data dataset.Dataset) []byte {
	sum := dataset.Sequence(key, data, dataset.EachImage(data.Len()))
	return sum[:]
}

func (t *clusterTraining) observe(p coordinator.Progress) {
	if t.meter == nil {
		t.meter = watch.NewMeter(time.Now, p.Step)
	}
	progress := watch.Progress{Stage: stagePretrain, Done: p.Step, Total: p.Steps, Unit: "steps", Waiting: p.Note}
	t.meter.Advance(&progress, t.batch)
	t.obs.Progress(progress)
}

// pretrainLearner takes a step's sum as it is: images declared public need no
// noise.
type pretrainLearner struct{ *pretrainer }

var _ coordinator.Learner = pretrainLearner{}

// Apply implements coordinator.Learner.
func (l pretrainLearner) Apply(step uint64, sum []int32) error {
	if step >= uint64(len(l.rates)) || len(sum) != len(l.sum) {
		return fmt.Errorf("a sum of %d coordinates of step %d, where there are %d of %d steps", len(sum), step, len(l.sum), len(l.rates))
	}
	copy(l.sum, sum)
	return l.descend(int(step))
}

// Parameters implements coordinator.Learner.
func (l pretrainLearner) Parameters() []byte { return l.parameters() }

// MarshalState implements coordinator.Learner.
func (l pretrainLearner) MarshalState() ([]byte, error) {
	sections, err := l.state()
	if err != nil {
		return nil, err
	}
	return checkpoint.Encode(sections)
}

// UnmarshalState implements coordinator.Learner.
func (l pretrainLearner) UnmarshalState(b []byte) error {
	sections, err := checkpoint.Decode(b)
	if err != nil {
		return err
	}
	return l.setState(sections)
}
