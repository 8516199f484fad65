package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"runtime"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/pretrained"
)

// replicated is the executor of one coordinator of a cluster. The leader carries each stage out, and the other
// coordinators copy its files.
type replicated struct {
	replica crew.Replica
	spec    *config.RunSpec
}

// once replicates the partial results too, for the next leader. It also publishes a stage that this
// coordinator finished just before it was killed.
func (r *replicated) once(ctx context.Context, folder *rundir.Folder, stage string, do stageFunc) error {
	replicas, where := r.replica.Store().Replicas(), r.jobPath(rundir.PartsFolder, stage)
	here, err := replicas.Store(where)
	if err != nil {
		return err
	}
	partial := &parts.Store{Local: here, Stage: stage}
	defer replicas.Handle(where, func(_ context.Context, ref checkpoint.Ref, _ []checkpoint.Section) ([]byte, error) {
		return nil, partial.Supersede(ref)
	})()
	err = r.replica.Once(ctx, folder, stage, func(ctx context.Context) error {
		term, leads := r.replica.Store().Leads()
		if !leads {
			return coordinator.ErrDeposed
		}
		partial.Publish = func(ctx context.Context, label string, sections []checkpoint.Section) (checkpoint.Ref, error) {
			return replicas.Publish(ctx, term, where, label, sections, nil)
		}
		partial.Find = func(ctx context.Context, label string) (checkpoint.Ref, bool, error) {
			return replicas.Find(ctx, term, where, label)
		}
		return do(ctx, partial)
	})
	if err == nil {
		_ = here.Keep(func(checkpoint.Ref) bool { return false }) // if this fails, the files are removed after the job
	}
	return err
}

// jobPath names a replicated file of the job.
func (r *replicated) jobPath(names ...string) string {
	return path.Join("jobs", jobs.ID(r.replica.RunID()).String(), path.Join(names...))
}

func (r *replicated) finishing() bool {
	_, asked := r.replica.Store().Jobs().AgreedOn(crew.FinishMark(r.replica.RunID()))
	return asked
}

func (r *replicated) profile() profile {
	return profile{
		storedConfig:  r.spec,
		workerThreads: cmp.Or(r.spec.Workers.Threads, runtime.NumCPU()), // a worker has a machine to itself
		probeThreads:  1,
		imageCopies:   3, // the originals, those in share/, and the stage's archive
		beginAnew:     "begin a new run with 'dploda submit --again'",
		unattended:    true,
	}
}

// hire describes the run to the cluster's workers. Nothing that they depend on differs between coordinators, such as a
// path or a number of cores, so they stay ready when the leader changes.
func (r *replicated) hire(_ context.Context, p *prepared, _ context.CancelCauseFunc) (*crew.Crew, error) {
	job, err := newJob(p, p.Spec)
	if err != nil {
		return nil, err
	}
	content, err := json.Marshal(job)
	if err := errors.Join(err, r.requireProof(p, job), r.shareSampling(p)); err != nil {
		return nil, err
	}
	return crew.OfCluster(r.replica.Fleet(p.kinds, content)), nil
}

// requireProof tells the cluster how workers prove that they hold the run's private images.
func (r *replicated) requireProof(p *prepared, job crew.Job) error {
	verifier, ok := r.replica.(crew.Verifier)
	if !ok || p.Spec.Data.Public || p.data == nil { // without images no step is taken
		return nil
	}
	key := crew.ChallengeKey(job.DataKey)
	challenge, err := json.Marshal(crew.Challenge{Config: job.Config, Data: job.Data, Key: key})
	if err != nil {
		return err
	}
	verifier.RequireProof(challenge, newHolders(p, job).admit)
	return nil
}

// shareSampling lets the cluster's sampling-only workers draw the run's synthetic images.
func (r *replicated) shareSampling(p *prepared) error {
	sharer, ok := r.replica.(crew.Sharer)
	inFolder := !pretrained.IsBuiltin(p.Spec.Base) && p.opts.Base == p.Spec.Base // a run that was carried into the cluster names a local folder
	if !ok || p.Generative == nil || inFolder {
		return nil
	}
	a, err := p.Generative.Start()
	if err != nil {
		return err
	}
	job, err := tasks.ReleasedJob{
		Base: p.Spec.Base, Encoder: p.Spec.Encoder(), BaseHash: runplan.BaseDigest(p.Base), Adapter: a.Spec,
	}.Encode()
	sharer.ShareSampling(job)
	return err
}

func (r *replicated) begun() bool {
	_, known := r.recorded(nil)
	return known
}

func (r *replicated) recorded(*rundir.Identity) (ledger.RunView, bool) {
	return r.replica.Store().View().Run(ledger.RunID(r.replica.RunID()))
}

func (r *replicated) screen(s *session, likenesses func(key []byte) ([]tags.Tag, error)) error {
	if r.begun() {
		return nil
	}
	return refuseSecondBudget(s, likenesses)
}

// newIdentity returns the identity that the leader makes, and all coordinators store.
func (r *replicated) newIdentity(s *session, data *rundata.Data) (*rundir.Identity, error) {
	content, err := r.replica.Agree(filepath.ToSlash(rundir.IdentityFile), func() ([]byte, error) {
		return r.proposeIdentity(s, data)
	})
	if err != nil {
		return nil, err
	}
	id := new(rundir.Identity)
	if err := json.Unmarshal(content, id); err != nil {
		return nil, err
	}
	if data != nil {
		if begun, err := asBegun(s, id, newSource(s.Spec, s.opts, s.exec), data); begun == nil {
			return nil, cmp.Or(err, errors.New("the images here, or their units, are not those of the other coordinators: "+
				"every node must read the same data"))
		}
	}
	return id, s.folder.WriteFile(rundir.IdentityFile, content)
}

func (r *replicated) proposeIdentity(s *session, data *rundata.Data) ([]byte, error) {
	runID := ledger.RunID(r.replica.RunID())
	if r.begun() {
		return nil, fmt.Errorf("run %s was begun before this cluster, and its folder was not carried into it "+
			"(--from-run), so that its images and units cannot be told: begin a new run, and give back what this one "+
			"reserved with 'dploda ledger close %[1]s'", runID)
	}
	if sites := r.spec.Sites; sites != nil && sites.ID() != runID {
		return nil, fmt.Errorf("the job of a joint run must have the id %s and this site's key: "+
			"submit it with 'dploda submit'", sites.Run)
	}
	id := draftIdentity(s.Plan, data)
	id.RunID = runID
	if id.Kinds == nil {
		kind, err := r.replica.Kind()
		if err != nil {
			return nil, err
		}
		id.Kinds = []string{kind}
	}
	return json.Marshal(id)
}

func (r *replicated) kinds(_ *session, home []string, own string) ([]string, error) {
	if len(home) == 0 {
		return []string{own}, nil
	}
	var kinds []string
	for _, kind := range home {
		kinds = ledger.AddKinds(kinds, choice.Successor(kind))
	}
	return kinds, nil
}

func (r *replicated) term() uint64 { return r.replica.Store().Node().Term() }

// tally returns the most workers that this coordinator has led at once, and 0 resumptions: a coordinator also takes a
// job up again when nothing has failed.
func (r *replicated) tally(w workspace, ready int) (workers, resumed int, _ error) {
	most, err := metrics.MostWorkers(w.folder.Path(rundir.MetricsFile))
	return max(most, ready, 1), 0, err
}
