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

// Provider makes a worker's tasks. A cluster's worker joins anew whenever the leader changes, so the Provider keeps the
// last job's tasks, to be ready at once.
type Provider struct {
	// A cluster's worker sets these two before the first call of New. FindBase returns the folder of a base that a job
	// names. KeepImages is a private folder on this machine that caches decoded images, or "".
	FindBase   func(base string) (string, error)
	KeepImages string
	// Process, unless nil, ends with the worker's process. Latents are computed under this context, since that may take
	// hours and must outlast a change of leader.
	Process context.Context

	data    inputs.Folders // overrides a job's data folder
	threads int            // overrides a job's number of threads

	inquiring sync.Mutex // allows one inquiry at a time, since each loads images

	mu    sync.Mutex
	held  heldImages
	job   [sha256.Size]byte
	tasks map[string]worker.Task
}

// NewProvider returns the Provider of a worker that reads private images from data and computes on the given number of
// threads. With nil or 0, the job decides.
func NewProvider(data inputs.Folders, threads int) *Provider {
	return &Provider{data: data, threads: threads}
}

// New makes the tasks of a job on the process's device. Empty content means that the worker waits for a job, and has no tasks.
func (w *Provider) New(content []byte) (map[string]worker.Task, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(content) == 0 {
		return map[string]worker.Task{}, nil // w.tasks stay, since the last job may come again
	}
	var j crew.Job
	if err := json.Unmarshal(content, &j); err != nil {
		return nil, fmt.Errorf("the job is damaged: %w", err)
	}
	j.Kind = choice.Current().Kind()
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
	w.tasks = nil // free them before the next ones are made
	tasks, err := w.newTasks(cmp.Or(w.Process, context.Background()), j)
	if err != nil {
		return nil, err
	}
	w.job, w.tasks = hash, tasks
	return tasks, nil
}

// jobHash identifies a job whichever coordinator leads. It leaves out the private images' folder and the added images,
// which may differ between coordinators; the job's fingerprint still says which images are meant.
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
