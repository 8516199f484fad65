package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
)

func newWorkers() *cobra.Command {
	var list, out, in clusterFlags
	cmd := clusterCommand("workers", "List the workers; keep one out of the cluster, or let it in again", noArgs, &list, func(cmd *cobra.Command, c *api.Client, _ []string) error {
		s, err := c.Status(cmd.Context())
		if err != nil {
			return err
		}
		return list.show(cmd, s.Workers, workersTable(s))
	})
	const which = "the name of a worker (see 'dploda workers')"
	cmd.AddCommand(
		completing(clusterCommand("evict NAME", "Keep a worker out until it is readmitted", oneArg(which), &out, func(cmd *cobra.Command, c *api.Client, args []string) error {
			if err := c.Evict(cmd.Context(), args[0]); err != nil {
				return err
			}
			return out.show(cmd, map[string]string{"evicted": args[0]}, fmt.Sprintf("worker %s is kept out; 'dploda workers readmit %s' lets it in again\n", args[0], args[0]))
		}), &out, workersNamed(false)),
		completing(clusterCommand("readmit NAME", "Let an evicted worker in again", oneArg(which), &in, func(cmd *cobra.Command, c *api.Client, args []string) error {
			if err := c.Readmit(cmd.Context(), args[0]); err != nil {
				return err
			}
			return in.show(cmd, map[string]string{"readmitted": args[0]}, fmt.Sprintf("worker %s may join again\n", args[0]))
		}), &in, workersNamed(true)))
	return cmd
}
