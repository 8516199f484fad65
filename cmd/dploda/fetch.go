package main

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func newFetch() *cobra.Command {
	var f resultFlags
	cmd := jobCommand("fetch JOB", "Download a completed job's shareable results", &f.clusterFlags,
		func(cmd *cobra.Command, c *api.Client, j api.Job) error {
			f.out = cmp.Or(f.out, filepath.Join("run", j.Name))
			if !j.State.Ended() {
				return fmt.Errorf("%s %s; its results can be fetched once it is complete", jobName(j), stateText(j))
			}
			if err := outcome(j); err != nil {
				return err
			}
			return f.fetch(cmd, c, j)
		}, jobs.Completed)
	cmd.Long = `fetch writes the share/ of a job that is complete into --out, as 'dploda submit
--wait' does: every archive is checked against its hash in the cluster's log.`
	cmd.Flags().StringVar(&f.out, "out", "", "where to write share/ (default run/NAME of the job)")
	return cmd
}
