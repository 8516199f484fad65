package coordinator

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/sites"
)

// aloneRemedy is for a site that can take no further step with the others.
const aloneRemedy = "go on alone with 'dploda sites continue CONFIG --alone', or end with the model so far by " +
	"'dploda sites withdraw CONFIG'; then start the run again. The others go on without this site"

// exclude records in the ledger that the sites in gone are left out of the run too, and sets the noise that the
// remaining sites need.
func (s *privatePhase) exclude(gone sites.Set) error {
	view := s.view()
	without := view.Without | ledger.SiteSet(gone)
	if without != view.Without {
		err := s.proposeNow("exclude", func(prev ledger.Hash) ledger.Entry {
			return ledger.Exclude{Run: s.c.run, Prev: prev, Without: without}
		})
		if err != nil {
			return err
		}
	}
	s.drawn = s.mechanism.Without(without.Len())
	if without != 0 {
		s.aboutSites(fmt.Sprintf("phase %s goes on without %s", s.Name, strings.Join(view.Admit.Roster.Names(without), ", ")))
	}
	return nil
}

// proposeNow proposes an entry that is no part of a step.
func (s *privatePhase) proposeNow(kind string, build func(prev ledger.Hash) ledger.Entry) error {
	_, err := s.c.propose(kind, build)
	return s.deposedOr(err)
}

// recoverStale looks for the total of a Plan that was charged before the roster shrank. It returns no event if none of
// the remaining sites has committed that total, and they then all plan the step again. The masks of the lost total are
// never removed.
func (s *privatePhase) recoverStale(open ledger.OpenPlan) ([]core.Event, error) {
	if !s.drawn.Joint() {
		return s.recoverSum(open)
	}
	err := s.meetOthers()
	if err == nil {
		return nil, nil
	}
	return s.conclude(open, nil, err)
}

// meetOthers waits until all remaining sites have said where they stand.
func (s *privatePhase) meetOthers() error {
	q := s.request(sites.Round{})
	return s.wait(s.stop, func(ctx context.Context) error { return s.c.sites.Meet(ctx, q) })
}

// standing says how far a run has come. phase is the index of its current phase.
func standing(run ledger.RunView, phase int) sites.Standing {
	now := sites.Standing{At: position(phase, run.Phases[phase].Commits), Without: sites.Set(run.Without)}
	for _, stretch := range run.Stretches {
		now.Totals += uint32(stretch.To - stretch.From)
		now.TotalWithout = sites.Set(stretch.Without)
	}
	if open := run.Open; open != nil && open.Sent {
		now.Sent = true
		now.SentWithout = sites.Set(open.Without)
		now.Bound = open.Attempt != ledger.Hash{}
	}
	return now
}

// countRolledBack enters the charges that a rollback has lost in the ledger, as a restore does, and returns the error
// with which the run stops.
func (s *privatePhase) countRolledBack(cause *sites.RolledBackError) error {
	var incarnation ledger.Incarnation
	rand.Read(incarnation[:])
	view := s.view()
	counted := 0
	for i := s.index; i < len(view.Phases); i++ {
		lost := lostCharges(view, i, cause.Reached)
		if lost == 0 && i > s.index {
			continue
		}
		err := s.proposeNow("restore", func(prev ledger.Hash) ledger.Entry {
			return ledger.Restore{
				Run: s.c.run, Prev: prev, Phase: view.Phases[i].Mechanism.Phase, Charges: uint64(lost),
				Incarnation: incarnation, Reason: "the state folder was rolled back, as the sites' signed standings showed",
			}
		})
		if err != nil {
			return errors.Join(cause, err)
		}
		counted += lost
	}
	return fmt.Errorf("%w. The ledger now counts %d lost charges: %s", cause, counted, aloneRemedy)
}

// lostCharges bounds the charges of a phase that have released something but are missing from the ledger, given
// that some site has got as far as reached. It counts one for each step up to there, and one for each site that was
// left out, since each change of the roster may have repeated a step. For example, a ledger with 10 commits lacks
// at most 5 charges if another site is at step 14 and has left one site out. The result never exceeds the charges
// that the phase has left.
func lostCharges(run ledger.RunView, phase int, reached sites.Standing) int {
	p := run.Phases[phase]
	left := p.Mechanism.Charges() - p.Charges
	at := int(reached.At.Phase)
	steps := p.Mechanism.Steps
	switch {
	case at < phase && run.Phases[at+1].Mechanism.Joint():
		return 0
	case at < phase: // after the last joint phase, the site may have run its own phases alone
		return max(0, left)
	case at == phase:
		steps = min(steps, int(reached.At.Step))
	}
	return max(0, min(left, steps-p.Commits+ledger.SiteSet(reached.Without).Len()))
}
