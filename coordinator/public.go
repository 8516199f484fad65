package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/coordinator/internal/pretrain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// PublicOptions of OpenPublic. Fields without a default must be set.
type PublicOptions struct {
	Store *Store
	// Job is the running pre-training. Its images must be declared public in the
	// cluster's log.
	Job   jobs.ID
	Phase string
	Steps int // of the whole phase
	Dim   int // coordinates of a sum
	Parts int // of a step: ids 0 … Parts-1, each of which is counted once
	// PartsOn returns the value of Parts for a device type. It is called if a fleet.Changing computes on another type
	// than the training began on. If it is nil, Parts holds for all types.
	PartsOn func(kind string) (int, error)
	// Learner takes a step's sum as it is. It is in its initial state.
	Learner Learner
	// Fleet returns the workers of a term in which this replica leads.
	Fleet func(term uint64) (fleet.Fleet, error)
	// Tags returns, in ascending order, the tags under a key that the images have however they were saved. Images of a
	// private data domain are refused, whatever the config declares.
	Tags func(key []byte) ([]tags.Tag, error)

	Logger          *slog.Logger // default: none
	MinWorkers      int          // below it the training waits; default 1
	MaxFailures     int          // failed attempts of one step after which it stops; default 5
	CheckpointEvery int          // steps that may follow a checkpoint; default 50
}

// Public carries out a phase on images that are declared public. It uses the loop of the private phases: the same
// core decides, the same fleet computes, and every replica applies every sum and reports the new state. But nothing
// is sampled, noised or charged, and a step's sum is stored as it is.
//
// A step is a function of the state that it begins from. A new leader may compute it again and gets the same bits, so
// the log records only checkpoints, not steps. Its methods are for one goroutine.
type Public struct{ phase *publicPhase }

// publicPhase replicates the steps of package pretrain.
type publicPhase struct {
	phaseLoop
	*pretrain.Steps // while this replica leads
	o               PublicOptions
	until           int  // steps after which Train returns
	behind          bool // a sum came that the learner was not ready for
}

// OpenPublic refuses a job that is not a pre-training on images declared public.
func OpenPublic(o PublicOptions) (*Public, error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	for value, standard := range map[*int]int{&o.MinWorkers: 1, &o.MaxFailures: defaultMaxFailures, &o.CheckpointEvery: 50} {
		if *value <= 0 {
			*value = standard
		}
	}
	if o.Tags == nil {
		return nil, errors.New("the coordinator must be able to ask for the tags of the images")
	}
	p := &publicPhase{o: o}
	if _, err := p.declared(); err != nil {
		return nil, err
	}
	files, err := openFiles(o.Store.replicas, "jobs/"+o.Job.String()+"/"+o.Phase)
	if err != nil {
		return nil, err
	}
	p.phaseLoop = newPhaseLoop(p, driver.Driver{Name: o.Phase, Dim: o.Dim, Log: o.Logger, Workers: map[string]core.Joined{}, Arrow: driver.NoArrow}, o.Store, files, o.Learner)
	p.State, err = p.hasher.state(o.Learner)
	return &Public{p}, err
}

// declared returns the job. It returns an error unless the cluster's log declares the job's images public, so that no
// mistake of the caller can lead to training without noise.
func (p *publicPhase) declared() (jobs.Job, error) {
	j, ok := p.o.Store.Jobs().Job(p.o.Job)
	if !ok || j.Kind != jobs.Pretrain || !j.Public {
		return j, fmt.Errorf("job %s is no pre-training on images declared public: nothing is trained without noise for it", p.o.Job.Short())
	}
	return j, nil
}

// Train leads or follows until the phase has taken until steps in all. observe is called from Train's goroutine. When
// ctx ends, a checkpoint is written, and Train returns ctx's error with ErrStopped.
func (public *Public) Train(ctx context.Context, until int, observe func(Progress)) error {
	p := public.phase
	p.until, p.observe = until, observe
	if err := p.retain(); err != nil { // a follower returns from the previous call before its last checkpoint arrives
		return err
	}
	if err := p.run(ctx); err != nil {
		return err
	}
	p.reportStep()
	return nil
}

func (p *publicPhase) keepUp(ctx context.Context, leading bool) (done bool, err error) {
	if p.late() {
		err = p.catchUp(ctx)
	}
	if leading { // before its barrier the log may name checkpoints that are gone; takeOver tries again
		err = nil
	}
	return p.Applied >= p.until, err
}

func (p *publicPhase) takeOver(ctx context.Context) (err error) {
	if _, err := p.declared(); err != nil {
		return err
	}
	// This check may read all images, which can take any time, so the watchdog is suspended.
	if err := p.Heartbeat.Suspend(func() error { return p.o.Store.refusePrivate(ctx, p.o.Tags) }); err != nil {
		return p.deposedOr(err)
	}
	if err := p.catchUp(ctx); err != nil {
		return p.deposedOr(err)
	}
	if err := p.findNewer(); err != nil {
		return p.deposedOr(err)
	}
	switch {
	case p.Applied >= p.until:
		return nil
	case p.Applied == nowhere: // unreachable: a checkpoint is named before the first sum goes out
		return errors.New("this replica has come to another state than the others, and no checkpoint is named")
	}
	if p.Fleet, err = p.o.Fleet(p.term); err != nil {
		return err
	}
	parts := p.o.Parts
	if f, ok := p.Fleet.(fleet.Changing); ok && p.o.PartsOn != nil && len(f.Kinds()) == 1 {
		if parts, err = p.o.PartsOn(f.Kinds()[0]); err != nil {
			return err
		}
	}
	p.Steps = pretrain.NewSteps(&p.Driver, p.o.Job, parts, p.until)
	p.Core = core.New(core.Config{
		MinWorkers: p.o.MinWorkers, MaxFailures: p.o.MaxFailures, CheckpointEvery: p.o.CheckpointEvery,
		Generation: p.firstGeneration(p.o.Store.publicStarts.Add(1)),
	}, p.mark())
	return nil
}

func (p *publicPhase) stepDown() { p.Steps = nil }

func (p *publicPhase) Do(effect core.Effect) ([]core.Event, error) {
	switch e := effect.(type) {
	case core.AddNoise: // a public phase adds no noise
		return p.publish(e.Plan)
	case core.Checkpoint:
		return p.checkpoint(e)
	}
	return p.Steps.Do(effect)
}

// publish applies the step's sum here, and makes it durable on a majority of the replicas.
func (p *publicPhase) publish(open ledger.OpenPlan) ([]core.Event, error) {
	s := publicSum{from: origin{open.Plan.Step, p.State}, values: p.Sum}
	return p.replicate(open.Charge, func() error { return p.learn(s.from.step, s.values) }, func(want func() []byte) (ledger.Hash, error) {
		ref, err := p.files.replicas.Publish(p.Tenure, p.term, p.files.sumsPath, stepLabel(int(s.from.step)), s.sections(), want)
		return ref.Hash, err
	})
}

func (p *publicPhase) readPushed(sections []checkpoint.Section) (func() ([]byte, error), error) {
	s, err := readPublicSum(sections)
	return func() ([]byte, error) { return p.take(s) }, err
}

func (p *publicPhase) take(s publicSum) ([]byte, error) {
	from := s.from
	switch {
	case p.Applied == int(from.step) && p.State == from.state:
		if err := p.learn(from.step, s.values); err != nil {
			return nil, err
		}
	case p.Applied < int(from.step):
		p.behind = true // the sum stays on disk for catchUp
		return nil, nil
	case p.Applied > int(from.step)+1: // the leader is behind, and will reach the same states
		return nil, nil
	case p.Applied == int(from.step):
		// This replica has reached another state than the leader, which will report that. It must not lead from this
		// state, so it begins again at the newest checkpoint.
		answer := slices.Clone(p.State[:])
		p.Applied, p.State, p.behind = nowhere, ledger.Hash{}, true
		return answer, nil
	}
	return slices.Clone(p.State[:]), nil
}

// nowhere is the value of Applied while the learner's state is not one of the phase's states.
const nowhere = -1

func (p *publicPhase) Report(note string) {
	if p.Applied != nowhere {
		p.tell(Progress{Steps: p.o.Steps, Note: note})
	}
}

// refusePrivate returns an error if the tags show that any of the images belongs to a private data domain. The ledger
// must be current.
func (s *Store) refusePrivate(ctx context.Context, tagsOf func(key []byte) ([]tags.Tag, error)) error {
	view := s.View()
	all := versionsOf(view)
	if len(all) == 0 {
		return nil
	}
	if err := s.shareTags(ctx, all...); err != nil {
		return err
	}
	store, err := tags.Open(s.stateDir, len(all))
	if err != nil {
		return err
	}
	ours, err := tagsOf(store.Key())
	if err != nil {
		return err
	}
	for _, d := range view.Domains {
		for _, v := range d.Versions {
			other, err := store.Read(v)
			if err != nil {
				return err
			}
			if tags.Share(other.Tags, ours) {
				return fmt.Errorf("images that are declared public (data.public) belong to the private data domain %q: a base is trained without noise, and must not see them; take them out", d.Register.Domain)
			}
		}
	}
	return nil
}
