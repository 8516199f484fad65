package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/certs"
)

func newToken() *cobra.Command {
	return parent("token", "Make tokens with which workers join the cluster",
		newTokenCreate())
}

func newTokenCreate() *cobra.Command {
	var f clusterFlags
	var name string
	var valid time.Duration
	var samplingOnly, pool bool
	var count int
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Make a token for one worker and print it",
		Long: `create prints a token, with which one worker joins the cluster once. It is a
secret until then: whoever has it can join, and read the jobs' settings, bases and released
parameters. To work on a private job, the worker must also prove that it holds the images.

--sampling-only is for machines that may not see the images. Such a worker gets released
files alone: it draws synthetic images and computes 'dploda retrain'. Nobody checks what it draws.

--pool prints a token for any number of workers, such as an autoscaler's. It is valid while the
coordinators run with it in DPLODA_POOL_TOKEN. Give the workers the same variable, and --pool.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if pool {
				return showPoolToken(cmd, &f)
			}
			if valid < time.Second {
				return terminal.Usage(errors.New("--valid must be a second or more, such as 1h"))
			}
			if count < 1 || count > 1 && name != "" {
				return terminal.Usage(errors.New("--count must be 1 or more, and 1 with --name"))
			}
			c, id, end, err := f.connect(cmd)
			if err != nil {
				return err
			}
			defer end()
			create, who := c.CreateToken, "worker"
			if samplingOnly {
				create, who = c.CreateSamplingToken, "sampling-only worker"
			}
			var t api.Token
			for range count {
				t = api.NewToken(id.AuthorityKey())
				if err := create(cmd.Context(), t, name, valid); err != nil {
					return err
				}
				if err := f.show(cmd, map[string]string{"token": t.Reveal()}, t.Reveal()+"\n"); err != nil {
					return err
				}
			}
			shown := "TOKEN"
			if count == 1 && term.IsTerminal(int(os.Stderr.Fd())) { // and no log, which must not have it
				shown = t.Reveal()
			}
			flags := " --identity worker" // a new folder, for what the worker gets for its token
			if name != "" {
				who, flags = who+" called "+name, fmt.Sprintf(" --identity %s --name %[1]s", name)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "good for one %s, for %s; on its machine:\n  dploda worker --join %s%s --token %s\n", who, valid, strings.Join(f.everywhere(cmd.Context(), c), ","), flags, shown)
			return nil
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&name, "name", "", "the only worker that may use it; it replaces an earlier worker of that name (default: any new name)")
	cmd.Flags().DurationVar(&valid, "valid", time.Hour, "how long it is good")
	cmd.Flags().BoolVar(&samplingOnly, "sampling-only", false, "admit a worker that gets released files and nothing else")
	cmd.Flags().IntVar(&count, "count", 1, "how many tokens to print, one for each worker")
	cmd.Flags().BoolVar(&pool, "pool", false, "print a token for any number of workers, without asking the cluster")
	return cmd
}

func showPoolToken(cmd *cobra.Command, f *clusterFlags) error {
	if slices.ContainsFunc([]string{"name", "valid", "sampling-only", "count"}, cmd.Flags().Changed) {
		return terminal.Usage(errors.New("--pool takes none of --name, --valid, --sampling-only and --count"))
	}
	if f.identity == "" {
		return terminal.Usage(errors.New("--identity is missing: give the folder of a certificate of the cluster"))
	}
	id, err := certs.Load(f.identity)
	if err != nil {
		return terminal.Usage(fmt.Errorf("--identity: %w", err))
	}
	token := api.NewToken(id.AuthorityKey()).Reveal()
	return f.show(cmd, map[string]string{"token": token}, token+"\n")
}
