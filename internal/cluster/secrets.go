package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// secretKeeper keeps this replica's private files right, whatever job runs. It destroys the secrets
// of runs that are over and tells the cluster so, and fetches the files that every replica should have.
type secretKeeper struct {
	*member

	mu       sync.Mutex
	warnings []string
}

// run looks after each change of the state, until ctx ends.
func (k *secretKeeper) run(ctx context.Context) error {
	said := ""
	for {
		changed := k.store.Watch()
		warnings, err := k.sweep(ctx)
		k.mu.Lock()
		k.warnings = warnings
		k.mu.Unlock()

		var again <-chan time.Time
		if err == nil {
			said = ""
		} else {
			if err.Error() != said && ctx.Err() == nil {
				k.log.Warn("private files are not as they should be yet", "cause", err)
			}
			said = err.Error()
			again = time.After(tryAgain)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-again:
		}
		if clock.Sleep(ctx, askAgain) != nil { // a busy ledger is not followed entry by entry
			return nil
		}
	}
}

// notes returns what a person should know of secrets that outlive their runs.
func (k *secretKeeper) notes() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.warnings
}

func (k *secretKeeper) sweep(ctx context.Context) (warnings []string, err error) {
	over, err := k.store.SweepKeys()
	if err != nil {
		return []string{"the secret of a run that is over could not be destroyed: " + err.Error()}, err
	}
	view := k.store.Jobs()
	for _, run := range over {
		if d := (jobs.Destroyed{Run: run, Replica: k.self.Replica}); isDue(view, d) {
			err = errors.Join(err, k.reportDestroyed(ctx, d))
		}
	}
	return k.undestroyed(over), errors.Join(err, k.store.Gather(ctx))
}

// isDue reports whether the cluster still waits for this entry.
func isDue(view jobs.View, d jobs.Destroyed) bool {
	_, agreed := view.AgreedOn(jobs.SecretPath(d.Run))
	return agreed && !view.HasDestroyed(d.Run, d.Replica)
}

// reportDestroyed proposes d, or asks the leader to.
func (k *secretKeeper) reportDestroyed(ctx context.Context, d jobs.Destroyed) error {
	if k.leads() {
		return k.propose(d)
	}
	c, err := k.client(k.otherAddresses()...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinRequest)
	defer cancel()
	return c.Destroyed(ctx, d)
}

// undestroyed names, on the leader, the replicas that may still hold the secrets of these runs.
func (k *secretKeeper) undestroyed(over []jobs.ID) (notes []string) {
	if !k.leads() {
		return nil
	}
	view := k.store.Jobs()
	servers := k.store.Node().Servers()
	runs := map[string][]string{} // by the names of their holders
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
		note := fmt.Sprintf("the secret of run %s, which is over, may still be on %s: "+
			"it is destroyed there as soon as that coordinator runs", runs[holders][0], holders)
		if others := runs[holders][1:]; len(others) > 0 {
			note += " (likewise of " + strings.Join(others, ", ") + ")"
		}
		notes = append(notes, note)
	}
	return notes
}
