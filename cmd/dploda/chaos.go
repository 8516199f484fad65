package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/command/chaos"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

func newChaos() *cobra.Command {
	o := chaos.Options{Config: chaos.DefaultJob}
	var job string
	var f output
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Inject faults into a temporary local cluster and check its invariants",
		Long: `chaos starts a cluster of processes of this program on this machine, gives it a
job on public data again and again, and meanwhile kills, freezes, cuts off and
wipes its processes at random, or takes their images away. After every job it
compares ledgers, releases and results. It ends with 1 at the first check that
fails, and keeps states and logs.

With --sites it takes so many sites through joint runs, as 'dploda sites trial' does,
and disturbs them, their links and their relay.

The choices are a function of --seed. Linux only; see docs/audit.md#chaos-testing.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			program, err := exec.LookPath(os.Args[0])
			if err == nil {
				program, err = filepath.Abs(program)
			}
			if err != nil {
				return err
			}
			o.Program = program
			// Workers that share a GPU are refused, and what is tested is not the device.
			if err := os.Setenv(choice.Variable, "cpu"); err != nil {
				return err
			}
			if cmd.Flags().Changed("sites") {
				if o.Sites < 2 || o.Sites > config.MaxSites {
					return terminal.Usage(fmt.Errorf("--sites must lie from 2 to %d, not %d", config.MaxSites, o.Sites))
				}
				f.unused(cmd, "--sites starts no cluster", "coordinators", "workers", "job")
			} else if job != "" {
				content, err := os.ReadFile(job)
				if err != nil {
					return terminal.Usage(fmt.Errorf("--job: %w", err))
				}
				o.Config = string(content)
			}
			throwAway := ""
			if o.Out == "" {
				if throwAway, err = os.MkdirTemp("", "dploda-chaos-"); err != nil {
					return err
				}
				o.Out = filepath.Join(throwAway, "out")
			} else if _, err := os.Stat(o.Out); err == nil {
				return terminal.Usage(fmt.Errorf("--out: %s exists; name a new folder", o.Out))
			}
			o.Say = func(text string) { fmt.Fprintln(cmd.ErrOrStderr(), text) }
			report, err := chaos.Run(cmd.Context(), o)
			if report == nil {
				return err
			}
			err = errors.Join(err, f.show(cmd, report, report.Text()))
			if err == nil && throwAway != "" {
				err = os.RemoveAll(throwAway)
			}
			return err
		},
	}
	flags := cmd.Flags()
	flags.Uint64Var(&o.Seed, "seed", 1, "of the random choices and of the jobs")
	flags.DurationVar(&o.Duration, "duration", 5*time.Minute, "how long jobs are begun")
	flags.IntVar(&o.Coordinators, "coordinators", 3, "number of coordinators")
	flags.IntVar(&o.Workers, "workers", 3, "number of workers")
	flags.IntVar(&o.Sites, "sites", 0, "disturb joint runs of so many sites, in the place of a cluster")
	flags.StringVar(&o.Out, "out", "", "a new folder for states and logs (default: a temporary one, deleted if all is right)")
	flags.StringVar(&job, "job", "", "the config of another job; its data must be public")
	flags.StringSliceVar(&o.Faults, "faults", nil, "only these faults, such as wipe,no-images; jobs go on until each has struck a coordinator or a site")
	flags.BoolVar(&f.json, "json", false, "print the report as JSON")
	return cmd
}
