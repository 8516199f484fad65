package runner

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/task"
)

// chooseKinds is what a new run is computed on: what its config names; else what the
// cluster's workers have; else this process's device.
func (r *run) chooseKinds() ([]string, error) {
	if named := r.Spec.Workers.Kinds; len(named) > 0 {
		return slices.Sorted(slices.Values(named)), nil
	}
	if r.opts.Replica != nil {
		kind, err := r.opts.Replica.Kind()
		return []string{kind}, err
	}
	return []string{r.dev.Kind()}, nil
}

// home are the kinds that the run belongs on: those that its config names, or the one that it
// began on; none for a run so old that nobody knows.
func (r *run) home() []string {
	if named := r.Spec.Workers.Kinds; len(named) > 0 {
		return slices.Sorted(slices.Values(named))
	}
	began := r.identity.Kinds // of several, for how fast they are only the config says, the last one is a GPU's if any is
	return began[max(0, len(began)-1):]
}

// keepKind makes this process compute on the run's own kind, where its device can. A cluster's
// coordinator that cannot probes and reports on what it has.
func (r *run) keepKind() {
	home := r.home()
	if len(home) != 1 || choice.For(home[0]).Kind() == r.dev.Kind() {
		return
	}
	r.dev = choice.Resume(home[0], r.obs)
	r.log.Info("the run keeps its device type", "kind", r.dev.Kind())
}

// kinds is what the run is computed on from here on, as far as this process can tell: a
// cluster may add others, or go on with them.
func (r *run) kinds() []string {
	if home := r.home(); r.opts.Replica != nil && len(home) > 0 {
		return home
	}
	return []string{r.dev.Kind()}
}

// drawnOn is the kind that the adapter names for whoever wants the run's own images again.
func (r *run) drawnOn() string {
	kinds := r.kinds()
	if r.opts.Replica != nil {
		kinds = r.opts.Replica.Store().ComputedOn(r.identity.RunID)
	}
	if len(kinds) != 1 || r.Spec.Sites != nil { // all sites have the same file
		return ""
	}
	return choice.Named(kinds[0])
}

// checkKinds refuses kinds that no worker can have, and a new run of one machine that would
// not be computed on what its config names. One that was begun goes on on what there is.
func (r *run) checkKinds() error {
	if r.folder.Done(rundir.StageFinetune) {
		return nil // what is left is a function of the released model
	}
	named, own := r.Spec.Workers.Kinds, r.dev.Kind()
	for _, kind := range named {
		if _, err := choice.Lanes(kind); err != nil {
			return fmt.Errorf("workers.kinds: %w", err)
		}
	}
	fits := func(kind string) bool { return kind == own || choice.Float32(kind) && choice.Float32(own) } // of whatever version
	if r.opts.Replica == nil && !r.folder.Done(rundir.MarkAdmitted) && (len(named) > 1 || len(named) == 1 && !fits(named[0])) {
		return fmt.Errorf("workers.kinds names %s, and this process computes on %s: choose another --device, or submit the run to a cluster that has such workers", strings.Join(named, " and "), own)
	}
	return nil
}

// arithmetic is what the ledger's Plans name.
func (r *run) arithmetic() string { return ledger.Arithmetic(r.kinds()) }

// kindSpeeds is how fast a worker of each kind is declared to be; nil where there is one.
func (r *run) kindSpeeds() map[string]float64 {
	if len(r.kinds()) < 2 {
		return nil
	}
	speeds := map[string]float64{}
	for i, kind := range r.Spec.Workers.Kinds {
		speeds[kind] = r.Spec.Workers.Speeds[i]
	}
	return speeds
}

// lanesOf is the micro-batch of a kind of device, or this process's for one of a later version.
func (r *run) lanesOf(kind string) int {
	lanes, _ := choice.Lanes(kind)
	return cmp.Or(lanes, r.dev.Lanes())
}

// retake notes that a step is computed on other kinds than its Plan names, because the run went
// on there. The ledger tells of a change by the next step's Plan, which the last step has not.
func (r *run) retake(ctx context.Context, arithmetic string) error {
	kinds := ledger.KindsOf(arithmetic)
	if r.opts.Replica == nil {
		r.identity.Retaken = ledger.AddKinds(r.identity.Retaken, kinds...)
		return r.keepIdentity()
	}
	for _, kind := range kinds { // its name alone tells all
		note := func() ([]byte, error) { return []byte(kind), nil }
		if _, err := r.opts.Replica.Store().Agree(ctx, path.Join(r.retakenFolder(), kind), note); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) retakenFolder() string {
	return path.Join("jobs", jobs.ID(r.identity.RunID).String(), "retaken")
}

// retaken are the kinds that retake has noted, whoever led.
func (r *run) retaken() []string {
	kinds := r.identity.Retaken
	if r.opts.Replica == nil {
		return kinds
	}
	for _, a := range r.opts.Replica.Store().Jobs().Agreed {
		if path.Dir(a.Path) == r.retakenFolder() {
			kinds = ledger.AddKinds(kinds, path.Base(a.Path))
		}
	}
	return kinds
}

// keepVersion says once that the run goes on with other contributions than it was begun with:
// those of this version of dploda.
func (r *run) keepVersion() error {
	if r.identity.Contributions == task.Version {
		return nil
	}
	r.obs.Note(fmt.Sprintf("this run goes on with version %d of an example's contribution, after version %d: its privacy is the same, its bits are of both", task.Version, r.identity.Contributions))
	r.identity.Contributions = task.Version
	return r.keepIdentity()
}
