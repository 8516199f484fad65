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
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/system/watch"
)

// measureMethod is how long compare measures the machine for each method.
const measureMethod = 2 * time.Second

type compareFlags struct {
	clusterFlags
	out, data, state string
	dryRun, measure  bool
}

func newCompare() *cobra.Command {
	var f compareFlags
	cmd := &cobra.Command{
		Use:   "compare CONFIG",
		Short: "Compare methods across ε and data set sizes",
		Long: `compare runs a grid of methods, ε, shares of the images and seeds, and writes tables,
plots and a page. It says first what that costs in hours and, for private images, in ε:
each cell is a run that is charged to the data domain, and none begins unless there is
room for all. Cells that are done are kept, also when the grid grows; the same command
goes on after a stop, a kill or a cell's failure. With --cluster the cells are its jobs.

The exit code is 1 if a cell's run failed. The file and its rule: docs/evaluation.md#comparing-methods.`,
		Args: oneArg("the comparison's file, for example examples/compare-mnist.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error { return f.compare(cmd, args[0]) },
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.out, "out", "", "the comparison's folder (default run/NAME for a file NAME.yaml)")
	flags.StringVar(&f.data, "data", "", "folder of the images, here or on the cluster's machines (default for private ones: $DPLODA_DATA_DIR)")
	flags.StringVar(&f.state, "state", "", "the site's state folder with ledger and secrets (default $XDG_STATE_HOME/dploda)")
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the grid and what it costs, and stop")
	flags.BoolVar(&f.measure, "measure", true, "measure this machine for some seconds a method; =false prints no hours")
	return cmd
}

func (f *compareFlags) compare(cmd *cobra.Command, path string) error {
	spec, err := config.LoadCompare(path)
	if err != nil {
		return terminal.Usage(err)
	}
	f.tellOverrides(cmd, spec.Overrides)
	f.data = f.dataFolder(cmd, f.data, spec.Data)
	if f.onCluster() {
		if err := refuseHubFeatures(spec.Evaluate); err != nil {
			return err
		}
	}
	if err := f.downloadForRun(cmd, &spec.Base, &spec.Evaluate); err != nil {
		return err
	}
	f.out = cmp.Or(f.out, defaultOut(path))
	observer, end := newObserver(f.json)
	end = sync.OnceFunc(end)
	defer end()
	notes := newOwnerNotes(cmd, f.json, observer, spec.Data, f.out)
	site, leave, err := f.site(cmd, spec, path, observer, notes)
	if err != nil {
		return err
	}
	defer leave()
	var measure time.Duration
	if f.measure {
		measure = measureMethod
	}
	observer.Stage("calibrate the settings")
	grid, err := compare.New(cmd.Context(), spec, f.out, measure)
	if err != nil {
		return err
	}
	if f.dryRun {
		end()
		return f.showPlan(cmd, grid, site)
	}
	results, err := grid.Run(cmd.Context(), site, observer, func(p *compare.Plan) { observer.Note(strings.TrimSpace(p.Cost())) })
	end()
	return f.showResults(cmd, results, notes.redact(err))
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
	return &clusterSite{client: client, spec: spec, file: path, data: f.data, jobs: map[string]api.Job{}}, leave, nil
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
