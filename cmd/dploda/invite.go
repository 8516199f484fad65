package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/cluster"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/network/certs"
)

// invitations say how many machines may join, and for how long.
type invitations struct {
	coordinators, workers int
	valid                 time.Duration
}

var defaultInvitations = invitations{coordinators: 2, workers: 100, valid: time.Hour}

const longestInvitation = 30 * 24 * time.Hour

// write makes the invitations and writes their join commands.
func (i invitations) write(out io.Writer, folder cluster.MachineFolder, address, link string) error {
	expires, flags := time.Now().Add(i.valid), ""
	if link == cluster.LinkDirect {
		flags = " --link " + link
	}
	fmt.Fprintf(out, "These commands are secret, and good until %s.\n\n", expires.Format("2006-01-02 15:04 MST"))
	for _, line := range []struct {
		role certs.Role
		uses int
		text string
	}{
		{certs.Coordinator, i.coordinators, "On %s, to coordinate and compute (3 coordinators survive the loss of one)"},
		{certs.Worker, i.workers, "On up to %s, to compute only"},
	} {
		if line.uses == 0 {
			continue
		}
		invitation, err := certs.Invite(folder.Authority(), line.role, line.uses, expires)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, line.text+":\n\n  DPLODA_TOKEN=%s dploda cluster join %s%s\n\n", terminal.Count(line.uses, "machine"), invitation.Reveal(), terminal.Quote(address), flags)
	}
	return nil
}

func newClusterInvite() *cobra.Command {
	i := defaultInvitations
	var dir string
	var withdraw bool
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Print new join commands, or withdraw all invitations",
		Long: `invite runs on the machine that holds the authority's key, and prints invitations for
'dploda cluster join'. Whoever has a coordinator's can join and read what coordinators
know. If one got out, --withdraw ends all; 'dploda certs show' and 'dploda certs revoke'
on the authority's folder list and shut out those who have used them.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			folder, err := machineFolder(dir)
			switch {
			case err != nil:
				return err
			case i.coordinators < 0 || i.workers < 0 || i.coordinators+i.workers == 0:
				return terminal.Usage(errors.New("--coordinators and --workers say how many machines may join; give at least one"))
			case i.valid < time.Second || i.valid > longestInvitation:
				return terminal.Usage(fmt.Errorf("--valid must be from a second to %.0fh, such as 1h", longestInvitation.Hours()))
			case !certs.HasAuthority(folder.Authority()):
				return fmt.Errorf("%s holds no authority's key: run this on the cluster's first machine, with its --dir, or bring that folder back", folder.Authority())
			case withdraw:
				if err := certs.Withdraw(folder.Authority()); err != nil {
					return err
				}
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "all invitations are withdrawn; 'dploda certs show %s' lists who has joined\n", terminal.Quote(folder.Authority()))
				return err
			}
			address, link, err := folder.Served()
			if err != nil {
				return err
			}
			return i.write(cmd.OutOrStdout(), folder, address, link)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&dir, "dir", "", dirUsage)
	flags.IntVar(&i.coordinators, "coordinators", i.coordinators, "how many machines may join as coordinators")
	flags.IntVar(&i.workers, "workers", i.workers, "how many machines may join as workers")
	flags.DurationVar(&i.valid, "valid", i.valid, "how long the invitations are valid")
	flags.BoolVar(&withdraw, "withdraw", false, "revoke all invitations")
	return cmd
}
