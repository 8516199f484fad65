package main

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// completionTime is how long somebody who pressed Tab waits for a cluster.
const completionTime = 2 * time.Second

// completing lets a shell complete the one argument of a command, from what the cluster says.
func completing(cmd *cobra.Command, f *clusterFlags, words func(context.Context, *api.Client) []cobra.Completion) *cobra.Command {
	cmd.ValidArgsFunction = func(cmd *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
		c, _, end, err := f.connect(cmd)
		if err != nil || len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer end()
		ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
		defer cancel()
		return words(ctx, c), cobra.ShellCompDirectiveNoFileComp
	}
	return cmd
}

// jobsIn are the ids and names of jobs in these states; none given: all.
func jobsIn(states ...jobs.State) func(context.Context, *api.Client) []cobra.Completion {
	return func(ctx context.Context, c *api.Client) (words []cobra.Completion) {
		list, _ := c.Jobs(ctx) // without an answer there is nothing to complete
		for _, j := range list {
			if len(states) == 0 || slices.Contains(states, j.State) {
				words = append(words, cobra.CompletionWithDesc(j.Name, j.Job.Short()+", "+stateText(j)), cobra.CompletionWithDesc(j.Job.Short(), j.Name+" "+stateText(j)))
			}
		}
		return words
	}
}

// workersNamed are the names of the workers that are evicted, or of those that are not.
func workersNamed(evicted bool) func(context.Context, *api.Client) []cobra.Completion {
	return func(ctx context.Context, c *api.Client) (words []cobra.Completion) {
		s, _ := c.Status(ctx)
		for _, w := range s.Workers {
			if (w.State == api.WorkerEvicted) == evicted {
				words = append(words, cobra.CompletionWithDesc(w.Name, w.State))
			}
		}
		return words
	}
}

func replicaIDs(ctx context.Context, c *api.Client) (words []cobra.Completion) {
	s, _ := c.Status(ctx)
	for _, r := range s.Replicas {
		words = append(words, cobra.CompletionWithDesc(r.ID, r.Role+" at "+r.Address))
	}
	return words
}
