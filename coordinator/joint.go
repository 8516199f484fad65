package coordinator

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/sites"
)

// connect connects to the other sites of a joint run. It needs the key that recallSecrets reads.
func (c *Coordinator) connect() (err error) {
	if c.opt.Joint != nil && c.sites == nil {
		c.sites, err = c.opt.Joint.Connect(c.secrets.key)
	}
	return err
}

// round returns the values from which the masks of a position (a phase and a step) are derived. They cover the
// sites' agreement and the model states so far, so that the masks of two sites that were told different totals do
// not cancel. The state of a parallel phase is left out: it includes the site's own classifier, whose bits depend
// on the site's device, and no total changes what such a phase computes next.
func round(run ledger.RunView, at sites.Position, state ledger.Hash) sites.Round {
	b := append([]byte("dploda round 1\n"), run.Admit.Roster.Agreement[:]...)
	if int(at.Phase) < len(run.Phases) && run.Phases[at.Phase].Mechanism.Parallel {
		state = ledger.Hash{}
	}
	for _, p := range run.Phases[:at.Phase] {
		if p.Mechanism.Parallel {
			p.State = ledger.Hash{}
		}
		b = append(binary.BigEndian.AppendUint64(b, uint64(p.Commits)), p.State[:]...)
	}
	return sites.Round{Position: at, Without: sites.Set(run.Without), State: sha256.Sum256(append(b, state[:]...))}
}

// position returns the position of a phase's next step, after the given number of commits.
func position(phase, commits int) sites.Position {
	return sites.Position{Phase: uint8(phase), Step: uint32(commits) + 1}
}

// meet waits for the other sites before a leader's first Plan. Nothing of a phase is charged until all remaining
// sites have reached it in the same state. Nor may any of them have seen a masked sum of this site that this site's
// ledger lacks, which would show that the ledger was rolled back.
func (s *privatePhase) meet() (ended bool, _ error) {
	if err := s.store.RequireLogVersion(); err != nil {
		return false, s.deposedOr(err)
	}
	if err := s.exclude(s.c.opt.Joint.Without); err != nil {
		return false, err
	}
	if !s.drawn.Joint() {
		return false, nil
	}
	view := s.view()
	if len(view.Restores) > 0 {
		return false, fmt.Errorf("%w: %s", ledger.ErrRestoredJoint, aloneRemedy)
	}
	if err := s.c.connect(); err != nil {
		return false, err
	}
	p := view.Phases[s.index]
	if !p.Started {
		if err := s.barrier(s.stop, s.index); err != nil {
			return s.ended(err)
		}
	}
	exchanges := view.Open != nil && (view.Open.Sent || view.Open.Stale) // the exchange then compares the sites' standings
	if exchanges || p.Commits == p.Mechanism.Steps || p.Short() {
		return false, nil
	}
	return false, s.meetOthers()
}

// lingering is how long a site that has the last total waits for the other sites to confirm that they have it too. They
// need this site only if the relay restarts, and in that case they may have left already.
const lingering = 15 * time.Minute

// part takes leave of the other sites. In the last joint phase, it waits until they confirm that they have the last
// total. That must happen before the phase is complete, because the run's keys may be destroyed then.
func (s *privatePhase) part() error {
	if phases := s.view().Phases; s.index+1 < len(phases) && phases[s.index+1].Mechanism.Joint() {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.stop, lingering)
	defer cancel()
	for s.drawn.Joint() {
		err := s.barrier(ctx, s.index+1)
		if errors.Is(err, context.DeadlineExceeded) && s.stop.Err() == nil {
			s.aboutSites("this site has its model, and not all others have confirmed that they have the same: " +
				"compare files_sha256 in your statements")
			return nil
		}
		departed, ok := errors.AsType[*sites.DepartedError](err)
		if !ok {
			return err
		}
		s.aboutSites(strings.Join(departed.Causes, "; "))
		if err := s.exclude(departed.Without); err != nil { // no step is left that would need an approval
			return err
		}
	}
	return nil
}

// barrier waits until all sites have reached a phase, by a round of the protocol with empty vectors. Such a round
// holds no private data, and so needs no charge.
func (s *privatePhase) barrier(ctx context.Context, phase int) error {
	q := s.request(round(s.view(), sites.Position{Phase: uint8(phase)}, ledger.Hash{}))
	q.Masked = s.c.sites.Mask(q.Round, nil)
	return s.wait(ctx, func(ctx context.Context) error {
		_, err := s.c.sites.Add(ctx, q)
		return err
	})
}

// exchange advances a Plan that has its Send by one stage: it agrees on the attempt or, if that is done, gets the total
// of all sites.
func (s *privatePhase) exchange(e core.Exchange) ([]core.Event, error) {
	open := e.Plan
	if s.masked != open.Charge { // an earlier leader may have stored the total
		if durable, err := s.recoverSum(open); durable != nil || err != nil {
			return durable, err
		}
	}
	q := s.stepRequest(open)
	if open.Attempt == (ledger.Hash{}) {
		agreed := core.Agreed{Charge: open.Charge}
		err := s.wait(s.stop, func(ctx context.Context) (err error) {
			agreed.Attempt, err = s.c.sites.Attempt(ctx, q)
			return err
		})
		if err != nil {
			return s.conclude(open, nil, err)
		}
		return []core.Event{agreed}, nil
	}
	q.Round.Attempt = open.Attempt
	switch share, err := s.storedShare(open.Charge); {
	case errors.As(err, new(absent)):
		return nil, err
	case err == nil: // without the file, the relay may still have the masked sum
		q.Masked = s.c.sites.Bind(q.Round, share)
	}
	var total []int32
	err := s.wait(s.stop, func(ctx context.Context) (err error) {
		total, err = s.c.sites.Add(ctx, q)
		return err
	})
	s.mechanism.Rescale(total, open.Without.Len())
	return s.conclude(open, total, err)
}

// conclude turns the outcome of a wait for the open Plan's total into events. It fetches a total that another site has.
func (s *privatePhase) conclude(open ledger.OpenPlan, total []int32, err error) ([]core.Event, error) {
	if ahead, ok := errors.AsType[*sites.AheadError](err); ok {
		q := s.stepRequest(open)
		err = s.wait(s.stop, func(ctx context.Context) (err error) {
			total, err = s.c.sites.Fetch(ctx, q, ahead.Site)
			return err
		})
	}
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

// request returns the fields that this site's requests have in every round.
func (s *privatePhase) request(r sites.Round) sites.Request {
	view := s.view()
	q := sites.Request{Round: r, Standing: standing(view, s.index), Earlier: s.earlier, Waiting: s.aboutSites}
	for i, p := range view.Phases[:r.Phase] {
		if p.Short() {
			q.Ended = append(q.Ended, position(i, p.Commits))
		}
	}
	return q
}

// stepRequest returns this site's request for the rounds of the open Plan.
func (s *privatePhase) stepRequest(open ledger.OpenPlan) sites.Request {
	q := s.request(round(s.view(), position(s.index, int(open.Plan.Step)), open.Plan.State))
	q.Dim = s.Dim
	q.Ticket = open.Charge
	return q
}

// earlier implements sites.Request.Earlier.
func (s *privatePhase) earlier(at sites.Position) (state [32]byte, total []int32) {
	view := s.view()
	if at.Step == 0 {
		return round(view, at, ledger.Hash{}).State, nil
	}
	p := view.Phases[at.Phase]
	if int(at.Step) > p.Commits {
		return round(view, at, p.State).State, nil
	}
	c := s.c.commits(p.Mechanism.Phase)[at.Step-1]
	files, err := openPhaseFiles(s.store.replicas, s.c.run, p.Mechanism.Phase)
	if err == nil {
		total, _ = files.sum(s.Tenure, c.Blob, c.Plan, c.Charge) // if the file is gone, the other site waits and says for whom
	}
	return round(view, at, c.PrevState).State, total
}

// aboutSites reports a note, and keeps it in the log for an owner who looks later.
func (s *privatePhase) aboutSites(note string) {
	if s.Report(note); note != "" {
		s.Log.Info(note)
	}
}

// wait calls do, which waits for the other sites. It cancels do when ctx ends or this replica stops leading.
func (s *privatePhase) wait(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Tenure, cancel)()
	err := s.Heartbeat.Suspend(func() error { return do(ctx) })
	switch rolledBack, ok := errors.AsType[*sites.RolledBackError](err); {
	case ok:
		return s.countRolledBack(rolledBack)
	case errors.Is(err, sites.ErrLost):
		return fmt.Errorf("%w: %s", err, aloneRemedy)
	case !errors.Is(err, context.Canceled):
		return err
	case s.Tenure.Err() != nil:
		return ErrDeposed
	}
	return fmt.Errorf("%w: %w", ErrStopped, s.stop.Err())
}

// ended reports whether err says that another site has ended the phase, and then tells the user. It returns any other
// error unchanged.
func (s *privatePhase) ended(err error) (bool, error) {
	end, ok := errors.AsType[*sites.EndedError](err)
	if !ok {
		return false, err
	}
	s.aboutSites(fmt.Sprintf("%v, since crashes there have used up its reserve of charges: phase %s ends after %d of %d "+
		"steps. This site keeps what was released until now, and spends nothing on the other steps",
		end, s.Name, s.phaseView().Commits, s.mechanism.Steps))
	return true, nil
}
