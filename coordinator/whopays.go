package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/persons"
)

// Register returns the ledger's register of persons, and the store with the key of its tags. A replica first fetches the
// files that it lacks.
func (s *Store) Register(ctx context.Context) (persons.Register, *tags.Store, error) {
	return s.registerOf(ctx, s.View())
}

func (s *Store) registerOf(ctx context.Context, view ledger.View) (persons.Register, *tags.Store, error) {
	versions := versionsOf(view)
	if err := s.shareTags(ctx, versions...); err != nil {
		return persons.Register{}, nil, err
	}
	if err := s.fetchWithdrawals(ctx); err != nil {
		return persons.Register{}, nil, err
	}
	store, err := tags.Open(s.stateDir, len(versions))
	if err != nil {
		return persons.Register{}, nil, err
	}
	register, err := persons.Read(view, s.stateDir, store.Read)
	return register, store, err
}

// findVersion asks the register whether the run may read its images, and gives the run its version of data.
//
// Every run attaches a version of its own, under the run's id, even if the domain knows all its images. If a version
// were attached only when an image came or went, the ledger, and the number of its entries in each statement, would
// reveal that change.
func (p *placement) findVersion(ctx context.Context, view ledger.View, c *Coordinator) error {
	if c.opt.Run.Public {
		return c.refusePrivateImages(ctx, view)
	}
	owner, known := view.Domain(p.admit.Domain)
	if !known {
		return c.errUnregistered()
	}
	if owner.Register.Public {
		return fmt.Errorf("data domain %q is of images declared public; these are private (data.public)", p.admit.Domain)
	}
	register, store, err := c.store.registerOf(ctx, view)
	if err != nil {
		return err
	}
	p.store = store
	run, err := c.candidate(p.admit, store, !register.Empty())
	if err != nil {
		return err
	}
	verdict, next := persons.Decide(register, run)
	err = refusalOf(verdict, run, store)
	switch {
	case errors.Is(err, persons.Regrouped) && owner.Register.Unit != p.admit.Unit:
		p.regrouped = err
	case err != nil:
		return err
	default:
		p.record = next.Runs[len(next.Runs)-1].Record
	}
	p.admit.Version = ledger.VersionID(p.admit.Run)
	if !slices.Contains(owner.Versions, p.admit.Version) {
		p.attach = &ledger.Attach{Domain: p.admit.Domain, Version: p.admit.Version}
		return nil
	}
	attached, err := store.Read(p.admit.Version) // a process attached the version, and ended before its Admit
	if err == nil && hasOthers(p.record.Tags, attached) {
		return errOtherImages(p.admit.Run)
	}
	return err
}

// errUnregistered names the ledger explicitly, since DPLODA_CLUSTER may point to another one.
func (c *Coordinator) errUnregistered() error {
	name := c.opt.Run.Domain
	first, _ := domain.SplitCohort(name)
	register := c.opt.Run.Unit.Registration(first)
	if c.opt.Store != nil {
		return fmt.Errorf("data domain %q is not registered in the cluster's ledger; register it with '%s --cluster HOST:PORT'", name, register)
	}
	return fmt.Errorf("data domain %q is not registered in %s; register it with '%s --state %s', or name the right folder with --state",
		name, c.opt.StateDir, register, terminal.Quote(c.opt.StateDir))
}

// candidate returns the run on private images as the register takes it.
func (c *Coordinator) candidate(a ledger.Admit, store *tags.Store, likenesses bool) (persons.Run, error) {
	id := c.opt.Run
	run := persons.RunOf(a, id.Adjacency)
	run.Record.Settings = id.Settings
	if id.Units != nil {
		units, err := id.Units(store.Key(), likenesses)
		if units != nil || err != nil {
			run.Record.Units = units
			return run, err
		}
	}
	all, err := id.Tags(store.Key())
	run.Record.Units = tags.Singles(all)
	return run, err
}

// refusalOf returns why a run may not read its units, with advice for the owner, or nil if it may.
func refusalOf(v persons.Verdict, run persons.Run, store *tags.Store) error {
	if r := v.Refusal; r != nil {
		var err error = r
		switch r.Reason {
		case persons.OtherDomain:
			err = fmt.Errorf("%w; charge the run to it with privacy.domain: %s, or take them out", r, r.Domain)
		case persons.OtherCohort:
			err = fmt.Errorf("%w; 'dploda init FOLDER --name %s --nominal-size N' writes a config that leaves them out", r, r.Domain)
		}
		return store.Overlap(err, r.Images())
	}
	for n, u := range run.Record.Units {
		if v.Units[n].Withdrawn && !u.Unread {
			return ErrWithdrawnSince
		}
	}
	return nil
}

// refusePrivateImages refuses images that are declared public, and that the register knows.
func (c *Coordinator) refusePrivateImages(ctx context.Context, view ledger.View) error {
	withdrawals, err := tags.Withdrawals(c.opt.StateDir)
	if err != nil || len(versionsOf(view))+len(withdrawals)+c.store.Withdrawals() == 0 {
		return err
	}
	register, store, err := c.store.registerOf(ctx, view)
	if err != nil {
		return err
	}
	tagsOf := c.opt.Run.Likenesses
	if tagsOf == nil {
		tagsOf = c.opt.Run.Tags
	}
	all, err := tagsOf(store.Key())
	if err != nil {
		return err
	}
	verdict, _ := persons.Decide(register, persons.Run{ID: c.run, Record: tags.Record{Units: tags.Singles(all)}})
	if r := verdict.Refusal; r != nil && r.Reason == persons.OtherDomain {
		return store.Overlap(fmt.Errorf("images that are declared public (data.public) belong to the private data domain %q; "+
			"take them out, or charge the run to it with data.public: false and privacy.domain: %[1]s", r.Domain), r.Images())
	}
	var theirs []tags.Tag
	if verdict.Refusal != nil {
		theirs = verdict.Refusal.Images()
	}
	for n, tag := range all {
		if verdict.Units[n].Withdrawn {
			theirs = append(theirs, tag)
		}
	}
	if theirs == nil {
		return nil
	}
	return store.Overlap(errors.New("images that are declared public (data.public) are of a person who has withdrawn; take them out"), tags.Merge(theirs))
}
