package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/command/compare"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// measureMethod is how long compare measures the machine for each method.
const measureMethod = 2 * time.Second

type compareFlags struct {
	clusterFlags
	out, data, state string
	dryRun, measure  bool
	sweep            []string
	seeds            string
	tuneAdapters     bool
}

func newCompare() *cobra.Command {
	var f compareFlags
	cmd := &cobra.Command{
		Use:   "compare CONFIG",
		Short: "Compare methods, or values of any keys of a run",
		Long: `compare runs a grid over seeds, and writes tables, plots and a page. CONFIG is a run's
config with --sweep or --seeds, or else lists methods and ε itself. It says first
what that costs in hours and, for private images, in ε: each cell is a run that is
charged to the data domain, and none begins unless there is room for all. Cells that are
done are kept, also when the grid grows; the same command goes on after a stop, a kill or
a cell's failure. With --cluster the cells are its jobs.

The exit code is 1 if a cell's run failed. The file and its rule: docs/evaluation.md#comparing-methods.`,
		Args: oneArg("a run's config or a comparison's, for example examples/compare-mnist.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error { return f.compare(cmd, args[0]) },
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&f.sweep, "sweep", nil, "a key of the run and its values, such as adapter.rank=2,4,8; repeat it for all combinations")
	flags.StringVar(&f.seeds, "seeds", "3", "the number of runs for each combination of a sweep, or their seeds, as in 42,43,44 or [42]")
	flags.BoolVar(&f.tuneAdapters, "tune-adapters", false, "let the adapters' rank and layers follow each ε, as in single runs")
	flags.StringVar(&f.out, "out", "", "the comparison's folder (default run/NAME for a file NAME.yaml)")
	flags.StringVar(&f.data, "data", "", "folder of the images, here or on the cluster's machines (default for private ones: $DPLODA_DATA_DIR)")
	flags.StringVar(&f.state, "state", "", "the site's state folder with ledger and secrets (default $XDG_STATE_HOME/dploda)")
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the grid and what it costs, and stop")
	flags.BoolVar(&f.measure, "measure", true, "measure this machine for some seconds a method; =false prints no hours")
	watchRepeats(cmd)
	return cmd
}

func (f *compareFlags) compare(cmd *cobra.Command, path string) error {
	spec, err := f.load(cmd, path)
	if err != nil {
		return terminal.Usage(err)
	}
	f.tellOverrides(cmd, spec.Overrides)
	f.data = f.dataFolder(cmd, f.data, spec.Data)
	if _, err := f.download(cmd, &spec.Base, hub.Base); err != nil {
		return err
	}
	if f.out = cmp.Or(f.out, defaultOut(path)); spec.Sweep != nil && !cmd.Flags().Changed("out") {
		f.out += "-sweep" // the other is the run's own
	}
	observer, end := newObserver(f.json)
	end = sync.OnceFunc(end)
	defer end()
	notes := newOwnerNotes(cmd, f.json, observer, spec.Data, f.out)
	site, leave, err := f.site(cmd, spec, path, observer, notes)
	if err != nil {
		return err
	}
	defer leave()
	options := compare.Options{TuneAdapters: f.tuneAdapters, Fetch: f.fetcher(cmd)}
	if f.measure {
		options.Measure = measureMethod
	}
	observer.Stage("calibrate the settings")
	grid, err := compare.New(cmd.Context(), spec, f.out, options)
	if err != nil {
		return err
	}
	if f.dryRun {
		end()
		return f.showPlan(cmd, grid, site)
	}
	results, err := grid.Run(cmd.Context(), site, observer, func(p *compare.Plan) { observer.Note(strings.TrimSpace(p.Cost())) })
	end()
	if err == nil && !spec.Data.Public {
		if _, err := clearShare(cmd, f.out); err != nil {
			return err
		}
	}
	return f.showResults(cmd, results, adviseOnOtherImages(notes.redact(err), spec.Data.Public))
}

// adviseOnOtherImages adds the ways on to a compare.OtherImagesError, the free ones first.
func adviseOnOtherImages(err error, public bool) error {
	if _, other := errors.AsType[*compare.OtherImagesError](err); !other {
		return err
	}
	if public {
		return fmt.Errorf("%w: restore that, or choose another folder with --out", err)
	}
	return fmt.Errorf("%w: restore that. If you have erased a patient's images, record that with 'dploda domain withdraw', "+
		"and repeat this command. Another folder, with --out, spends ε on every cell again", err)
}

func (f *compareFlags) load(cmd *cobra.Command, path string) (*config.CompareSpec, error) {
	if len(f.sweep) > 0 || cmd.Flags().Changed("seeds") {
		return config.LoadSweep(path, f.sweep, f.seeds)
	}
	spec, err := config.LoadCompare(path)
	if _, notRun := config.LoadRun(path); err != nil && notRun == nil {
		return nil, fmt.Errorf("%s is a run's config: say what to compare, such as --sweep adapter.rank=2,4,8", path)
	}
	return spec, err
}

// fetcher downloads the published models that runs name. It asks for each once, since that hashes its files.
func (f *compareFlags) fetcher(cmd *cobra.Command) func(*config.RunSpec) error {
	folders := map[string]string{}
	fetch := func(name *string, files hub.FileSet) (err error) {
		if _, known := folders[*name]; !known {
			folder := *name
			_, err = f.download(cmd, &folder, files)
			folders[*name] = folder
		}
		*name = folders[*name]
		return err
	}
	return func(r *config.RunSpec) error {
		if err := refuseHubFeatures(r.Evaluate); err != nil && f.onCluster() {
			return err
		}
		r.EncoderFolder = disk.Find(r.Encoder(), r.Data.Beside)
		if err := fetch(&r.EncoderFolder, hub.Transformer); err != nil {
			return fmt.Errorf("the guide's encoder, which a comparison's file turns off with 'encoder: none': %w", err)
		}
		return cmp.Or(fetch(&r.Base, hub.Base), fetch(&r.Evaluate.Features, hub.Encoder))
	}
}

// onCluster reports that a cluster is named. --state names this machine whatever the environment says.
func (f *compareFlags) onCluster() bool { return len(f.addresses) > 0 && f.state == "" }

// site is the cluster or this machine.
func (f *compareFlags) site(cmd *cobra.Command, spec *config.CompareSpec, path string, observer watch.Observer, notes *ownerNotes) (_ compare.Site, leave func(), err error) {
	if f.state != "" && cmd.Flags().Changed("cluster") {
		return nil, nil, terminal.Usage(errors.New("--state names this machine's ledger and --cluster a cluster's: give one of them"))
	}
	if !f.onCluster() {
		options := runner.RunOptions{Data: f.data, State: f.state, Owner: notes.tell}
		return compare.Machine{Data: spec.Data, Options: options}, func() {}, nil
	}
	if f.data != "" && !filepath.IsAbs(f.data) {
		return nil, nil, terminal.Usage(fmt.Errorf("%s is a folder of the cluster's machines, which do not know this one's: give its whole path there with --data", f.data))
	}
	client, _, leave, err := f.connect(cmd)
	if err != nil {
		return nil, nil, err
	}
	observer.Note("the cells are jobs of the cluster at " + strings.Join(f.addresses, ", "))
	return &clusterSite{client: client, spec: spec, file: path, data: f.data, jobs: map[string]api.Job{}, uploaded: map[string]string{}}, leave, nil
}

func (f *compareFlags) showPlan(cmd *cobra.Command, grid *compare.Grid, site compare.Site) error {
	plan, err := grid.Plan(cmd.Context(), site)
	if err != nil {
		return err
	}
	text := plan.Text()
	if b := plan.Budget; b != nil && b.Refusal != "" {
		text += "it would be refused: " + b.Refusal + "\n"
	}
	return f.show(cmd, plan, text)
}

// showResults shows what there is, also of a comparison that ended early with an error.
func (f *compareFlags) showResults(cmd *cobra.Command, r *compare.Results, ended error) error {
	stopped := errors.Is(ended, context.Canceled)
	if ended != nil && !stopped {
		return ended
	}
	if r != nil { // of private images there are none until all cells are done
		if err := f.show(cmd, r, fmt.Sprintf("%s\nlook at %s\n", r.Text(), filepath.Join(f.out, "share", compare.PageFile))); err != nil {
			return err
		}
	}
	switch {
	case stopped:
		writeEvent(map[string]any{"event": "stopped"})
		f.note(cmd, "stopped; the same command goes on in "+f.out+", and jobs that a cluster has go on by themselves")
		return errStopped
	case r.Failed > 0:
		return fmt.Errorf("%s failed, as said above; the same command goes on with what failed", terminal.Count(r.Failed, "cell"))
	}
	return nil
}
