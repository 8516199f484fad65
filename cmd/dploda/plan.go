package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/disk"
)

// measureTime is how long plan measures the machine.
const measureTime = 10 * time.Second

func newPlan() *cobra.Command {
	var f siteFlags
	var epsilons, cluster, board string
	var measure bool
	var o forecast.Options
	cmd := &cobra.Command{
		Use:   "plan CONFIG [--epsilon 1,3,8,10] [--cluster 4x16]",
		Short: "Estimate a config's noise, time and memory at several ε",
		Long: `plan prints for each ε the ratio of noise to signal, the time on this machine and on a cluster, the
memory, and a sentence of advice. Steps and batch stay those of the config; the noise is calibrated
to each ε. It measures this machine for about 10 seconds on random images. Of the private files it
reads only the table of units, to tell the owner how many there are. With DPLODA_CLUSTER set and
without --state, it asks that cluster whether its budget allows the run. It also writes the report's
first page as it will be, for an ethics board to read before any ε is spent.

What the figures mean: docs/planning.md.`,
		Args: oneArg("the config file, for example examples/default.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var err error
			if o.Epsilons, err = parseEpsilons(epsilons); err != nil {
				return terminal.Usage(err)
			}
			if cluster != "" {
				c, err := forecast.ParseCluster(cluster)
				if err != nil {
					return terminal.Usage(err)
				}
				if !measure {
					return terminal.Usage(fmt.Errorf("--cluster is estimated from what this machine does; it needs --measure"))
				}
				o.Cluster = &c
			}
			spec, err := config.LoadRun(args[0])
			if err != nil {
				return terminal.Usage(err)
			}
			data := f.dataFolder(cmd, "", spec.Data)
			spec.Base = disk.Find(spec.Base, spec.Data.Beside)
			if err := f.downloadForRun(cmd, &spec.Base, &spec.Evaluate); err != nil {
				return err
			}
			if err := f.downloadGuide(cmd, spec); err != nil {
				return err
			}
			if spec, err = draft.Tune(spec, spec.Base); err != nil {
				return terminal.Usage(err)
			}
			f.tellOverrides(cmd, spec.Overrides)
			if o.State = f.state; f.state == "" {
				o.Ledger = environmentsLedger(cmd, spec)
			}
			if spec.Data.Public {
				f.unused(cmd, noDomain, "state")
			}
			if measure {
				o.Measure = measureTime
			}
			forecast, err := forecast.New(cmd.Context(), spec, o)
			if err != nil {
				return err
			}
			if err := addBoardPage(forecast, spec, args[0], board); err != nil {
				return err
			}
			tellOfUnits(cmd, f.json, spec, data)
			return f.show(cmd, forecast, forecast.Text())
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&epsilons, "epsilon", "1,3,8,10", "the ε to compare, with commas between them")
	cmd.Flags().StringVar(&cluster, "cluster", "", "also estimate the time on MACHINESxTHREADS, for example 4x16")
	cmd.Flags().StringVar(&board, "board", "", "the file of the page for an ethics board, or none (default NAME.board.html beside NAME.yaml)")
	cmd.Flags().BoolVar(&measure, "measure", true, "measure this machine for about 10 seconds; =false prints no hours")
	return cmd
}

// mostEpsilons bounds a list: each takes a second to calibrate.
const mostEpsilons = 32

// parseEpsilons reads "1,3,8,10".
func parseEpsilons(text string) ([]float64, error) {
	parts := strings.Split(text, ",")
	if len(parts) > mostEpsilons {
		return nil, fmt.Errorf("--epsilon lists %d values; at most %d are compared", len(parts), mostEpsilons)
	}
	var list []float64
	for _, part := range parts {
		e, err := strconv.ParseFloat(strings.TrimSpace(part), 64)
		if err != nil || !(e > 0 && e <= 1000) {
			return nil, fmt.Errorf("--epsilon is %q; it takes numbers above 0 and at most 1000 with commas between them, for example 1,3,8,10", text)
		}
		list = append(list, e)
	}
	return list, nil
}
