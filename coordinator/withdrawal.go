package coordinator

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/internal/data/tags"
)

// Withdraw records, under a random id, that no step may read the person with these ascending tags any more. The same
// id again changes nothing.
func (s *Store) Withdraw(ctx context.Context, id [16]byte, name string, person []tags.Tag) error {
	if err := errors.Join(s.RequireLogVersion(), s.KeyTags(ctx)); err != nil {
		return err
	}
	store, err := tags.Open(s.stateDir, 1)
	if err != nil {
		return err
	}
	family, _ := domain.SplitCohort(name)
	path, content := tags.WithdrawalPath(id), store.EncodeWithdrawal(id, family, person)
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

// Withdrawn is tags.Withdrawn for the domain of a cohort, after this replica has fetched the withdrawals that it lacks.
func (s *Store) Withdrawn(ctx context.Context, name string) (tags.People, *tags.Store, error) {
	for _, a := range s.Jobs().Agreed {
		if !tags.IsWithdrawal(a.Path) {
			continue
		}
		if _, err := s.private(ctx, a.Path, a.Hash); err != nil {
			return nil, nil, err
		}
		if err := s.shareTags(ctx); err != nil {
			return nil, nil, err
		}
	}
	family, _ := domain.SplitCohort(name)
	return tags.Withdrawn(s.stateDir, family)
}

// refuseWithdrawn refuses a run that would read somebody who has withdrawn. A run leaves those units out when it opens
// its images, so this catches a withdrawal since then, and images that are declared public.
func (c *Coordinator) refuseWithdrawn(ctx context.Context) error {
	people, store, err := c.store.Withdrawn(ctx, c.opt.Run.Domain)
	if len(people) == 0 || c.opt.Run.Units == nil || err != nil {
		return err
	}
	units, err := c.opt.Run.Units(store.Key(), true)
	switch {
	case err != nil || !slices.ContainsFunc(units, people.Has):
		return err
	case c.opt.Run.Public:
		return store.Overlap(errors.New("images that are declared public (data.public) are of a person who has withdrawn; take them out"), people.Sorted())
	}
	return errors.New("a person has withdrawn since the images were opened: start the run again, which leaves that person out")
}
