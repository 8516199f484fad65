package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
)

func newLogs() *cobra.Command {
	var f clusterFlags
	var follow bool
	cmd := jobCommand("logs JOB", "Print a job's log from all coordinators", &f,
		func(cmd *cobra.Command, c *api.Client, j api.Job) error {
			f.unused(cmd, "a log is text", "json")
			f.json = false
			id := j.Job.String()
			err := c.Logs(cmd.Context(), id, follow, cmd.OutOrStdout())
			if errors.Is(err, context.Canceled) {
				return errStopped
			}
			if err == nil && follow {
				if j, err = c.Job(cmd.Context(), id); err == nil {
					err = ending(j)
				}
			}
			return err
		})
	cmd.Long = `logs prints what the coordinators have written of a job, in the order of their clocks:
its stages, workers that came, were lost or could not go on, who led. With --follow it goes on
until the job ends, and ends with 0 only if the job is complete.`
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "go on until the job ends")
	cmd.Flags().Lookup("json").Hidden = true // a log is text
	return cmd
}
