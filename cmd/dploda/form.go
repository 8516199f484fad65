package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/kube"
	"github.com/dploda/dploda/internal/format/terminal"
)

func newClusterForm() *cobra.Command {
	var f clusterFlags
	cmd := clusterCommand("form", "Begin the ledger of a new cluster whose coordinators are waiting", noArgs, &f,
		func(cmd *cobra.Command, c *api.Client, _ []string) error {
			if err := c.Form(cmd.Context()); err != nil {
				return err
			}
			return f.show(cmd, struct{}{}, "the cluster is formed, with an empty ledger\n")
		})
	cmd.Long = `form begins a new cluster, once. Start all its coordinators with 'dploda coordinator --join'
first. It is refused if one of them has a ledger, and fails if one does not answer.

The new ledger is empty. If a cluster has lost all its disks, restore a checkpoint instead,
or the budget that was spent is forgotten. Never put this command into a start-up script.`
	return cmd
}

func newClusterKubernetes() *cobra.Command {
	var setup kube.Setup
	cmd := &cobra.Command{
		Use:   "kubernetes --coordinators ADDRESSES",
		Short: "Make the Secrets of an installation in Kubernetes; the Helm chart runs this",
		Long: `kubernetes runs in a pod. If its namespace has no identities, it makes an authority, issues
them, and forms the cluster. Later it only adds the Secrets that are missing, and never forms
a cluster again.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(setup.Coordinators) == 0 {
				return terminal.Usage(errors.New("--coordinators is missing: give POD.SERVICE:PORT of each"))
			}
			var err error
			setup.Secrets, err = kube.OwnSecrets()
			if err != nil {
				return err
			}
			setup.Scratch, err = os.MkdirTemp("", "dploda-keys")
			if err != nil {
				return fmt.Errorf("there is no folder for the keys: %w", err)
			}
			defer os.RemoveAll(setup.Scratch)
			setup.Out = cmd.OutOrStdout()
			return setup.Run(cmd.Context())
		},
	}
	cmd.Flags().StringSliceVar(&setup.Coordinators, "coordinators", nil, "POD.SERVICE:PORT of all coordinators")
	return cmd
}
