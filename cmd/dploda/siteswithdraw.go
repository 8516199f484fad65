package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/statedir"
)

// withdrawTimeout bounds the wait for the relay.
const withdrawTimeout = 30 * time.Second

func newSitesWithdraw() *cobra.Command {
	var f siteFlags
	cmd := &cobra.Command{
		Use:   "withdraw CONFIG",
		Short: "Leave a joint run for good, and tell the other sites",
		Long: `withdraw closes this site's run, which must be stopped, destroys its keys, and gives the relay
its signed word that no more sums will come. What the run has not spent is the data domain's again.

The other sites keep what was released until then, which cannot be taken back. Their runs stop, and
can go on without this site. This site gets the model so far by starting its run again. A relay that
restarts forgets the word: the same command sends it again.`,
		Args: oneArg("the config of the joint run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := loadJoint(args[0])
			if err != nil {
				return err
			}
			told, err := f.withdraw(cmd, spec.Sites)
			if err != nil {
				return err
			}
			others := "and the relay tells the others"
			if !told {
				others = "but this state folder has no signed word of that: tell the others yourself, who go on with " +
					"'dploda sites continue'"
			}
			text := fmt.Sprintf("site %s has withdrawn from run %s, %s.\n'dploda ledger show' says what was spent. "+
				"This gives the model of what was released:\n\n  dploda %s\n",
				spec.Sites.Self, spec.Sites.Run, others, f.startCommand(cmd, args[0]))
			return f.show(cmd, map[string]any{"withdrawn": spec.Sites.Run, "others_told": told}, text)
		},
	}
	f.registerBoth(cmd)
	return cmd
}

// withdraw ends the site's part, and reports whether it could give the relay its signed word of that.
func (f *siteFlags) withdraw(cmd *cobra.Command, s *config.Sites) (told bool, _ error) {
	state, err := statedir.Dir(f.state)
	if err != nil {
		return false, err
	}
	store := keystore.Store{State: state, Sites: s}
	withdrawal, unsigned := store.Withdrawal()
	admitted, err := f.closeJoint(cmd, s)
	switch {
	case err != nil:
		return false, err
	case unsigned != nil && !admitted:
		return false, unsigned
	}
	if err := store.Destroy(); err != nil || unsigned != nil {
		return false, err
	}
	conn := &transport.Conn{Address: s.Relay, Login: store.Login()}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), withdrawTimeout)
	defer cancel()
	if err := withdrawal.Send(ctx, conn); err != nil {
		return false, fmt.Errorf("this site has left the run, but the others do not know yet, and wait for it: "+
			"give this command again once the relay can be reached (%w)", err)
	}
	return true, nil
}

// closeJoint closes the run if it is open, and reports whether the ledger knows it.
func (f *siteFlags) closeJoint(cmd *cobra.Command, s *config.Sites) (admitted bool, _ error) {
	events, _, err := f.readLedger(cmd)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("stop the run before you withdraw: %w", err)
	}
	known, err := ledger.Replay(events)
	if err != nil {
		return false, err
	}
	switch run, admitted := known.Run(s.ID()); {
	case !admitted || run.Closed:
		return admitted, nil
	case run.Complete():
		return true, errors.New("all private steps of this run are over, and what they released cannot be taken back")
	}
	there, err := f.onCluster(cmd, func(c *api.Client) error { return c.CloseRun(cmd.Context(), s.Run) })
	if !there {
		err = statedir.CloseRun(f.state, s.Run)
	}
	return true, err
}
