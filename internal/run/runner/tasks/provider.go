package tasks

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"runtime"
	"strings"
	"sync"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/worker"
)

// Provider makes a worker's tasks. A cluster's worker joins again and again: it keeps
// those of the last job, to be ready at once for the next leader.
type Provider struct {
	// FindBase and KeepImages are of a cluster's worker, and set before the first New: what
	// returns the folder of a base that a job names; and a private folder of this machine in
	// which decoded images are kept, "" for none.
	FindBase   func(base string) (string, error)
	KeepImages string
	// Process, if it is set, ends with the worker's process. Computing latents may take hours: it
	// ends then, too, and outlasts a change of leader.
	Process context.Context

	data    inputs.Folders // in place of the jobs'
	threads int            // in place of theirs

	inquiring sync.Mutex // one inquiry at a time, for their memory

	mu    sync.Mutex
	held  heldImages
	job   [sha256.Size]byte
	tasks map[string]worker.Task
}

// NewProvider returns one for a worker that reads private images from data and computes on
// threads; nil and 0 leave it to the job.
func NewProvider(data inputs.Folders, threads int) *Provider {
	return &Provider{data: data, threads: threads}
}

// New is NewOn the process's device.
func (w *Provider) New(content []byte) (map[string]worker.Task, error) {
	return w.NewOn(choice.Current().Kind(), content)
}

// NewOn makes the tasks of a job on one of the kinds of device that the process offers; none for
// the lobby.
func (w *Provider) NewOn(kind string, content []byte) (map[string]worker.Task, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(content) == 0 {
		return map[string]worker.Task{}, nil // the last job's may be wanted again
	}
	var j crew.Job
	if err := json.Unmarshal(content, &j); err != nil {
		return nil, fmt.Errorf("the job is damaged: %w", err)
	}
	if j.Kind = kind; choice.For(kind).Kind() != kind {
		return nil, fmt.Errorf("this worker does not compute on %s", kind)
	}
	hash := jobHash(j)
	if w.tasks != nil && hash == w.job {
		return w.tasks, nil
	}
	var err error
	if j.Data, err = w.data.Relocate(j.Data, j.Domain, j.Pretrain || j.Public); err != nil {
		return nil, err
	}
	if w.threads > 0 {
		j.Threads = w.threads
	}
	if w.FindBase != nil {
		j.Kept = w.KeepImages // no other machine says where private images are written
	}
	w.tasks = nil // before the next ones take their memory
	tasks, err := w.newTasks(cmp.Or(w.Process, context.Background()), j)
	if err != nil {
		return nil, err
	}
	w.job, w.tasks = hash, tasks
	return tasks, nil
}

// jobHash is the same whoever leads: each leader may have the private images in another place,
// or among others, and the fingerprint says which they are.
func jobHash(j crew.Job) [sha256.Size]byte {
	if !j.Pretrain && !j.Public {
		j.Data = ""
	}
	j.Added, j.TestAdded = nil, nil
	content, _ := json.Marshal(j) // it was read from JSON: never fails
	return sha256.Sum256(content)
}

// newTasks makes a worker's tasks from a job, after checking that base and images are the
// coordinator's.
func (w *Provider) newTasks(ctx context.Context, j crew.Job) (map[string]worker.Task, error) {
	if j.Released != nil {
		w.held = heldImages{}
		return w.releasedTasks(j)
	}
	if j.Pretrain {
		w.held = heldImages{}
		return pretraining.NewTasks(ctx, j, w.FindBase)
	}
	if err := checkVersions(j); err != nil {
		return nil, err
	}
	spec, err := config.ParseRun("the job's config", []byte(j.Config), nil)
	if err != nil {
		return nil, err
	}
	base := spec.Base
	if w.FindBase != nil {
		if base, err = w.FindBase(base); err != nil {
			return nil, err
		}
		if spec.Encoder() != "" {
			if spec.EncoderFolder, err = w.FindBase(spec.Encoder()); err != nil {
				return nil, err
			}
		}
	}
	r, err := runplan.ResolveAt(spec, base)
	if err != nil {
		return nil, err
	}
	baseHash, ok := strings.CutSuffix(j.BaseHash, r.EncoderHash())
	if !ok || r.Encoder.CheckSettings(j.EncoderSettings) != nil {
		return nil, fmt.Errorf("encoder %s is not the coordinator's: copy the same folder to this machine", spec.Encoder())
	}
	if runplan.BaseDigest(r.Base) != baseHash {
		return nil, fmt.Errorf("base %s is not the coordinator's: copy the same folder to this machine", spec.Base)
	}
	if len(j.Mechanisms) != len(r.Mechanisms) {
		return nil, fmt.Errorf("the job has %d phases on private images, its config %d", len(j.Mechanisms), len(r.Mechanisms))
	}
	followJob(r, j)
	f := &Factory{Plan: r, Device: choice.For(j.Kind).Device, Threads: cmp.Or(j.Threads, runtime.NumCPU())}
	if j.NoImages {
		w.held = heldImages{}
		return f.Tasks()
	}
	source := workerSource(spec, j.Data, j.Kept)
	if f.Data, err = w.holdImages(source, j); err != nil {
		return nil, err
	}
	if !j.Trained {
		e := rundata.Encoding{Plan: r, Device: f.Device, Threads: f.Threads, Kept: source.Reader.Kept, Folder: j.Data}
		if f.Latents, err = e.Latents(ctx, f.Data.Train.Images); err != nil {
			return nil, err
		}
	}
	return f.Tasks()
}
