package runner

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// handOut ends share/: it lists the files, and has the ledger record the list's hash. A run that is killed on the way
// has not marked its last stage, and writes and records all anew.
func handOut(ctx context.Context, w workspace, out *report.Run, r recorder) error {
	done, err := w.folder.HandOut()
	if err != nil {
		return err
	}
	if done.SetAside {
		w.obs.Note("share/ held files that the run did not write: they are now in private/" + rundir.SetAsideFolder)
	}
	if done.Dated {
		w.obs.Note("share/ keeps birth times that tell the run's duration: hand out a copy (cp -r)")
	}
	if !out.Recorded {
		return nil
	}
	return r.record(ctx, done.List)
}

// A recorder writes the hash of a run's list of files into the ledger.
type recorder interface {
	// canRecord reports whether it is able to. The statement says so, and is among the files.
	canRecord(ctx context.Context) (bool, error)
	record(ctx context.Context, list ledger.Hash) error
}

// canRecord is false if the run's folder was taken away from its ledger after the private steps.
func (l localLedger) canRecord(ctx context.Context) (known bool, _ error) {
	state, err := l.opts.stateDir(l.Spec)
	if err != nil || !disk.Exists(state) || statedir.RefuseCopy(state) != nil {
		return false, nil
	}
	_ = l.whenFree(ctx, func() error { // a ledger that cannot be read does not know the run
		events, err := statedir.ReadLedger(state)
		if view, damaged := ledger.Verify(events); err == nil && damaged == nil {
			_, known = view.Run(l.runID())
		}
		return err
	})
	return known, ctx.Err()
}

func (l localLedger) record(ctx context.Context, list ledger.Hash) error {
	state, err := l.opts.stateDir(l.Spec)
	if err != nil {
		return err
	}
	return l.whenFree(ctx, func() error {
		export, err := statedir.RecordList(state, l.runID(), list)
		if err != nil {
			return err
		}
		return l.folder.WriteFile(filepath.Join("private", privacy.LedgerFile), export)
	})
}

// whenFree repeats use while another process has the state folder, which a run frees after its private steps.
func (l localLedger) whenFree(ctx context.Context, use func() error) error {
	for told := false; ; told = true {
		if err := use(); !errors.Is(err, coordinator.ErrInUse) {
			return err
		}
		if !told {
			l.obs.Note("waiting until another process frees the ledger, which must record this run's files; you may stop this command and repeat it later")
		}
		if err := clock.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// canRecord is false while a coordinator of the previous release is in the cluster.
func (r replicatedLedger) canRecord(context.Context) (bool, error) {
	err := r.store().RequireLogVersion()
	if _, refused := errors.AsType[coordinator.Refusal](err); refused {
		return false, nil
	}
	return err == nil, err
}

func (r replicatedLedger) record(_ context.Context, list ledger.Hash) error {
	for {
		err := r.store().Propose(func(prev ledger.Hash) ledger.Entry { return ledger.Publish{Run: r.runID(), Prev: prev, List: list} })
		if !errors.Is(err, ledger.ErrStale) { // as when an operator has just registered a domain
			return err
		}
	}
}
