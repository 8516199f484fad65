package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/network/admin"
)

// healthTimeout is shorter than what container runtimes allow a probe.
const healthTimeout = 4 * time.Second

func newHealth() *cobra.Command {
	var address string
	var ready bool
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check the liveness or readiness of a local coordinator or worker",
		Long: `health asks the admin port of a running coordinator or worker. It exits 0 when
the process is alive (with --ready: when it could do its work now), else it says
what is wrong and exits 1. Probes of containers call it.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), healthTimeout)
			defer cancel()
			path := "/livez"
			if ready {
				path = "/readyz"
			}
			return admin.Query(ctx, address, path)
		},
	}
	cmd.Flags().StringVar(&address, "admin", admin.CoordinatorAddress, "the process's admin port; a worker's is "+admin.WorkerAddress)
	cmd.Flags().BoolVar(&ready, "ready", false, "ask for readiness instead of life")
	return cmd
}
