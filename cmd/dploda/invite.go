package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/format/terminal"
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
	expires := time.Now().Add(i.valid)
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
		fmt.Fprintf(out, line.text+":\n\n%s\n", terminal.Count(line.uses, "machine"), joinLine(invitation.Reveal(), address, link))
	}
	return nil
}

// writeTokens is write on a coordinator without the authority: one line for each worker.
func (i invitations) writeTokens(ctx context.Context, out io.Writer, folder cluster.MachineFolder, address, link string) error {
	lines := ""
	for range i.workers {
		token, err := folder.WorkerToken(ctx, i.valid)
		if err != nil {
			return err
		}
		lines += joinLine(token.Reveal(), address, link)
	}
	_, err := fmt.Fprintf(out, "The authority's key is not here, so only workers can join. Each command is secret, admits one machine, and is good for %v (--workers prints more):\n\n%s\n", i.valid, lines)
	return err
}

func joinLine(token, address, link string) string {
	flags := ""
	if link == cluster.LinkDirect {
		flags = " --link " + link
	}
	return fmt.Sprintf("  DPLODA_TOKEN=%s dploda cluster join %s%s\n", token, terminal.Quote(address), flags)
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
on the authority's folder list and shut out those who have used them.

On any other coordinator, invite prints one-time commands for workers, one unless --workers
asks for more. They work while the first machine is down, and --withdraw does not end them.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			folder, err := machineFolder(dir)
			authority := certs.HasAuthority(folder.Authority())
			switch {
			case err != nil:
				return err
			case i.coordinators < 0 || i.workers < 0 || i.coordinators+i.workers == 0:
				return terminal.Usage(errors.New("--coordinators and --workers say how many machines may join; give at least one"))
			case i.valid < time.Second || i.valid > longestInvitation:
				return terminal.Usage(fmt.Errorf("--valid must be from a second to %.0fh, such as 1h", longestInvitation.Hours()))
			case !authority && (withdraw || i.workers == 0 || i.coordinators > 0 && cmd.Flags().Changed("coordinators")):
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
			if authority {
				return i.write(cmd.OutOrStdout(), folder, address, link)
			}
			if !cmd.Flags().Changed("workers") {
				i.workers = 1
			}
			return i.writeTokens(cmd.Context(), cmd.OutOrStdout(), folder, address, link)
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
