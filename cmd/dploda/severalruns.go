package main

import (
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/sampling"
)

// runsFlag keeps every value of a flag --run.
type runsFlag struct {
	pflag.Value
	all []string
}

func (r *runsFlag) Set(run string) error {
	r.all = append(r.all, run)
	return r.Value.Set(run)
}

// repeatRun lets a command's --run be given several times.
func repeatRun(cmd *cobra.Command) *runsFlag {
	flag := cmd.Flags().Lookup("run")
	runs := &runsFlag{Value: flag.Value}
	flag.Value = runs
	flag.Usage += "; repeat it for several runs, such as cohorts or sites, which are weighed by their released counts"
	return runs
}

// fromModels calls work on the files of several runs, which share the other flags in files.
func (f *sampleJobFlags) fromModels(cmd *cobra.Command, runs []string, files sampling.SharedFiles, out string,
	work func([]sampling.SharedFiles, watch.Observer) (summarized, error)) error {
	if f.onCluster(cmd) {
		return terminal.Usage(errors.New("--job and --cluster are for one run: several are drawn from on this machine"))
	}
	if files.Adapter != "" {
		return terminal.Usage(errors.New("'dploda sample --adapter' is for one run: each of several has its own adapter"))
	}
	all := make([]sampling.SharedFiles, len(runs))
	for i, run := range runs {
		all[i] = files
		all[i].Run = run
	}
	for i := 1; i < len(all); i++ {
		if err := f.downloadModels(cmd, &all[i]); err != nil {
			return err
		}
	}
	return f.fromModel(cmd, &all[0], out, func(obs watch.Observer) (summarized, error) { return work(all, obs) })
}
