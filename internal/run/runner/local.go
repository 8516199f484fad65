package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/worker"
)

// local is the executor of one machine, which starts its own workers and has the ledger to itself.
type local struct {
	spec *config.RunSpec
	opts RunOptions
}

func (l *local) once(ctx context.Context, folder *rundir.Folder, stage string, do stageFunc) error {
	path := folder.Private(rundir.PartsFolder + "-" + stage)
	if !folder.Done(stage) {
		partial, err := parts.Open(path)
		if err != nil {
			return err
		}
		partial.Stage = stage
		if err := do(ctx, partial); err != nil {
			return err
		}
	}
	return os.RemoveAll(path)
}

func (l *local) finishing() bool { return l.opts.Finish != nil && l.opts.Finish() }

func (l *local) profile() profile {
	threads := runplan.Threads(l.spec.Workers)
	return profile{
		storedConfig:  l.storedConfig(),
		workerThreads: threads,
		workerCards:   runplan.Cards(l.spec.Workers),
		probeThreads:  threads,
		imageCopies:   2, // the originals, and those in share/
		beginAnew:     "begin a new run with another --out",
	}
}

// hire starts the config's workers, as goroutines or as processes.
func (l *local) hire(ctx context.Context, p *prepared, broken context.CancelCauseFunc) (*crew.Crew, error) {
	job, err := l.job(p)
	if err != nil {
		return nil, err
	}
	latents, err := l.encodeImages(ctx, p)
	if err != nil {
		return nil, err
	}
	w, kind := p.Spec.Workers, p.dev.Kind()
	inProcess := func(ctx context.Context, c *crew.Crew, credentials bus.Credentials, dev *choice.Device) error {
		factory := &tasks.Factory{Plan: p.Plan, Data: p.data, Latents: latents, Device: dev.Device, Threads: runplan.Threads(w)}
		ctx = phase.WithProgress(ctx, func(share float64) { p.obs.encoded(share, time.Now()) })
		return worker.Run(ctx, worker.Options{
			Connection: c.Connect(credentials),
			NewTasks:   func([]byte) (map[string]worker.Task, error) { return factory.Tasks() },
			Kind:       kind, Sound: dev.Check, Homogeneous: true, Logger: p.log,
		})
	}
	return crew.Start(ctx, crew.Options{
		Run: p.identity.RunID, Kind: kind, Job: job, Count: w.Count, Need: max(1, w.Min),
		Processes: w.Processes, Log: p.log, Goroutine: inProcess,
	}, broken)
}

// job describes the run to worker processes, with the paths and cores of this machine.
func (l *local) job(p *prepared) (_ []byte, err error) {
	spec := *p.Spec
	spec.Base = cmp.Or(l.opts.Base, spec.Base)
	spec.NameEncoder(runplan.EncoderFolder(p.Spec))
	if p.data != nil {
		if spec.Data.Units, err = inputs.UnitFile(spec.Data, l.opts.Data); err != nil {
			return nil, err
		}
	}
	job, err := newJob(p, &spec)
	if err != nil {
		return nil, err
	}
	job.Threads = runplan.Threads(spec.Workers)
	job.Kept = cacheDir(p.Spec, l.opts)
	job.EncoderSettings = p.Encoder.Settings()
	return json.Marshal(job)
}

// encodeImages computes the latents once, on all cores, if steps are left that need them. Workers in
// this process share the result; worker processes find it in the cache.
func (l *local) encodeImages(ctx context.Context, p *prepared) (*autoencoder.Latents, error) {
	kept, processes := rundata.KeptIn(cacheDir(p.Spec, l.opts)), p.Spec.Workers.Processes
	if p.Base.Autoencoder == nil || p.data == nil || p.folder.Done(rundir.StageFit) || processes && kept.Folder == "" {
		return nil, nil
	}
	folder, err := inputs.Folder(p.Spec.Data, l.opts.Data)
	if err != nil {
		return nil, err
	}
	if _, err := admit(ctx, localLedger{p}); err != nil { // so that the ledger refuses now, not after hours of encoding
		return nil, err
	}
	p.obs.Stage("compute the images' latents")
	encoding := rundata.Encoding{
		Plan: p.Plan, Device: p.dev, Threads: runtime.NumCPU(), Kept: kept, Folder: folder, Progress: l.opts.Read,
	}
	latents, err := encoding.Latents(ctx, p.data.Train.Images)
	if processes {
		return nil, err
	}
	return latents, err
}

// storedConfig makes the paths of base and encoder absolute, so that 'dploda sample' and 'export' find
// them wherever they are called.
func (l *local) storedConfig() *config.RunSpec {
	stored, base := *l.spec, cmp.Or(l.opts.Base, l.spec.Base)
	if path, err := disk.Abs(base); err == nil && !pretrained.IsBuiltin(base) {
		stored.Base = path
	}
	if path, err := disk.Abs(runplan.EncoderFolder(l.spec)); err == nil && !hub.IsRef(l.spec.Encoder()) {
		stored.NameEncoder(path)
	}
	return &stored
}

func (l *local) begun() bool {
	return disk.Exists(l.opts.Out, rundir.IdentityFile) || disk.Exists(l.opts.Out, "stages", rundir.MarkAdmitted)
}

func (l *local) recorded(id *rundir.Identity) (ledger.RunView, bool) {
	state, err := l.opts.stateDir(l.spec)
	if id == nil || err != nil {
		return ledger.RunView{}, false
	}
	return admission.SiteLedger(state).Run(id.RunID)
}

func (l *local) screen(s *session, likenesses func(key []byte) ([]tags.Tag, error)) error {
	site, err := statedir.Dir(l.opts.State)
	if err == nil && l.opts.throwAwayLedger(l.spec) && !l.spec.Data.Drawn() {
		if err := tags.RefusePrivate(site, likenesses); err != nil { // the throw-away ledger cannot know that images are private
			return err
		}
	}
	return refuseSecondBudget(s, likenesses)
}

// newIdentity stores nothing. The folder gets the identity when the ledger is about to admit the run,
// so that a run that is refused leaves it free for a corrected config.
func (l *local) newIdentity(s *session, data *rundata.Data) (*rundir.Identity, error) {
	if s.folder.Done(rundir.MarkAdmitted) {
		return nil, fmt.Errorf("%s is missing, by which the ledger knows this run: bring it back, or %s",
			s.folder.Path(rundir.IdentityFile), s.exec.beginAnew)
	}
	id := draftIdentity(s.Plan, data)
	if id.Kinds == nil {
		id.Kinds = []string{choice.Current().Kind()}
	}
	switch {
	case l.spec.Sites != nil:
		id.RunID = l.spec.Sites.ID()
		state, err := l.opts.stateDir(l.spec)
		if err == nil {
			_, err = keystore.Store{State: state, Sites: l.spec.Sites}.Secret()
		}
		return id, err
	case l.opts.TestSeed != nil:
		id.RunID = testRunID(*l.opts.TestSeed) // the ledger is a throw-away one
	default:
		rand.Read(id.RunID[:])
	}
	return id, nil
}

// kinds refuses a new run whose config names another device type than this process has. A run that has begun continues
// on this process's type.
func (l *local) kinds(s *session, _ []string, own string) ([]string, error) {
	named := l.spec.Workers.Kinds
	fits := len(named) == 0 || len(named) == 1 && choice.Successor(named[0]) == own
	if !fits && !s.folder.Done(rundir.MarkAdmitted) {
		return nil, fmt.Errorf("workers.kinds names %s, and this process computes on %s: choose another --device, "+
			"or submit the run to a cluster that has such workers", strings.Join(named, " and "), own)
	}
	return []string{own}, nil
}

func (l *local) term() uint64 { return 0 }

func (l *local) tally(w workspace, _ int) (workers, resumed int, _ error) {
	return l.spec.Workers.Count, w.timings.Resumed, nil
}
