package runner

import (
	"cmp"
	"context"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
)

// Preflight returns the refusal, if any, that Run would give because of the training images. It
// makes no run folder and charges nothing. The error tells of private images: it is for their owner.
func Preflight(ctx context.Context, spec *config.RunSpec, opts RunOptions) error {
	resolved, err := runplan.ResolveAt(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return err
	}
	source := newSource(spec, opts, newExecutor(spec, opts))
	data, err := source.Open()
	if err != nil {
		return err
	}
	return cmp.Or(
		rundata.CheckShape(resolved, "images", data.Train.Images),
		checkCapacity(resolved, opts, source, data),
		checkNewImages(resolved, opts, source, data),
		ctx.Err(),
	)
}

func newSource(spec *config.RunSpec, opts RunOptions, exec executor) rundata.Source {
	reader := rundata.CachingReader(cacheDir(spec, opts))
	reader.Read = opts.Read
	reader.Begun = exec.intake.begun()
	return rundata.Source{Spec: spec, Folder: opts.Data, Reader: reader}
}

// cacheDir returns the state folder in which decoded images are cached. It returns "" for drawn images, and for a
// throw-away state folder, whose cache no later run would read.
func cacheDir(spec *config.RunSpec, opts RunOptions) string {
	if opts.throwAwayLedger(spec) || spec.Data.Drawn() {
		return ""
	}
	state, err := opts.stateDir(spec)
	if err == nil {
		state, err = disk.Abs(state)
	}
	if err != nil {
		return ""
	}
	return state
}

// stateDir returns the folder of the ledger, keys and checkpoints. The demo and test runs get one
// inside their run folder.
func (o RunOptions) stateDir(spec *config.RunSpec) (string, error) {
	switch {
	case o.Replica != nil:
		return o.State, nil
	case o.throwAwayLedger(spec), o.Demo && o.State == "":
		return filepath.Join(o.Out, "private", "state"), nil
	}
	return statedir.Dir(o.State)
}

// throwAwayLedger reports whether the run keeps a ledger in its own folder instead of using the site's.
func (o RunOptions) throwAwayLedger(spec *config.RunSpec) bool {
	return o.TestSeed != nil || o.OwnLedger && spec.Data.Public
}

// readImages opens and checks a run's images. test is nil unless they are declared public.
func readImages(s *session, source rundata.Source) (data *rundata.Data, test dataset.Dataset, err error) {
	if data, err = source.Open(); err != nil {
		return nil, nil, err
	}
	if !source.Reader.Begun {
		if data, err = s.withdrawn.LeaveOut(source, data, ledger.RunID{}); err != nil {
			return nil, nil, err
		}
	}
	if s.Spec.Data.Public {
		if test, err = source.OpenTest(); err != nil {
			return nil, nil, err
		}
	}
	if err := checkImages(s, source, data, test); err != nil {
		return nil, nil, inputs.NameOverlap(err, withTest(data, test)...)
	}
	if s.opts.ExportData != "" {
		if err := inputs.ExportDrawn(s.Spec.Data, s.opts.ExportData, data.Train.Images, test); err != nil {
			return nil, nil, err
		}
		s.obs.Note("wrote the drawn sets to " + s.opts.ExportData)
	}
	return data, test, nil
}

func checkImages(s *session, source rundata.Source, data *rundata.Data, test dataset.Dataset) error {
	likenesses := func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, withTest(data, test)...) }
	if err := s.exec.intake.screen(s, likenesses); err != nil {
		return err
	}
	if opened, ok := data.Train.Images.(*dataset.Opened); ok && s.opts.Owner != nil {
		s.opts.tellOwner(opened.Remarks(data.Train.Units))
	}
	if err := rundata.CheckShape(s.Plan, "images", data.Train.Images); err != nil {
		return err
	}
	if test != nil {
		if err := rundata.CheckShape(s.Plan, "held-out images", test); err != nil {
			return err
		}
	}
	return checkNewImages(s.Plan, s.opts, source, data)
}

// checkNewImages makes the check before the first charge (docs/planning.md). It skips a run that has begun.
func checkNewImages(resolved *runplan.Plan, opts RunOptions, source rundata.Source, data *rundata.Data) error {
	if resolved.Spec.Data.Drawn() || source.Reader.Begun {
		return nil
	}
	training := data.Preflight(resolved.Spec)
	training.Plan = resolved
	training.ParallelCopies = data.ParallelCopies(resolved)
	warnings, err := training.Check()
	if err != nil {
		return err
	}
	if verdict, sentence := training.JudgeSmallestClass(resolved); verdict == forecast.Noisy {
		warnings = append(warnings, sentence)
	}
	opts.tellOwner(warnings)
	return nil
}

// checkCapacity refuses a data set with more units than a step's integer sum has room for.
func checkCapacity(resolved *runplan.Plan, opts RunOptions, source rundata.Source, data *rundata.Data) error {
	warnings, err := source.CheckScored(resolved, data)
	opts.tellOwner(warnings)
	return cmp.Or(data.Preflight(resolved.Spec).CheckCapacity(resolved), err)
}

// refuseSecondBudget refuses images that another ledger on this machine has charged. A run that was
// admitted before goes on.
func refuseSecondBudget(s *session, likenesses func(key []byte) ([]tags.Tag, error)) error {
	if s.Spec.Data.Drawn() && s.Spec.Data.Public || s.folder.Done(rundir.MarkAdmitted) {
		return nil
	}
	state, err := statedir.Dir(s.opts.State)
	if err != nil {
		return nil // without a home folder there are no default ledgers
	}
	return statedir.Others{State: state}.RefuseImages(likenesses)
}

// tellOwner passes remarks on private images to their owner, if anybody listens.
func (o RunOptions) tellOwner(remarks []string) {
	if o.Owner == nil {
		return
	}
	for _, remark := range remarks {
		o.Owner(terminal.Harmless(remark)) // a file's name may hold control characters
	}
}
