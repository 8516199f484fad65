package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/statedir"
)

func newDomainLookup() *cobra.Command {
	return personCommand(false, &cobra.Command{
		Use:   "lookup NAME [--id ID] [IMAGE...]",
		Short: "Say which runs have read a person, and at what ε in all",
		Long: `lookup finds one person by an id, by images (files or folders), or by both. It spends nothing, and
what it prints is for the owner alone. For a cluster, give it on a coordinator's machine.`,
	})
}

func newDomainWithdraw() *cobra.Command {
	return personCommand(true, &cobra.Command{
		Use:   "withdraw NAME [--id ID] [IMAGE...]",
		Short: "Keep a person out of all further runs",
		Long: `withdraw finds one person as lookup does. Later runs leave that person out, and an unfinished one goes
on without. No share and no ledger shows it. Shares that exist do not change. Stop any run first, and
erase the person's files afterwards.`,
	})
}

// personCommand completes a command that looks a person up, and may then withdraw that person.
func personCommand(withdraw bool, cmd *cobra.Command) *cobra.Command {
	var f siteFlags
	var q statedir.Query
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		isEmpty := func(id string) bool { return strings.TrimSpace(id) == "" }
		if len(args) == 0 || len(args) == 1 && len(q.IDs) == 0 || slices.ContainsFunc(q.IDs, isEmpty) {
			return terminal.Usage(errors.New(commandName(cmd) + " takes the name of the data domain, and the person's --id or images"))
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q.Domain, q.Images = args[0], args[1:]
		answer := func(events [][]byte, dir string, record func([16]byte, []tags.Tag) error) error {
			p, err := statedir.LookUp(events, dir, q)
			if err == nil && withdraw {
				err = p.Withdraw(record)
			}
			if err != nil {
				return err
			}
			return f.show(cmd, p, p.Text())
		}
		ctx, state := cmd.Context(), f.state
		if cmd.Flags().Changed("cluster") {
			f.state = "" // it is that coordinator's
		}
		if there, err := f.onCluster(cmd, func(c *api.Client) error {
			status, err := c.Status(ctx)
			if err != nil {
				return err
			}
			dir, err := statedir.CoordinatorsFolder(status.Cluster, state)
			if err != nil {
				return err
			}
			events, err := clusterLedger(ctx, c)
			if err != nil {
				return err
			}
			return answer(events, dir, func(id [16]byte, person []tags.Tag) error { return c.WithdrawPerson(ctx, q.Domain, id, person) })
		}); there {
			return err
		}
		events, dir, err := f.readLedger(cmd)
		if err != nil {
			return err
		}
		return answer(events, dir, func(id [16]byte, person []tags.Tag) error { return statedir.Withdraw(ctx, dir, id, q.Domain, person) })
	}
	f.clusterFlags.register(cmd)
	cmd.Flags().StringVar(&f.state, "state", "", "the site's state folder or, with --cluster, a coordinator's (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().StringArrayVar(&q.IDs, "id", nil, "the name that the data give the person's unit; repeat it if there are several")
	return cmd
}
