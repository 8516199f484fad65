package main

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/system/logs"
)

func newWorker() *cobra.Command {
	o := cluster.WorkerOptions{}
	var identity, token, name string
	var pool bool
	var format logs.Format
	cmd := &cobra.Command{
		Use:   "worker",
		Short: "Compute for a cluster",
		Long: `worker joins a cluster and computes for its jobs until it is stopped. It must be
able to read the private images, which it proves when it joins: this is no
federated learning. It joins with a certificate (--identity), or once with a token
of 'dploda token create', for which it gets one. With a token for sampling only, it
needs no images and gets released files alone.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(o.Join) == 0 {
				// What run starts has its credentials in a pipe.
				if cmd.Flags().NFlag() > 0 || term.IsTerminal(int(os.Stdin.Fd())) {
					return terminal.Usage(errors.New("--join is missing: give HOST:PORT of coordinators of the cluster"))
				}
				return serveProcess(cmd)
			}
			if err := choice.Process().Claim(); err != nil {
				return err
			}
			o.Log, o.RememberIn = format.New(os.Stderr), identity
			if !cmd.Flags().Changed("token") { // not the flag's default, which the help would print
				token = os.Getenv("DPLODA_TOKEN")
			}
			if pool {
				token = strings.TrimSpace(os.Getenv(poolVariable))
				if token == "" {
					return terminal.Usage(errors.New("--pool needs the token of 'dploda token create --pool' in " + poolVariable))
				}
			}
			enrolment := cluster.Enrolment{Folder: identity, Token: token, Name: name, Join: o.Join, Pool: pool, Log: o.Log}
			var err error
			o.Identity, err = cluster.WorkerIdentity(cmd.Context(), enrolment)
			if pool && cmd.Context().Err() != nil { // a service that is stopped while it waits
				return nil
			}
			if err != nil {
				return terminal.Usage(err)
			}
			if name != "" && !pool && name != o.Identity.Name {
				output{}.unused(cmd, "the certificate in "+identity+" is of worker "+o.Identity.Name, "name")
			}
			return cluster.ServeWorker(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&o.Join, "join", nil, "HOST:PORT of coordinators, tried in turn")
	flags.StringVar(&identity, "identity", os.Getenv("DPLODA_IDENTITY"), "folder of this worker's certificate and key; with --token it is made (default $DPLODA_IDENTITY)")
	flags.StringVar(&token, "token", "", "join with this one-time token (default $DPLODA_TOKEN)")
	flags.StringVar(&name, "name", "", "with --token or --pool: the worker's name (default: the machine's)")
	flags.BoolVar(&pool, "pool", false, "join with the pool's token, as pool-NAME, and wait for the cluster if necessary")
	workerFlags(flags, &o)
	flags.StringVar(&o.RingListen, "ring-listen", "", "HOST:PORT where other workers connect straight to this one; needed where the coordinators have --link direct")
	flags.StringVar(&o.RingAdvertise, "ring-advertise", "", "HOST:PORT by which other workers reach --ring-listen, where it is mapped (default: itself)")
	flags.StringVar(&o.Admin, "admin", cluster.WorkerAdmin, "HOST:PORT of health, metrics and profiles, or off")
	flags.StringVar(&o.Probes, "probes", "", probesUsage)
	logFormat(flags, &format, "the log")
	return cmd
}

// workerFlags say what a worker works with.
func workerFlags(flags *pflag.FlagSet, o *cluster.WorkerOptions) {
	privateFolders(flags, &o.Data)
	flags.IntVar(&o.Threads, "threads", 0, "threads to compute with (default: the jobs' workers.threads, or all cores)")
	flags.StringVar(&o.Cache, "cache", os.Getenv("DPLODA_CACHE"), "folder in which to keep the jobs' bases (default $DPLODA_CACHE or $XDG_CACHE_HOME/dploda/bases)")
	flags.StringVar(&o.KeepImages, "keep-images", os.Getenv("DPLODA_KEEP_IMAGES"), "folder in which to keep private images as they were decoded, so that the next job begins at once; as private as the images (default $DPLODA_KEEP_IMAGES, or none)")
}

// serveProcess is a worker that demo and run have started with --worker-processes:
// its credentials come through its standard input.
func serveProcess(cmd *cobra.Command) error {
	if err := tasks.Serve(cmd.Context(), cmd.InOrStdin()); err != nil {
		// The run that started it writes its last words into a log: they are not
		// for the owner alone.
		return supervised{errors.New(err.Error())}
	}
	return nil
}
