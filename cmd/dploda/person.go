package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/run/statedir"
)

func newDomainLookup() *cobra.Command {
	return personCommand(nil, &cobra.Command{
		Use:   "lookup NAME [--id ID] [IMAGE...]",
		Short: "Say which runs have read a person, and at what ε in all",
		Long: `lookup finds one person by an id, by images (files, folders, or paths of erased files), or by both. It
spends nothing, and what it prints is for the owner alone. For a cluster, give it on a coordinator's machine.`,
	})
}

// consentFlags are what the owner confirms of a withdrawal.
type consentFlags struct {
	units     int
	unread    bool
	namesakes string
}

func newDomainWithdraw() *cobra.Command {
	var f consentFlags
	cmd := personCommand(&f, &cobra.Command{
		Use:   "withdraw NAME [--id ID] [IMAGE...]",
		Short: "Keep a person out of all further runs",
		Long: `withdraw finds one person as lookup does. Later runs leave that person out, and an unfinished one goes
on without. No share and no ledger shows it, and nothing takes it back. Shares that exist do not change.
On one machine, stop any run first. If it is unclear who is meant, withdraw fails and says what to add.`,
	})
	cmd.Flags().IntVar(&f.units, "units", 0, "confirms that this many units are one person")
	cmd.Flags().BoolVar(&f.unread, "unread", false, "confirms that no run has read the person yet")
	cmd.Flags().StringVar(&f.namesakes, "namesakes", "", "who has the same id in other data domains: same, or others")
	return cmd
}

func (f consentFlags) withdraw(p *statedir.Person, record func(tags.Withdrawal) error) error {
	consent := persons.Consent{Units: f.units, Unread: f.unread}
	switch f.namesakes {
	case "":
	case "same":
		consent.Namesakes = persons.SamePerson
	case "others":
		consent.Namesakes = persons.OtherPersons
	default:
		return terminal.Usage(fmt.Errorf("--namesakes must be same or others, not %q", f.namesakes))
	}
	return p.Withdraw(consent, record)
}

// adviseOnPerson adds the way on to an error that says that it is unclear who is meant.
func adviseOnPerson(err error, state string) error {
	if passed, ok := errors.AsType[*persons.PassedOn](err); ok {
		var options []string
		for _, run := range passed.Runs {
			where := cmp.Or(statedir.Whereabouts(state, run), "the run whose share has this run_id in privacy.json")
			options = append(options, fmt.Sprintf("--as-in %s  (%s)", run, where))
		}
		return terminal.Usage(fmt.Errorf("%w: add the person's images of that domain, or the run in which it was this person's, "+
			"by its folder or its id. The oldest comes first:\n  %s", err, strings.Join(options, "\n  ")))
	}
	if unknown, ok := errors.AsType[*statedir.UnknownPath](err); ok {
		if unknown.Grouped {
			return fmt.Errorf("%w. For an erased folder, give the person's --id, or the path of a file that was in it", err)
		}
		return fmt.Errorf("%w. For an erased folder, give the path of each file that was in it", err)
	}
	if errors.Is(err, statedir.ErrForeignRun) {
		return terminal.Usage(fmt.Errorf("nothing was withdrawn: %w. If the person has the same id there, add --namesakes same. If not, leave out that --as-in", err))
	}
	doubt, ok := errors.AsType[*persons.Doubtful](err)
	if !ok {
		return err
	}
	var advice string
	switch doubt.Doubt {
	case persons.Nobody:
		advice = "Give the id alone and as the runs have read it, with one --id for each, or give the very files. If the person is new, add --unread"
	case persons.NoID:
		advice = "If a run has read the person, give the --id. If the person is new, give the --id and --unread"
	case persons.Many:
		advice = fmt.Sprintf("Withdraw one person at a time. If all of them are one person, add --units %d", doubt.Units)
	case persons.HasNamesake:
		advice = "If that is this person, add --namesakes same. If not, add --namesakes others"
	}
	return terminal.Usage(fmt.Errorf("nothing was withdrawn: %w. %s", err, advice))
}

// adviseOnBusyState replaces the usual advice on a state folder that is in use. Waiting would let a run go on reading
// somebody who wants to withdraw, and another folder knows nothing of the person.
func adviseOnBusyState(err error, withdrawing bool) error {
	busy, ok := errors.AsType[*coordinator.InUseError](err)
	if !ok {
		return err
	}
	cause := fmt.Errorf("the state directory %s %w (pid %s)", busy.Dir, coordinator.ErrInUse, busy.PID)
	const onCluster = "If it is a cluster's coordinator, leave it running and give --cluster"
	if !withdrawing {
		return fmt.Errorf("%w. Wait until it ends, or stop it with Ctrl-C and resume it afterwards. %s", cause, onCluster)
	}
	return fmt.Errorf("the person is not withdrawn: %w, which may still be reading them. "+
		"Stop that run or sweep with Ctrl-C, withdraw, and then resume it. %s", cause, onCluster)
}

// personCommand completes a command that looks a person up, and withdraws that person unless withdraw is nil.
func personCommand(withdraw *consentFlags, cmd *cobra.Command) *cobra.Command {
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
		answer := func(events [][]byte, dir string, record func(tags.Withdrawal) error) error {
			p, err := statedir.LookUp(events, dir, q)
			if err == nil && withdraw != nil {
				err = withdraw.withdraw(p, record)
			}
			if err != nil {
				return adviseOnPerson(err, dir)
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
			return answer(events, dir, func(w tags.Withdrawal) error { return c.WithdrawPerson(ctx, w) })
		}); there {
			return err
		}
		events, dir, err := f.readLedger(cmd)
		if err == nil {
			err = answer(events, dir, func(w tags.Withdrawal) error { return statedir.Withdraw(ctx, dir, w) })
		}
		return adviseOnBusyState(err, withdraw != nil)
	}
	f.clusterFlags.register(cmd)
	cmd.Flags().StringVar(&f.state, "state", "", "the site's state folder or, with --cluster, a coordinator's (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().StringArrayVar(&q.IDs, "id", nil, "the name that the data give the person's unit; repeat it if there are several")
	cmd.Flags().StringArrayVar(&q.AsIn, "as-in", nil, "the folder or id of the run whose ids and paths are meant, after a renumbering; one for each data domain")
	return cmd
}
