package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// leaderTimeout is how long a command waits for a cluster between two leaders.
const leaderTimeout = 15 * time.Second

// clusterFlags say which cluster a command speaks with, and as whom.
type clusterFlags struct {
	addresses []string
	identity  string
	output
}

func clusterFromEnvironment() []string {
	if env := os.Getenv("DPLODA_CLUSTER"); env != "" {
		return strings.Split(env, ",")
	}
	return nil
}

func (f *clusterFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	f.registerAddress(cmd)
}

// registerAddress adds --cluster and --identity.
func (f *clusterFlags) registerAddress(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringSliceVar(&f.addresses, "cluster", clusterFromEnvironment(), "HOST:PORT of coordinators, one is enough (default $DPLODA_CLUSTER)")
	flags.StringVar(&f.identity, "identity", os.Getenv("DPLODA_IDENTITY"), "folder of the operator's certificate and key (default $DPLODA_IDENTITY)")
}

// connect reads the identity and returns a client; the caller calls the function
// at its end.
func (f *clusterFlags) connect(cmd *cobra.Command) (*api.Client, *certs.Identity, func(), error) {
	switch {
	case len(f.addresses) == 0:
		return nil, nil, nil, terminal.Usage(errors.New("--cluster is missing: give HOST:PORT of a coordinator, or set DPLODA_CLUSTER"))
	case f.identity == "":
		return nil, nil, nil, terminal.Usage(errors.New("--identity is missing: give the folder of an operator's certificate (see 'dploda certs issue'), or set DPLODA_IDENTITY"))
	}
	id, err := certs.Load(f.identity)
	if err != nil {
		return nil, nil, nil, terminal.Usage(fmt.Errorf("--identity: %w", err))
	}
	client, end, err := f.newClient(id, func(reason string) { fmt.Fprintf(cmd.ErrOrStderr(), "waiting: %s\n", reason) })
	if err != nil {
		return nil, nil, nil, terminal.Usage(fmt.Errorf("--cluster: %w", err))
	}
	return client, id, end, nil
}

func (f *clusterFlags) newClient(id *certs.Identity, waiting func(reason string)) (_ *api.Client, end func(), _ error) {
	http := peer.NewClient(id, "")
	client, err := api.NewClient(api.ClientOptions{Addresses: f.addresses, RememberIn: f.identity, HTTP: http, Patience: leaderTimeout, Waiting: waiting})
	return client, http.CloseIdleConnections, err
}

// everywhere are the addresses of all coordinators, or of those that were given if the cluster
// does not tell.
func (f *clusterFlags) everywhere(ctx context.Context, c *api.Client) (addresses []string) {
	s, err := c.Status(ctx)
	if err != nil || len(s.Replicas) == 0 {
		return f.addresses
	}
	for _, r := range s.Replicas {
		addresses = append(addresses, r.Address)
	}
	return addresses
}

// clusterCommand is a command that asks a cluster one thing.
func clusterCommand(use, short string, args cobra.PositionalArgs, f *clusterFlags, run func(cmd *cobra.Command, c *api.Client, args []string) error) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Args: args,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, _, end, err := f.connect(cmd)
			if err != nil {
				return err
			}
			defer end()
			return run(cmd, c, args)
		},
	}
	f.register(cmd)
	return cmd
}

// jobCommand is a clusterCommand on the job that its argument names; a shell completes those in these states.
func jobCommand(use, short string, f *clusterFlags, run func(cmd *cobra.Command, c *api.Client, j api.Job) error, states ...jobs.State) *cobra.Command {
	return completing(clusterCommand(use, short, oneArg(jobArg), f, func(cmd *cobra.Command, c *api.Client, args []string) error {
		j, err := c.Job(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return run(cmd, c, j)
	}), f, jobsIn(states...))
}

const jobArg = "the name of a job, its id or that one's first digits (see 'dploda jobs')"
