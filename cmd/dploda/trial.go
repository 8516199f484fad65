package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/command/demo"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/loopback"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

const mostTrialWorkers = 64

func newClusterTrial() *cobra.Command {
	var t trial
	var address string
	cmd := &cobra.Command{
		Use:   "trial [CONFIG]",
		Short: "Try a cluster on this machine: three coordinators, workers and a job",
		Long: `trial starts three coordinators and some workers as processes of this machine, and gives
them a job: CONFIG, or the demo. It prints the address of the cluster's page and how to kill
a node, which it restarts ten seconds later. Ctrl-C ends all.

The folder keeps certificates, ledger and logs, and the same command goes on with them.`,
		Args: atMostOneArg("the config file"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if t.workers < 1 || t.workers > mostTrialWorkers {
				return terminal.Usage(fmt.Errorf("--workers is %d; give 1 to %d", t.workers, mostTrialWorkers))
			}
			if t.address, err = cluster.ParseAddress(address); err != nil || !net.ParseIP(t.address.Host).IsLoopback() {
				return terminal.Usage(fmt.Errorf("--address is %q; give a loopback address and a port, such as 127.0.0.1:7410", address))
			}
			if t.folder, err = filepath.Abs(t.folder); err != nil {
				return err
			}
			t.out = cmd.OutOrStdout()
			return runTrial(cmd, &t, optional(args))
		},
	}
	flags := cmd.Flags()
	flags.IntVar(&t.workers, "workers", 3, "how many workers to start")
	flags.StringVar(&t.folder, "out", "run/trial", "folder of the nodes and of the job's share/")
	flags.StringVar(&address, "address", "127.0.0.1:7410", "loopback address of the first coordinator; the others' ports are 10 and 20 higher")
	return cmd
}

func runTrial(cmd *cobra.Command, t *trial, config string) error {
	if err := t.plan(); err != nil {
		return err
	}
	var nodes sync.WaitGroup
	defer nodes.Wait()
	ctx, fail := context.WithCancelCause(cmd.Context())
	defer fail(nil)
	for _, n := range t.nodes {
		nodes.Go(func() { fail(t.supervise(ctx, n)) })
	}
	err := showTrial(ctx, cmd, t, config)
	if cmd.Context().Err() != nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// showTrial serves the page and follows the job, until ctx ends.
func showTrial(ctx context.Context, cmd *cobra.Command, t *trial, config string) error {
	f := clusterFlags{addresses: t.coordinators, identity: t.identity(trialOperator)}
	c, _, end, err := f.connect(cmd)
	if err != nil {
		return err
	}
	defer end()
	leader, err := t.awaitReady(ctx, c)
	if err != nil {
		return err
	}
	door, err := loopback.Open(anyPage, clusterPages(c))
	if err != nil {
		return err
	}
	fmt.Fprintf(t.out, "3 coordinators and %s run; their logs are in %s. Ctrl-C ends all.\n\nWatch them at %s\nor, in another terminal:\n\n  %s\n  dploda status --watch\n\nKill any one; the job goes on:\n\n%s\n",
		terminal.Count(t.workers, "worker"), t.nodesFolder(), door.Address(), exportLine(f.addresses, f.identity), t.killLines(leader))
	if err = t.runJob(ctx, cmd, c, config); err == nil {
		fmt.Fprintln(t.out, "The cluster takes further jobs until Ctrl-C.")
		<-ctx.Done()
	}
	return errors.Join(err, closePage(door))
}

// trialStart is how long a trial's nodes may take to find each other.
const trialStart = 3 * time.Minute

// awaitReady returns the leader once all nodes take part.
func (t *trial) awaitReady(ctx context.Context, c *api.Client) (leader string, err error) {
	ctx, cancel := context.WithTimeout(ctx, trialStart)
	defer cancel()
	for clock.Sleep(ctx, 200*time.Millisecond) == nil {
		s, _ := c.Status(ctx) // empty until a coordinator listens
		ready := 0
		for _, r := range s.Replicas {
			if r.Role == api.Leads || r.Role == api.Follows {
				ready++
			}
		}
		if ready+len(s.Workers) >= len(t.nodes) {
			return s.Leader, nil
		}
	}
	return "", fmt.Errorf("the nodes have not found each other within %v: see their logs in %s", trialStart, t.nodesFolder())
}

// runJob submits the config to a new trial, and follows a job that an earlier one left unfinished.
func (t *trial) runJob(ctx context.Context, caller *cobra.Command, c *api.Client, config string) error {
	list, err := c.Jobs(ctx)
	if err != nil {
		return err
	}
	var cmd *cobra.Command
	var args []string
	switch {
	case len(list) == 0:
		if config == "" {
			if config, err = t.writeDemo(); err != nil {
				return err
			}
		}
		cmd, args = newSubmit(), []string{config, "--wait"}
	case list[0].State == jobs.Queued || list[0].State == jobs.Running:
		cmd, args = newWait(), []string{list[0].Job.String()}
	default:
		fmt.Fprintf(t.out, "This folder's job has ended before: %s. 'dploda submit' gives the cluster another.\n", jobName(list[0]))
		return nil
	}
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetOut(caller.OutOrStdout())
	cmd.SetErr(caller.ErrOrStderr())
	cmd.SetArgs(append(args, "--out", t.folder, "--cluster", strings.Join(t.coordinators, ","), "--identity", t.identity(trialOperator)))
	return cmd.ExecuteContext(ctx)
}

func (t *trial) writeDemo() (path string, err error) {
	spec, err := demo.Spec()
	if err != nil {
		return "", err
	}
	path = filepath.Join(t.nodesFolder(), "demo.yaml")
	return path, os.WriteFile(path, spec.Resolved(), 0o644)
}
