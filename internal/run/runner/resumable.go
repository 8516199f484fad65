package runner

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// keepPlaces notes in the state folder where the run has found its inputs, for 'checkpoint verify' and 'export'.
func keepPlaces(p *prepared, state string) error {
	data := p.Spec.Data
	if data.Drawn() || p.data == nil || p.opts.throwAwayLedger(p.Spec) {
		return nil
	}
	folder, _ := inputs.Folder(data, p.opts.Data) // the run has read all these
	units, _ := inputs.UnitFile(data, p.opts.Data)
	lists := inputs.Source(data, folder)
	at := salvage.Places{
		Run: p.opts.Out, Data: folder, Units: units, Manifest: lists.Layout.Manifest, Cohort: lists.Cohort,
		Base: cmp.Or(p.opts.Base, p.Spec.Base), Encoder: runplan.EncoderFolder(p.Spec), Features: disk.Find(p.Spec.Evaluate.Features, data.Beside),
	}
	for _, path := range []*string{&at.Run, &at.Manifest, &at.Cohort, &at.Base, &at.Encoder, &at.Features} {
		if whole, err := disk.Abs(*path); err == nil && disk.Exists(*path) && !pretrained.IsBuiltin(*path) {
			*path = whole
		}
	}
	return at.Keep(state, p.runID())
}

// VerifyCheckpoints is statedir.VerifyCheckpoints that also reads what each unfinished run needs outside the state
// folder, where the run last found it.
func VerifyCheckpoints(ctx context.Context, state string) (*salvage.Listing, error) {
	l, err := statedir.VerifyCheckpoints(state)
	if err != nil {
		return nil, err
	}
	for _, run := range admission.SiteLedger(l.State).Runs {
		at, err := salvage.ReadPlaces(l.State, run.Admit.Run)
		// Nothing tells whether a run without steps to take had finished before its folder went.
		if err == nil && (at.Run == "" || run.Ended() && (!disk.Exists(at.Run) || disk.Exists(at.Run, "stages", rundir.StageReport))) {
			continue
		}
		if err == nil {
			err = checkResume(ctx, l.State, run, at)
		}
		if err != nil {
			l.Obstacles = append(l.Obstacles, fmt.Sprintf("run %s, with its files where it last read them: %v", run.Admit.Run, err))
		}
	}
	return l, ctx.Err()
}

// checkResume reads what a resumed run does before its next step, and changes nothing of the run.
func checkResume(ctx context.Context, state string, run ledger.RunView, at salvage.Places) error {
	folder, err := rundir.Peek(at.Run)
	if err != nil {
		return err
	}
	id, whole := rundir.ReadIdentity(at.Run)
	spec, err := config.ReadRun(folder.Path(rundir.ConfigFile))
	if !whole || id.RunID != run.Admit.Run || err != nil || spec.Hash() != run.Admit.Spec.String() {
		return fmt.Errorf("%s or %s is missing or not the run's: bring it back from %s, or from an export",
			folder.Path(rundir.IdentityFile), rundir.ConfigFile, salvage.BackupFolder(state, run.Admit.Run.String()))
	}
	spec.Data.Manifest, spec.Data.Cohort, spec.EncoderFolder = at.Manifest, at.Cohort, at.Encoder
	if spec.Data.Units != "" {
		spec.Data.Units = at.Units
	}
	resolved, err := runplan.ResolveAt(spec, at.Base)
	if err != nil {
		return err
	}
	opts := RunOptions{Out: at.Run, State: state, Data: at.Data}
	s := &session{workspace: workspace{Plan: resolved, folder: folder}, opts: opts, exec: newExecutor(spec, opts)}
	_, timings := rundir.LoadTimings(folder)
	_, network := features.Load(at.Features, resolved.Base)
	if err := cmp.Or(followIdentity(s, &id), checkRollback(folder, run, state), timings, network); err != nil {
		return err
	}
	p := &prepared{session: s, source: newSource(spec, opts, s.exec), identity: &id, dev: choice.Current()}
	if folder.Done(rundir.StageFit) && s.Generative != nil {
		if _, err := p.models().load(); err != nil {
			return err
		}
	}
	if !needsImages(s, &id) {
		return nil
	}
	if s.withdrawn, err = withdrawnFrom(ctx, s); err != nil {
		return err
	}
	data, err := p.source.Open()
	if err != nil {
		return err
	}
	if begun, err := asBegun(s, &id, p.source, data); begun == nil {
		return cmp.Or(err, data.Unusable, errOtherImages(&id, p.source, s.exec.beginAnew))
	}
	return nil
}
