package coordinator

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/sites"
)

// connect follows recallSecrets.
func (c *Coordinator) connect() (err error) {
	if c.opt.Joint != nil && c.sites == nil {
		c.sites, err = c.opt.Joint.Connect(c.secrets.key)
	}
	return err
}

// round binds a position's masks to the agreement and to all that the site has learnt so far.
// Sites that were told different totals thus add up to nothing.
func round(run ledger.RunView, at sites.Position, state ledger.Hash) sites.Round {
	b := append([]byte("dploda round 1\n"), run.Admit.Roster.Agreement[:]...)
	for _, p := range run.Phases[:at.Phase] {
		b = append(binary.BigEndian.AppendUint64(b, uint64(p.Commits)), p.State[:]...)
	}
	return sites.Round{Position: at, State: sha256.Sum256(append(b, state[:]...))}
}

// position is that of the step after so many commits.
func position(phase, commits int) sites.Position {
	return sites.Position{Phase: uint8(phase), Step: uint32(commits) + 1}
}

// meet comes before a leader's first Plan. Nothing of a phase is charged until all sites have
// arrived at it, in the same state.
func (s *privatePhase) meet() (ended bool, _ error) {
	view := s.view()
	if len(view.Restores) > 0 {
		return false, fmt.Errorf("%w: %s", ledger.ErrRestoredJoint, withdrawRemedy)
	}
	if err := s.c.connect(); err != nil {
		return false, err
	}
	p := view.Phases[s.index]
	last := position(s.index, p.Commits)
	if view.Open == nil || !view.Open.Sent {
		last.Step--
	}
	err := s.wait(s.stop, func(ctx context.Context) error { return s.c.sites.CheckSent(ctx, last, s.aboutSites) })
	if err == nil && !p.Started {
		err = s.barrier(s.stop, s.index)
	}
	return s.ended(err)
}

// lingering is how long a site that has the last total stays for those that have not said so.
// They need its share only if the relay restarts, and may have left themselves if it has.
const lingering = 15 * time.Minute

// part comes before the last joint phase is complete, and so before the keys are destroyed.
func (s *privatePhase) part() error {
	if phases := s.view().Phases; s.index+1 < len(phases) && phases[s.index+1].Mechanism.Joint() {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.stop, lingering)
	defer cancel()
	err := s.barrier(ctx, s.index+1)
	if errors.Is(err, context.DeadlineExceeded) && s.stop.Err() == nil || errors.As(err, new(*sites.EndedError)) {
		s.aboutSites("this site has its model, and not all others have confirmed that they have the same: compare files_sha256 in your statements")
		return nil
	}
	return err
}

// barrier is the round before a phase. Its vectors are empty, and so cost nothing.
func (s *privatePhase) barrier(ctx context.Context, phase int) error {
	r, masked := s.sent(sites.Position{Phase: uint8(phase)})
	_, err := s.add(ctx, sites.Request{Round: r, Masked: masked})
	return err
}

// exchange turns the share of a Plan that has its Send into the total of all sites.
func (s *privatePhase) exchange(e core.Exchange) ([]core.Event, error) {
	open := e.Plan
	if s.masked != open.Charge { // an earlier leader may have stored the total
		if durable, err := s.recoverSum(open); durable != nil || err != nil {
			return durable, err
		}
	}
	q := sites.Request{Round: round(s.view(), position(s.index, int(open.Plan.Step)), open.Plan.State), Dim: s.Dim}
	var err error
	if q.Masked, err = s.storedShare(s.Name, open.Charge); errors.As(err, new(absent)) {
		return nil, err
	}
	total, err := s.add(s.stop, q)
	switch ended, err := s.ended(err); {
	case errors.Is(err, ErrStopped):
		return []core.Event{core.Stop{}, core.Done{}}, nil
	case err != nil:
		return nil, err
	case ended:
		return []core.Event{core.Ended{}}, nil
	}
	if err := s.Arrow("total arrived"); err != nil {
		return nil, err
	}
	return s.publish(open, total)
}

func (s *privatePhase) add(ctx context.Context, q sites.Request) (total []int32, _ error) {
	for i, p := range s.view().Phases[:q.Round.Phase] {
		if p.Short() {
			q.Ended = append(q.Ended, position(i, p.Commits))
		}
	}
	q.Earlier, q.Waiting = s.sent, s.aboutSites
	err := s.wait(ctx, func(ctx context.Context) (err error) {
		total, err = s.c.sites.Add(ctx, q)
		return err
	})
	return total, err
}

// aboutSites reports a note, and keeps it in the log for an owner who looks later.
func (s *privatePhase) aboutSites(note string) {
	if s.Report(note); note != "" {
		s.Log.Info(note)
	}
}

const withdrawRemedy = "leave the run with 'dploda sites withdraw', which tells the other sites"

// wait lets do wait for the other sites as long as this replica leads, and is not asked to stop.
func (s *privatePhase) wait(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Tenure, cancel)()
	switch err := s.Heartbeat.Suspend(func() error { return do(ctx) }); {
	case errors.Is(err, sites.ErrLost):
		return fmt.Errorf("%w: %s", err, withdrawRemedy)
	case errors.Is(err, sites.ErrRolledBack):
		return fmt.Errorf("%w. If the state folder was copied or restored, %s. Otherwise the relay or another site lies: replace the relay, and start again", err, withdrawRemedy)
	case !errors.Is(err, context.Canceled):
		return err
	case s.Tenure.Err() != nil:
		return ErrDeposed
	}
	return fmt.Errorf("%w: %w", ErrStopped, s.stop.Err())
}

// ended tells the user if err says that another site has ended the phase, and else returns it.
func (s *privatePhase) ended(err error) (bool, error) {
	end, ok := errors.AsType[*sites.EndedError](err)
	if !ok {
		return false, err
	}
	cause := ", since crashes there have used up its reserve of charges"
	if end.Withdrawn {
		cause = ""
	}
	s.aboutSites(fmt.Sprintf("%v%s: phase %s ends after %d of %d steps. This site keeps what was released until now, and spends nothing on the other steps",
		end, cause, s.Name, s.phaseView().Commits, s.mechanism.Steps))
	return true, nil
}
