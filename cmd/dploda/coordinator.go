package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/logs"
)

// poolVariable is the token of 'dploda token create --pool', for coordinators and for workers with --pool.
const poolVariable = "DPLODA_POOL_TOKEN"

const probesUsage = "HOST:PORT that answers /livez and /readyz with a status code alone, and so may face a network"

// The limits of --election-timeout. Commands wait for a leader for leaderTimeout, and an election takes up to three times this.
const (
	minElection = 100 * time.Millisecond
	maxElection = 5 * time.Second
)

func newCoordinator() *cobra.Command {
	o := cluster.CoordinatorOptions{}
	var testSeed uint64
	var format logs.Format
	var election time.Duration
	cmd := &cobra.Command{
		Use:   "coordinator",
		Short: "Serve a cluster as one of its coordinators",
		Long: `coordinator is one replica of a cluster's ledger and jobs, and a server of its
message bus. 1, 3 or 5 of them survive the death of 0, 1 or 2. Each names the others
with --join, and 'dploda cluster form' begins a new cluster once all of them run. --init
does so at the start instead, but again whenever the disk is lost, so keep it out of
start-up scripts. Each coordinator reads the private images itself. One that is
started again at other addresses tells the others; if none of them leads, because all
were moved, see 'dploda replicas readdress --help'.

A site that began on one machine goes on as a cluster: --init --from-site OLD makes
OLD's ledger that of the new cluster, for good. --from-run names the folders of runs
that are to go on there, with 'dploda submit --continue RUN'.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.Identity == "":
				return terminal.Usage(errors.New("--identity is missing: give the folder of this coordinator's certificate (see 'dploda certs init')"))
			case o.State == "":
				return terminal.Usage(errors.New("--state is missing: give this coordinator a folder of its own for ledger, secrets and jobs"))
			case o.FromSite != "" && !o.Init:
				return terminal.Usage(errors.New("--from-site gives a ledger to a new cluster, so it needs --init; a coordinator that joins a cluster gets the cluster's"))
			case len(o.FromRuns) > 0 && o.FromSite == "":
				return terminal.Usage(errors.New("--from-run names the folder of a run of the site that --from-site names, which is missing"))
			}
			if o.FromSite != "" {
				if err := statedir.RefuseCopy(o.FromSite); err != nil {
					return err
				}
			}
			if len(o.NATS) > 0 && (cmd.Flags().Changed("bus") || cmd.Flags().Changed("routes")) {
				return terminal.Usage(errors.New("--bus and --routes are for a coordinator's own message bus, which --nats is in the place of; leave them out"))
			}
			if election < minElection || election > maxElection {
				return terminal.Usage(fmt.Errorf("--election-timeout must be between %v and %v", minElection, maxElection))
			}
			o.Timings = replica.TimingsFor(election)
			if text := os.Getenv(poolVariable); text != "" {
				token, err := api.ParseToken(strings.TrimSpace(text))
				if err != nil {
					return terminal.Usage(fmt.Errorf("%s: %w", poolVariable, err))
				}
				o.Pool = &token
			}
			o.TestSeed = given(cmd, "test-seed", &testSeed)
			o.Log = format.New(os.Stderr)
			return cluster.ServeCoordinator(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Identity, "identity", os.Getenv("DPLODA_IDENTITY"), "folder of this coordinator's certificate and key (default $DPLODA_IDENTITY)")
	flags.StringVar(&o.State, "state", "", "folder of ledger, secrets and jobs; this coordinator's own")
	flags.StringVar(&o.Listen, "listen", "127.0.0.1:7400", "HOST:PORT for the other coordinators, operators and joining workers")
	flags.StringVar(&o.Bus, "bus", "127.0.0.1:7401", "HOST:PORT of the message bus, for workers")
	flags.StringVar(&o.Routes, "routes", "127.0.0.1:7402", "HOST:PORT of the message bus, for the other coordinators")
	flags.StringVar(&o.Advertise, "advertise", "", "the host by which others reach this coordinator (default: those above)")
	flags.StringSliceVar(&o.AdvertisePorts, "advertise-ports", nil, "the ports by which others reach --listen, --bus and --routes, where they are mapped (default: their own)")
	flags.BoolVar(&o.Init, "init", false, "begin a new cluster, if --state holds none and no coordinator of --join is part of one")
	flags.StringVar(&o.FromSite, "from-site", "", "with --init: the state folder of 'dploda run' or 'dploda checkpoint restore', whose ledger the new cluster goes on with")
	flags.StringArrayVar(&o.FromRuns, "from-run", nil, "with --from-site: the folder (--out) of a run that is to go on in the cluster")
	flags.StringSliceVar(&o.Join, "join", nil, "HOST:PORT of coordinators of the cluster to join")
	flags.StringSliceVar(&o.NATS, "nats", nil, "URLs of the site's own NATS servers, tls://HOST:PORT, in place of --bus and --routes; the same for every coordinator")
	flags.StringVar(&o.Link, "link", cluster.LinkNATS, "what partial sums travel over from worker to worker: nats, the message bus, or direct, TCP to the workers' --ring-listen")
	privateFolders(flags, &o.Data)
	flags.StringVar(&o.Admin, "admin", cluster.CoordinatorAdmin, "HOST:PORT of health, metrics and profiles, or off")
	flags.StringVar(&o.Probes, "probes", "", probesUsage)
	flags.DurationVar(&election, "election-timeout", 500*time.Millisecond,
		"how long the leader may be silent before another is elected; longer suits busy machines")
	logFormat(flags, &format, "the log")
	flags.Uint64Var(&testSeed, "test-seed", 0, "carry every job out reproducibly and NOT privately; only for public data")
	return cmd
}

// logFormat is the flag that says how what is written.
func logFormat(flags *pflag.FlagSet, f *logs.Format, what string) {
	flags.Var(f, "log-format", "how "+what+" is written: text, or json, an object a line")
}

// privateFolders is the flag of nodes and workers for the private images of their machine.
func privateFolders(flags *pflag.FlagSet, f *inputs.Folders) {
	if folder := os.Getenv(inputs.DataVariable); folder != "" {
		*f = inputs.Folders{"": folder}
	}
	flags.Var(f, "data", "folder of the private images here, or of one data domain's; may be repeated (default $DPLODA_DATA_DIR or the jobs')")
}
