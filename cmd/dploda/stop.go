package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func newStop() *cobra.Command {
	var f clusterFlags
	var finish bool
	cmd := jobCommand("stop JOB", "Stop a job; it can be resumed", &f,
		func(cmd *cobra.Command, c *api.Client, j api.Job) error {
			if finish {
				if _, err := c.FinishSampling(cmd.Context(), j.Job.String()); err != nil {
					return err
				}
				return f.show(cmd, j, jobName(j)+" ends its sampling, and completes with the images that it has\n")
			}
			j, err := c.Stop(cmd.Context(), j.Job.String())
			if err != nil {
				return err
			}
			text := fmt.Sprintf("%s is stopped", jobName(j))
			if j.State == jobs.Stopping {
				text = fmt.Sprintf("%s stops after its step", jobName(j))
			}
			if j.Kind == jobs.Run && j.Run != "" {
				text += "; its run keeps what it reserved of its budget, and 'dploda start " + j.Job.Short() + "' goes on with it"
			}
			return f.show(cmd, j, text+"\n")
		}, jobs.Queued, jobs.Running)
	cmd.Flags().BoolVar(&finish, "finish", false, "end only the sampling, for good: the job completes with the images that it has")
	return cmd
}

func newStart() *cobra.Command {
	var f clusterFlags
	return jobCommand("start JOB", "Resume a stopped or failed job", &f,
		func(cmd *cobra.Command, c *api.Client, j api.Job) error {
			j, err := c.Start(cmd.Context(), j.Job.String())
			if err != nil {
				return err
			}
			return f.show(cmd, j, jobName(j)+" "+stateText(j)+"\n")
		}, jobs.StoppedAt, jobs.FailedEnd)
}

// jobName is a job as people are told of it.
func jobName(j api.Job) string { return fmt.Sprintf("job %s (%s)", j.Job.Short(), j.Name) }

// stateText is where a job is, in words.
func stateText(j api.Job) string {
	switch {
	case j.State == jobs.Queued && j.Position == 1:
		return "is next in the queue"
	case j.State == jobs.Queued:
		return fmt.Sprintf("is number %d in the queue", j.Position)
	case j.State == jobs.Running:
		return "runs"
	}
	return "is " + string(j.State)
}
