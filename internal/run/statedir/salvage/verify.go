package salvage

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

// Verify fills in Obstacles.
func (l *Listing) Verify() {
	for _, err := range l.obstacles() {
		if err != nil {
			l.Obstacles = append(l.Obstacles, err.Error())
		}
	}
}

// obstacles may hold nil.
func (l *Listing) obstacles() (all []error) {
	view, err := ledger.Verify(l.events)
	if l.LedgerProblem != "" || err != nil {
		if len(l.Checkpoints) == 0 {
			return nil
		}
		return []error{errors.New("the ledger cannot be read: go on with 'dploda checkpoint export' and 'dploda checkpoint restore'")}
	}
	_, damagedWithdrawal := tags.ReadWithdrawals(l.State)
	all = append(all, coordinator.RefuseCarried(l.State), checkTags(l.State, versions(view)), damagedWithdrawal)
	for _, f := range l.Checkpoints {
		if f.Ledger == anotherLedger {
			all = append(all, fmt.Errorf("the ledger is not the one with which %s was made: it was edited or rolled back", f.Path))
		}
	}
	for _, run := range view.Runs {
		whole := map[string]int{}
		for _, f := range l.Checkpoints {
			if f.Whole && f.Ledger != anotherLedger && f.Run == run.Admit.Run.String() {
				whole[f.Phase] = max(whole[f.Phase], f.Step)
			}
		}
		all = append(all, coordinator.Obstacles(l.State, l.events, run, whole)...)
	}
	return all
}

// checkTags reads the tags of the images that a ledger knows.
func checkTags(state string, known []ledger.VersionID) error {
	if len(known) == 0 {
		return nil
	}
	store, err := tags.Open(state, len(known))
	if err != nil {
		return err
	}
	for _, v := range known {
		if _, err := store.Peek(v); err != nil {
			return err
		}
	}
	return nil
}
