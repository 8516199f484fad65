package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
)

func newCerts() *cobra.Command {
	cmd := parent("certs", "Make, show and revoke the certificates of a cluster's nodes",
		newCertsInit(), newCertsIssue(), newCertsRevoke(), newCertsShow(), newCertsNATS())
	cmd.Long = `certs keeps the folder of a cluster's authority. Every node (a coordinator, a
worker, an operator) gets a folder of its own in it, which is copied to the node's
machine. The authority's folder itself stays offline: whoever has authority.key
can be any node.`
	return cmd
}

const authorityFolder = "the folder of the authority"

func newCertsInit() *cobra.Command {
	var coordinators, workers, operators, hosts []string
	cmd := &cobra.Command{
		Use:   "init DIR",
		Short: "Make a cluster's authority and its nodes' folders",
		Args:  oneArg(authorityFolder),
		RunE: func(cmd *cobra.Command, args []string) error {
			var nodes []certs.Node
			for _, group := range []struct {
				role  certs.Role
				names []string
			}{{certs.Coordinator, coordinators}, {certs.Worker, workers}, {certs.Operator, operators}} {
				for _, name := range group.names {
					nodes = append(nodes, certs.Node{Name: name, Role: group.role, Hosts: hosts})
				}
			}
			if err := certs.Init(args[0], nodes); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), `%s holds the authority and %d nodes' folders.
Copy each node's folder to its machine, and keep %s offline.
`, args[0], len(nodes), filepath.Join(args[0], "authority.key"))
			return err
		},
	}
	cmd.Flags().StringSliceVar(&coordinators, "coordinators", []string{"c1", "c2", "c3"}, "names of the coordinators")
	cmd.Flags().StringSliceVar(&workers, "workers", nil, "names of the workers; others can join by token or be issued later")
	cmd.Flags().StringSliceVar(&operators, "operators", []string{"operator"}, "names of those who submit and stop jobs")
	cmd.Flags().StringSliceVar(&hosts, "hosts", nil, "host names and addresses to put into every certificate; dploda knows nodes by their names, other programs may want them")
	return cmd
}

func newCertsIssue() *cobra.Command {
	var n certs.Node
	var role string
	cmd := &cobra.Command{
		Use:   "issue DIR --role ROLE --name NAME",
		Short: "Make one more node's folder",
		Args:  oneArg(authorityFolder),
		RunE: func(cmd *cobra.Command, args []string) error {
			if role == "" || n.Name == "" {
				return terminal.Usage(errors.New("issue needs --role and --name"))
			}
			n.Role = certs.Role(role)
			if err := certs.IssueInto(args[0], n); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is the folder of %s %s; copy it to its machine\n", filepath.Join(args[0], n.Name), role, n.Name)
			return err
		},
	}
	cmd.Flags().StringVar(&role, "role", "", "coordinator, worker, sampler (a worker for sampling only), operator, or broker for a NATS server that is not dploda's own")
	cmd.Flags().StringVar(&n.Name, "name", "", "the node's name: letters, digits, '-' and '_'")
	cmd.Flags().StringSliceVar(&n.Hosts, "host", nil, "a host name or address to put into the certificate")
	return cmd
}

func newCertsRevoke() *cobra.Command {
	return &cobra.Command{
		Use:   "revoke DIR NAME|FILE.crt",
		Short: "Put a node's certificate on the list of revoked ones",
		Long: `revoke signs a new crl.pem in the authority's folder. Copy it into the folders
of all coordinators (and workers): they read it again by themselves, and refuse the
node's next connection. A worker that joined by token is revoked by its node.crt.
With a coordinator all workers are revoked that joined by token while it led: they
need new tokens.`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 2 {
				return terminal.Usage(fmt.Errorf("revoke takes two arguments, %s and a node's name or certificate, but got %d", authorityFolder, len(args)))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			peer, err := certs.Revoke(args[0], args[1])
			if err != nil {
				return err
			}
			to := "every coordinator"
			if peer.Role == certs.Coordinator {
				to += " and worker"
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s %s is revoked; copy %s into the folder of %s\n", peer.Role, peer.Name, filepath.Join(args[0], "crl.pem"), to)
			return err
		},
	}
}

func newCertsShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show DIR",
		Short: "Show the nodes of an authority's folder",
		Args:  oneArg(authorityFolder),
		RunE: func(cmd *cobra.Command, args []string) error {
			cluster, nodes, err := certs.Issues(args[0])
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "cluster %s\n", cluster)
			w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
			fmt.Fprintln(w, "NAME\tROLE\tUNTIL\tSTATE\tHOSTS")
			for _, n := range nodes {
				state := "valid"
				switch {
				case n.Revoked:
					state = "revoked"
				case time.Now().After(n.Until):
					state = "expired"
				}
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", n.Name, n.Role, n.Until.UTC().Format(time.DateOnly), state, strings.Join(n.Hosts, " "))
			}
			return w.Flush()
		},
	}
}

func newCertsNATS() *cobra.Command {
	return &cobra.Command{
		Use:   "nats-config DIR",
		Short: "Print what a NATS server that is not dploda's own must be configured with",
		Long: `nats-config prints a fragment for nats.conf: the account, one user for each
coordinator and worker of the authority's folder with what it may publish and
hear, and the limits that dploda needs. See docs/threat-model.md#cluster-security.`,
		Args: oneArg(authorityFolder),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, nodes, err := certs.Issues(args[0])
			if err != nil {
				return err
			}
			var valid []certs.Peer
			for _, n := range nodes {
				if !n.Revoked {
					valid = append(valid, n.Peer)
				}
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), bus.ExternalConfig(valid))
			return err
		},
	}
}
