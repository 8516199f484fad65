package main

import (
	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
)

func newJobs() *cobra.Command {
	var f clusterFlags
	return clusterCommand("jobs", "List the cluster's jobs, those that ended among them", noArgs, &f,
		func(cmd *cobra.Command, c *api.Client, _ []string) error {
			list, err := c.Jobs(cmd.Context())
			if err != nil {
				return err
			}
			return f.show(cmd, list, jobsTable(list, len(list)))
		})
}
