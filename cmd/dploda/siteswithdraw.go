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
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/sites/keystore"
	"github.com/dploda/dploda/internal/sites/transport"
	"github.com/dploda/dploda/internal/statedir"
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

The other sites keep what was released until then, which cannot be taken back. Their runs end
their private steps, and go on to sample if that is enough for a model. A relay that restarts
forgets the word: the same command sends it again.`,
		Args: oneArg("the config of the joint run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := loadJoint(args[0])
			if err != nil {
				return err
			}
			state, err := statedir.Dir(f.state)
			if err != nil {
				return err
			}
			store := keystore.Store{State: state, Sites: spec.Sites}
			withdrawal, err := store.Withdrawal()
			if err != nil {
				return err
			}
			if err := f.closeJoint(cmd, spec.Sites); err != nil {
				return err
			}
			if err := store.Destroy(); err != nil {
				return err
			}
			conn := &transport.Conn{Address: spec.Sites.Relay, Login: store.Login()}
			defer conn.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), withdrawTimeout)
			defer cancel()
			if err := withdrawal.Send(ctx, conn); err != nil {
				return fmt.Errorf("this site has left the run, but the others do not know yet, and wait for it: give this command again once the relay can be reached (%w)", err)
			}
			return f.show(cmd, map[string]string{"withdrawn": spec.Sites.Run},
				fmt.Sprintf("site %s has withdrawn from run %s, and the relay tells the others; 'dploda ledger show' says what was spent\n", spec.Sites.Self, spec.Sites.Run))
		},
	}
	f.registerBoth(cmd)
	return cmd
}

// closeJoint closes the run if the ledger knows it as open.
func (f *siteFlags) closeJoint(cmd *cobra.Command, s *config.Sites) error {
	events, _, err := f.readLedger(cmd)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("stop the run before you withdraw: %w", err)
	}
	known, err := ledger.Replay(events)
	if err != nil {
		return err
	}
	switch run, admitted := known.Run(s.ID()); {
	case !admitted || run.Closed:
		return nil
	case run.Complete():
		return errors.New("all private steps of this run are over, and what they released cannot be taken back")
	}
	there, err := f.onCluster(cmd, func(c *api.Client) error { return c.CloseRun(cmd.Context(), s.Run) })
	if !there {
		err = statedir.CloseRun(f.state, s.Run)
	}
	return err
}
