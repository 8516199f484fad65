package runner

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// completed returns the report of a run that was complete before this call, with ErrComplete.
func completed(
	ctx context.Context, resolved *runplan.Plan, opts RunOptions, exec executor, folder *rundir.Folder,
) (*results.Report, error) {
	report, err := loadReport(folder)
	if err != nil {
		return nil, err
	}
	if err := checkSameInputs(resolved, opts, exec, folder, report); err != nil {
		return nil, err
	}
	// The process may have been killed right after the stage's mark.
	if err := exec.scheduler.once(ctx, folder, rundir.StageReport, nil); err != nil {
		return nil, err
	}
	if err := folder.Conclude(); err != nil {
		return nil, err
	}
	return report, ErrComplete
}

// checkSameInputs refuses to show a complete run's report if the config now names another base, other images or other
// features. The config's hash leaves their paths out, since files may move. The images are opened only if their path
// has changed.
func checkSameInputs(
	resolved *runplan.Plan, opts RunOptions, exec executor, folder *rundir.Folder, report *results.Report,
) error {
	now, path := resolved.Spec, folder.Path("config.yaml")
	content, err := folder.Config()
	if err != nil {
		return err
	}
	then, err := config.ParseRun(path, content, nil)
	if err != nil {
		return err
	}
	other := func(how string) error {
		return fmt.Errorf("%s holds a complete run %s (%s); choose another folder with --out", folder.Path(), how, path)
	}
	if report.BaseHash != resolved.Base.Hash {
		return other("on another base")
	}
	if err := resolved.CheckEncoderOf(opts.Out); err != nil {
		return err
	}
	if now.Evaluate.Features != then.Evaluate.Features {
		f, err := features.Load(disk.Find(now.Evaluate.Features, now.Data.Beside), resolved.Base)
		if err != nil {
			return err
		}
		if (f == nil) != (report.Frechet == nil) || f != nil && f.Hash != report.Frechet.FeaturesHash {
			return other("judged by other features")
		}
	}
	if then.Data.Folder == now.Data.Folder && then.Data.Units == now.Data.Units {
		return nil
	}
	id, ok := rundir.ReadIdentity(opts.Out)
	if !ok { // a copy without private/
		return other("whose images lay elsewhere")
	}
	source := newSource(now, opts, exec)
	data, err := source.Open()
	if err != nil || data.Match(&id) {
		return err
	}
	return cmp.Or(data.Unusable, errOtherImages(&id, source, exec.beginAnew))
}
