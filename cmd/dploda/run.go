package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/logs"
)

// runFlags are the flags that demo and run share. A flag that was not given
// leaves the config's value.
type runFlags struct {
	out        string
	state      string
	workers    int
	microBatch int
	processes  bool
	testSeed   uint64
	dryRun     bool
	finish     bool
	page       string
	log        logs.Format
	output
}

func (f *runFlags) register(cmd *cobra.Command, out string) {
	flags := cmd.Flags()
	flags.StringVar(&f.out, "out", out, "the run's folder")
	flags.StringVar(&f.state, "state", "", "the site's state folder with ledger and secrets (default $XDG_STATE_HOME/dploda; demo: a throw-away one in the run's folder)")
	flags.IntVar(&f.workers, "workers", 0, "how many workers share the work on this machine (default: the config's workers.count)")
	flags.IntVar(&f.microBatch, "micro-batch", 0, "examples that a worker computes at a time, 1 to 16, or 0 for as many as its device takes")
	flags.BoolVar(&f.processes, "worker-processes", false, "run workers as processes of their own")
	flags.Uint64Var(&f.testSeed, "test-seed", 0, "make every draw a function of this seed: reproducible and NOT private; only for public data")
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the whole config, the noise, the final ε and the memory, and spend nothing")
	flags.BoolVar(&f.finish, "finish", false, "end the sampling of a stopped run with the images that it has, then evaluate and report on those")
	flags.BoolVar(&f.json, "json", false, "print the report (and progress) as JSON")
	logFormat(flags, &f.log, "run.log in the run's folder")
	registerPage(cmd, &f.page)
}

// run applies the flags to the spec and carries it out.
func (f *runFlags) run(cmd *cobra.Command, spec *config.RunSpec, opts runner.RunOptions) error {
	flags := cmd.Flags()
	overrideByFlag(cmd, spec, "workers", "workers.count", &spec.Workers.Count, f.workers)
	overrideByFlag(cmd, spec, "micro-batch", "workers.micro_batch", &spec.Workers.MicroBatch, f.microBatch)
	overrideByFlag(cmd, spec, "worker-processes", "workers.processes", &spec.Workers.Processes, f.processes)
	if err := cmp.Or(spec.Validate(), checkPage(f.page)); err != nil {
		return terminal.Usage(err)
	}
	f.tellOverrides(cmd, spec.Overrides)
	opts.Out, opts.State, opts.LogJSON = f.out, f.state, f.log == logs.JSON
	opts.TestSeed = given(cmd, "test-seed", &f.testSeed)
	opts.Finish = func() bool { return f.finish }
	if f.dryRun {
		f.unused(cmd, "--dry-run writes no images", "export-data")
		f.unused(cmd, "--dry-run prints the plan of a run with real noise", "test-seed")
		if spec.Data.Public {
			f.unused(cmd, noDomain, "state")
		}
		spec.Base = cmp.Or(opts.Base, spec.Base)
		plan, err := forecast.DryRun(spec, f.state)
		if err != nil {
			return err
		}
		tellOfUnits(cmd, f.json, spec, opts.Data)
		plan.Config += spec.Unsaid()
		return f.show(cmd, plan, plan.Text())
	}
	if spec.Data.Drawn() {
		f.unused(cmd, drawnImages, "data")
	}
	if opts.TestSeed != nil && flags.Changed("state") {
		f.note(cmd, "--state is only asked for private images: a run in test mode has a throw-away ledger in "+filepath.Join(f.out, "private", "state"))
	}
	if !spec.Data.Public && !disk.Exists(f.out, "stages", rundir.MarkAdmitted) {
		if err := refuseClusterCharges(cmd.Context(), spec.Privacy.Domain); err != nil {
			return err
		}
	}
	observer, end := newObserver(f.json)
	watched := newRunPage(hinting{observer, cmd}, f.page, f.out, page.TrackRun(spec, f.out, opts.TestSeed != nil))
	notes := newOwnerNotes(cmd, f.json, observer, spec.Data, f.out)
	watched.tell(&opts, notes)
	busy := gpuShare()
	report, err := runner.Run(cmd.Context(), spec, opts, watched)
	watched.end(err)
	end()
	switch {
	case errors.Is(err, runner.ErrComplete):
		f.unused(cmd, "the run is complete", "export-data")
		if !spec.Data.Drawn() {
			f.unused(cmd, "the run is complete", "data")
		}
		more := "; 'dploda sample' draws more images from it, at no cost in ε"
		if report.Direct {
			more = ""
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%s is complete: read %s%s\n", f.out, filepath.Join(f.out, "share", "report.json"), more)
	case errors.Is(err, context.Canceled):
		err = sayStopped(cmd, "the same command goes on from the last checkpoint in "+f.out)
		if disk.Exists(f.out, "private", rundir.PartsFolder+"-"+rundir.StageSample) {
			f.note(cmd, "with --finish it ends the sampling, and reports on the images that are there")
		}
		return err
	case err != nil:
		return notes.redact(err)
	case busy != nil && !spec.Workers.Processes: // whose work this process does not see
		f.note(cmd, fmt.Sprintf("the GPU was busy for %.0f%% of the run", 100*busy()))
	}
	whole, err := clearShare(cmd, f.out)
	if err != nil {
		return err
	}
	if !whole {
		return f.show(cmd, report, report.SummaryOfAltered(f.out))
	}
	return f.show(cmd, report, report.Summary(f.out))
}

// tellOfUnits tells the owner of private images, before a run, whose they are.
func tellOfUnits(cmd *cobra.Command, asJSON bool, spec *config.RunSpec, data string) {
	observer, end := newObserver(asJSON)
	defer end()
	notes := newOwnerNotes(cmd, asJSON, observer, spec.Data, "")
	for _, text := range inputs.ForeseeUnits(spec.Data, data) {
		notes.tell(text)
	}
}

// Why flags have no effect, where several commands say so.
const (
	drawnImages = "the config's images are drawn by code"
	noDomain    = "images declared public are charged to no data domain"
)

func newRun() *cobra.Command {
	var f runFlags
	var data string
	cmd := &cobra.Command{
		Use:   "run CONFIG",
		Short: "Train on private images and generate synthetic ones",
		Long: `run carries out a config of 'dploda init': it learns from the images under differential privacy,
draws synthetic ones, and writes them with a report and the privacy statement to share/ in the run's
folder. Publish nothing else. Run it again to resume where it was stopped.`,
		Args: oneArg("the config file, for example examples/default.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := config.LoadRun(args[0])
			if err != nil {
				return terminal.Usage(err)
			}
			data = f.dataFolder(cmd, data, spec.Data)
			if !cmd.Flags().Changed("out") {
				f.out = defaultOut(args[0])
			}
			f.tellPlace(cmd, "base", spec.Base, spec.Data.Beside)
			if data == "" {
				f.tellPlace(cmd, "data.folder", spec.Data.Folder, spec.Data.Beside)
			}
			spec, base, err := f.tuneForFolder(cmd, spec, f.out)
			if err != nil {
				return err
			}
			return f.run(cmd, spec, runner.RunOptions{Data: data, Base: base})
		},
	}
	f.register(cmd, "")
	cmd.Flags().Lookup("out").Usage = "the run's folder (default run/NAME for a config file NAME.yaml)"
	cmd.Flags().StringVar(&data, "data", "", "folder of the images (default for private ones: $DPLODA_DATA_DIR)")
	return cmd
}

// tuneForFolder downloads a config's models, and returns the config of the run in out and where its base lies.
func (o output) tuneForFolder(cmd *cobra.Command, spec *config.RunSpec, out string) (_ *config.RunSpec, base string, err error) {
	spec.Data.RecoverLists(filepath.Join(out, "private")) // where 'checkpoint restore' puts them
	base = disk.Find(spec.Base, spec.Data.Beside)
	if err := o.downloadForRun(cmd, &base, &spec.Evaluate); err != nil {
		return nil, "", err
	}
	if err := o.downloadGuide(cmd, spec); err != nil {
		return nil, "", err
	}
	if spec, err = draft.TuneForFolder(spec, base, out); err != nil {
		return nil, "", terminal.Usage(err)
	}
	return spec, base, nil
}

// tellPlace says which one is taken where what a config names is here, and another beside the config.
func (o output) tellPlace(cmd *cobra.Command, key, path, folder string) {
	beside := disk.Join(folder, path)
	here, err1 := os.Stat(path)
	there, err2 := os.Stat(beside)
	if filepath.IsAbs(path) || err1 != nil || err2 != nil || os.SameFile(here, there) {
		return
	}
	o.note(cmd, fmt.Sprintf("%s: %s is taken from here, and %s beside the config is another one", key, path, beside))
}
