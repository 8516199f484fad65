package coordinator

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/persons"
)

// ErrWithdrawnSince ends a run from which somebody has withdrawn after it opened its images.
var ErrWithdrawnSince = errors.New("a person has withdrawn since the images were opened: start the run again, which leaves that person out")

// Withdraw records that no step may read a person any more. The same withdrawal again changes nothing.
func (s *Store) Withdraw(ctx context.Context, w tags.Withdrawal) error {
	if err := s.RequireLogVersion(); err != nil {
		return err
	}
	if err := s.KeyTags(ctx); err != nil {
		return err
	}
	store, err := tags.Open(s.stateDir, 1)
	if err != nil {
		return err
	}
	path, content := store.EncodeWithdrawal(w)
	if !s.ledger.single {
		_, err := s.Agree(ctx, path, func() ([]byte, error) { return content, nil })
		return err
	}
	path = filepath.Join(s.stateDir, filepath.FromSlash(path))
	if err := checkpoint.MakeDirectory(filepath.Dir(path)); err != nil {
		return err
	}
	return checkpoint.WriteFile(path, content)
}

// Withdrawals counts the withdrawals that a cluster's log names. It is 0 without a cluster, where no withdrawal can
// be recorded while a run holds the ledger.
func (s *Store) Withdrawals() int {
	if s.ledger.single {
		return 0
	}
	n := 0
	for _, a := range s.Jobs().Agreed {
		if tags.IsWithdrawal(a.Path) {
			n++
		}
	}
	return n
}

// fetchWithdrawals fetches the withdrawals' files that this replica lacks.
func (s *Store) fetchWithdrawals(ctx context.Context) error {
	for _, a := range s.Jobs().Agreed {
		if !tags.IsWithdrawal(a.Path) {
			continue
		}
		if _, err := s.private(ctx, a.Path, a.Hash); err != nil {
			return err
		}
	}
	return nil
}

// refuseWithdrawn refuses an admitted run that would read somebody who has withdrawn. A run leaves those units out when
// it opens its images, so this catches a withdrawal since then.
func (c *Coordinator) refuseWithdrawn(ctx context.Context, admitted ledger.Admit) error {
	paths, err := tags.Withdrawals(c.opt.StateDir)
	if err != nil || len(paths)+c.store.Withdrawals() == 0 {
		return err
	}
	register, store, err := c.store.Register(ctx)
	if err != nil {
		return err
	}
	run, err := c.candidate(admitted, store, false)
	if err != nil {
		return err
	}
	verdict, _ := persons.Decide(register, run)
	return refusalOf(verdict, run, store)
}

// refuseStale refuses a charge if the cluster's log has a withdrawal that the run has not been checked against. The
// images in memory may still include that person, so no step on them may be released, however late this leader
// learns of the withdrawal.
func (c *Coordinator) refuseStale() error {
	if !c.opt.Run.Public && c.store.Withdrawals() != c.withdrawals {
		return ErrWithdrawnSince
	}
	return nil
}
