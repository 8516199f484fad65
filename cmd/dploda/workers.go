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
		}), &in, workersNamed(true)),
		newRequireProof())
	return cmd
}

func newRequireProof() *cobra.Command {
	var f clusterFlags
	cmd := clusterCommand("require-proof", "Admit to private jobs only workers that prove they hold the images", noArgs, &f, func(cmd *cobra.Command, c *api.Client, _ []string) error {
		if err := c.RequireProof(cmd.Context()); err != nil {
			return err
		}
		return f.show(cmd, map[string]bool{"proof_required": true}, "every worker must now prove that it holds a job's private images\n")
	})
	cmd.Long = `require-proof is the last step in upgrading a cluster that a release before 0.4.0 started; later
ones require the proof from the start. It takes effect at once and cannot be undone. Workers before
0.4.0 then serve only public jobs, and such coordinators are refused.`
	return cmd
}
