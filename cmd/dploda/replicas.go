package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/wire"
)

func newReplicas() *cobra.Command {
	var f clusterFlags
	list := func(cmd *cobra.Command, c *api.Client, _ []string) error {
		s, err := c.Status(cmd.Context())
		if err != nil {
			return err
		}
		return f.show(cmd, s.Replicas, replicasTable(s))
	}
	cmd := clusterCommand("replicas", "List, remove or readdress coordinator replicas", noArgs, &f, list)
	cmd.AddCommand(
		clusterCommand("list", "List the replicas, as 'dploda replicas' alone does", noArgs, &f, list),
		completing(clusterCommand("remove ID", "Take a replica out for good, such as one whose disk is lost", oneArg("the id of a replica (see 'dploda replicas list')"), &f,
			func(cmd *cobra.Command, c *api.Client, args []string) error {
				if err := c.RemoveReplica(cmd.Context(), args[0]); err != nil {
					return err
				}
				return f.show(cmd, map[string]string{"removed": args[0]}, fmt.Sprintf("replica %s is removed; with a new --state folder it may join again%s\n", args[0], cluster.InMachineFolder))
			}), &f, replicaIDs),
		newReaddress())
	return cmd
}

// newReaddress works on a folder, not on a cluster: nobody leads one that was moved.
func newReaddress() *cobra.Command {
	var state, identity, dir string
	var out output
	cmd := &cobra.Command{
		Use:   "readdress [NAME=HOST:PORT]...",
		Short: "Give a stopped coordinator the others' new addresses",
		Long: `readdress is for coordinators that were moved together, so that none leads whom the
others could tell of their new addresses. Stop all of them before you copy their state
folders: what is charged later would be forgotten. Then, on each machine, give its own
state folder the new --listen addresses (or --advertise) of all that were moved:

  dploda replicas readdress c1=10.0.1.1:7400 c2=10.0.1.2:7400 c3=10.0.1.3:7400

Add --dir if 'dploda cluster' was given one, or --state and --identity for 'dploda coordinator'.
Then start the coordinators there. They lead again once a majority was told and runs.
Only addresses change. It is refused while one answers where it was. Without NAME=HOST:PORT
it shows the addresses that the folder knows.

A coordinator that moves while the others lead needs no command: start it with its new
addresses, and it tells them itself.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			to, err := newPlaces(args)
			if folder, none := machineFolder(dir); none == nil && state == "" && (dir != "" || folder.HadLedger()) {
				state, identity = folder.Coordinator()
			} else if dir != "" {
				return terminal.Usage(errDirAndState)
			}
			switch {
			case err != nil:
				return terminal.Usage(err)
			case state == "":
				return terminal.Usage(errors.New("--state is missing: give the folder of this machine's coordinator, or the --dir of 'dploda cluster'"))
			case identity == "":
				return terminal.Usage(errors.New("--identity is missing: give the folder of this coordinator's certificate, by which the others' old addresses are asked"))
			}
			moved, err := cluster.Readdress(cmd.Context(), state, identity, to)
			if err != nil {
				return err
			}
			return out.show(cmd, moved, movedTable(moved))
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&out.json, "json", false, "print JSON")
	flags.StringVar(&dir, "dir", "", dirUsage)
	flags.StringVar(&state, "state", "", "the state folder of this machine's coordinator, which does not run")
	flags.StringVar(&identity, "identity", os.Getenv("DPLODA_IDENTITY"), "folder of this coordinator's certificate and key (default $DPLODA_IDENTITY)")
	return cmd
}

var errDirAndState = errors.New("--dir is the folder of 'dploda cluster', which holds a state folder; give it or --state, not both")

// newPlaces reads NAME=HOST:PORT.
func newPlaces(args []string) (map[string]string, error) {
	to := map[string]string{}
	for _, arg := range args {
		name, address, _ := strings.Cut(arg, "=")
		if name == "" || !wire.ValidAddress(address) {
			return nil, fmt.Errorf("%q does not say where a coordinator is; give NAME=HOST:PORT, such as c1=10.0.1.1:7400", arg)
		}
		if to[name] != "" {
			return nil, fmt.Errorf("coordinator %s cannot be at %s and at %s", name, to[name], address)
		}
		to[name] = address
	}
	return to, nil
}

func movedTable(moved []cluster.Moved) string {
	return table("NAME\tWAS\tIS\t", func(w *tabwriter.Writer) {
		for _, m := range moved {
			fmt.Fprintf(w, "%s\t%s\t%s\t\n", m.Name, m.Was, m.Now)
		}
	})
}

func newLeader() *cobra.Command {
	var f clusterFlags
	var to string
	transfer := clusterCommand("transfer", "Let another replica lead, such as before a machine is restarted", noArgs, &f,
		func(cmd *cobra.Command, c *api.Client, _ []string) error {
			if err := c.TransferLeadership(cmd.Context(), to); err != nil {
				return err
			}
			return f.show(cmd, struct{}{}, "the lead is handed on; 'dploda status' names the leader\n")
		})
	transfer.Flags().StringVar(&to, "to", "", "id of the replica that shall lead (default: the most advanced one)")
	return parent("leader", "Transfer leadership to another coordinator", transfer)
}
