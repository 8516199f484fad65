package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/logs"
)

func newCluster() *cobra.Command {
	return parent("cluster", "Start a cluster with one command a machine, or try one on this machine",
		computing(newClusterStart()), computing(newClusterJoin()), newClusterInvite(), newClusterTrial(),
		newClusterForm(), newClusterKubernetes())
}

// machineFlags are the flags of `cluster start` and `cluster join`.
type machineFlags struct {
	cluster.MachineOptions
	dir, name string
	format    logs.Format
}

const dirUsage = "folder of this machine's certificate, ledger and jobs (default $XDG_STATE_HOME/dploda-cluster)"

func (f *machineFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.dir, "dir", "", dirUsage)
	flags.StringVar(&f.name, "name", "", "this machine's name in the cluster, at its first start (default: the host's)")
	flags.BoolVar(&f.NoWorker, "no-worker", false, "be a coordinator only, which does not compute")
	flags.StringVar(&f.Link, "link", cluster.LinkNATS, "what partial sums travel over: nats, the message bus, or direct, TCP from worker to worker; the same on all machines")
	workerFlags(flags, &f.Worker)
	logFormat(flags, &f.format, "the log")
}

// machineFolder is the one given, or lies beside the state folder of runs on one machine.
func machineFolder(given string) (cluster.MachineFolder, error) {
	if given != "" {
		path, err := filepath.Abs(given)
		return cluster.MachineFolder(path), err
	}
	dir, err := statedir.ClusterDir()
	if err != nil {
		return "", terminal.Usage(errors.New("there is no home folder for this machine's certificate and ledger: give --dir"))
	}
	return cluster.MachineFolder(dir), nil
}

func (f *machineFlags) serve(cmd *cobra.Command) error {
	f.Log = f.format.New(os.Stderr)
	return cluster.ServeMachine(cmd.Context(), f.MachineOptions)
}

func newClusterStart() *cobra.Command {
	var f machineFlags
	var newLedger bool
	cmd := &cobra.Command{
		Use:   "start HOST[:PORT]",
		Short: "Start a cluster on its first machine and print the join commands",
		Long: `start makes a cluster's certificate authority, serves as its first coordinator and
worker, and prints the commands with which others join. HOST is where they reach
this one; it uses six ports from PORT on (default 7400). The same command starts this
machine again later.

If 'dploda run' has a ledger on this machine, start offers to carry it into the cluster, so
that the same images keep one budget. --from-site or --new-ledger answers in advance.

The authority's key stays in the folder "authority" of --dir. Back it up, and take it
offline when all machines have joined: whoever has it can be any node.`,
		Args: oneArg("the address at which other machines reach this one, such as 10.0.0.1"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if f.Address, err = cluster.ParseAddress(args[0]); err != nil {
				return terminal.Usage(err)
			}
			if f.Folder, err = machineFolder(f.dir); err != nil {
				return err
			}
			if err := f.chooseLedger(cmd, newLedger); err != nil {
				return err
			}
			if !f.Folder.Joined() {
				if err := f.Address.CheckPorts(); err != nil {
					return err
				}
				if err := f.Folder.Found(cmp.Or(f.name, cluster.MachineName())); err != nil {
					return err
				}
			}
			f.Founded = func() { f.welcome(cmd.OutOrStdout()) }
			return f.serve(cmd)
		},
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.FromSite, "from-site", "", "the state folder of 'dploda run', whose ledger the new cluster takes over for good")
	flags.StringArrayVar(&f.FromRuns, "from-run", nil, "with --from-site: the folder (--out) of an unfinished run that is to go on in the cluster")
	flags.BoolVar(&newLedger, "new-ledger", false, "start with an empty ledger, without offering to carry this machine's over")
	return cmd
}

// welcome says how to go on with a new cluster. Only a terminal gets tokens: anything else may be
// a log.
func (f *machineFlags) welcome(out io.Writer) {
	var b strings.Builder
	file, ok := out.(*os.File)
	if ok && term.IsTerminal(int(file.Fd())) {
		if err := defaultInvitations.write(&b, f.Folder, f.Address.String(), f.Link); err != nil {
			fmt.Fprintf(&b, "No machine could be invited: %v\n\n", err)
		}
	} else {
		fmt.Fprintf(&b, "For the commands with which other machines join, run here:\n\n  dploda cluster invite --dir %s\n\n", terminal.Quote(string(f.Folder)))
	}
	fmt.Fprintf(out, "\nThe cluster runs. %sTo use it, in another terminal:\n\n  %s\n  dploda status\n\nWhen all machines have joined, copy %s to where you work, and move %s to a safe place offline.\n\n",
		b.String(), exportLine([]string{f.Address.String()}, f.Folder.Operator()), f.Folder.Operator(), f.Folder.Authority())
}

// exportLine makes a shell an operator's.
func exportLine(coordinators []string, identity string) string {
	return fmt.Sprintf("export DPLODA_CLUSTER=%s DPLODA_IDENTITY=%s", terminal.Quote(strings.Join(coordinators, ",")), terminal.Quote(identity))
}

func newClusterJoin() *cobra.Command {
	var f machineFlags
	var address string
	cmd := &cobra.Command{
		Use:   "join HOST[:PORT]",
		Short: "Join a cluster with the command that its first machine printed",
		Long: `join gets this machine's certificate from the coordinator at HOST, and serves
the cluster: as a worker, or with a coordinator's token as coordinator and worker. The
token comes in $DPLODA_TOKEN, where other users cannot read it. It names the role and pins
the cluster's authority. The same command starts this machine again later, and then
needs no token.`,
		Args: oneArg("the address of the coordinator that printed the command"),
		RunE: func(cmd *cobra.Command, args []string) error {
			first, err := cluster.ParseAddress(args[0])
			if err != nil {
				return terminal.Usage(err)
			}
			if address == "" {
				f.Address, err = cluster.AddressToward(first)
			} else {
				f.Address, err = cluster.ParseAddress(address)
			}
			if err != nil {
				return terminal.Usage(fmt.Errorf("--address: %w", err))
			}
			if f.Folder, err = machineFolder(f.dir); err != nil {
				return err
			}
			token := os.Getenv("DPLODA_TOKEN")
			if i, err := certs.ParseInvitation(token); err == nil && i.Role == certs.Coordinator && !f.Folder.Joined() {
				if err := f.Address.CheckPorts(); err != nil {
					return fmt.Errorf("--address: %w", err)
				}
			}
			if err := f.Folder.Join(cmd.Context(), first.String(), token, f.name); err != nil {
				return err
			}
			f.Join = []string{first.String()}
			return f.serve(cmd)
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&address, "address", "", "HOST[:PORT] at which the others reach this machine (default: its address on the route to the first, port 7400)")
	return cmd
}
