package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/process/clock"
)

// tendPrivate keeps this replica's secrets as they must be, whatever job runs: those
// of runs that are over are destroyed, which the cluster is told, and those that all
// replicas should have are fetched.
func (n *node) tendPrivate(ctx context.Context) error {
	said := ""
	for {
		changed := n.store.Watch()
		notes, err := n.tendOnce(ctx)
		n.mu.Lock()
		n.secrets = notes
		n.mu.Unlock()
		var again <-chan time.Time
		if err != nil {
			if err.Error() != said && ctx.Err() == nil {
				n.log.Warn("private files are not as they should be yet", "cause", err)
			}
			said, again = err.Error(), time.After(tryAgain)
		} else {
			said = ""
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-again:
		}
		if err := clock.Sleep(ctx, askAgain); err != nil { // a busy ledger is not followed entry by entry
			return nil
		}
	}
}

// tendOnce returns what a person should know of secrets that are still somewhere.
func (n *node) tendOnce(ctx context.Context) (notes []string, err error) {
	over, err := n.store.SweepKeys()
	if err != nil {
		return []string{"the secret of a run that is over could not be destroyed: " + err.Error()}, err
	}
	view := n.store.Jobs()
	for _, run := range over {
		if d := (jobs.Destroyed{Run: run, Replica: n.self.Replica}); isDue(view, d) {
			err = errors.Join(err, n.tellDestroyed(ctx, d))
		}
	}
	return n.undestroyed(over), errors.Join(err, n.store.Gather(ctx))
}

// isDue reports that the cluster waits for this word.
func isDue(view jobs.View, d jobs.Destroyed) bool {
	_, agreed := view.AgreedOn(jobs.SecretPath(d.Run))
	return agreed && !view.HasDestroyed(d.Run, d.Replica)
}

// tellDestroyed proposes d, or asks the leader to.
func (n *node) tellDestroyed(ctx context.Context, d jobs.Destroyed) error {
	if _, leads := n.store.Leads(); leads {
		_, err := n.store.ProposeJob(d)
		return err
	}
	c, err := n.toLeader(n.others())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinRequest)
	defer cancel()
	return c.Destroyed(ctx, d)
}

// undestroyed says, on the leader, which replicas may hold secrets of runs that are
// over: they were away when these ended, or could not destroy them.
func (n *node) undestroyed(over []jobs.ID) (notes []string) {
	if _, leads := n.store.Leads(); !leads {
		return nil
	}
	view, servers := n.store.Jobs(), n.store.Node().Servers()
	runs := map[string][]string{} // by who may hold their secrets
	for _, run := range over {
		var names []string
		for _, s := range servers {
			if isDue(view, jobs.Destroyed{Run: run, Replica: string(s.ID)}) {
				names = append(names, replica.Name(s.ID))
			}
		}
		if names != nil {
			holders := strings.Join(names, " and ")
			runs[holders] = append(runs[holders], run.Short())
		}
	}
	for _, holders := range slices.Sorted(maps.Keys(runs)) {
		note := fmt.Sprintf("the secret of run %s, which is over, may still be on %s: it is destroyed there as soon as that coordinator runs", runs[holders][0], holders)
		if others := runs[holders][1:]; len(others) > 0 {
			note += " (likewise of " + strings.Join(others, ", ") + ")"
		}
		notes = append(notes, note)
	}
	return notes
}
