package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
)

// commit is a Commit of one phase with the step it committed.
type commit struct {
	ledger.Commit
	Step    uint64
	Charges int // how many charges the phase had at this Commit
}

// commitIndex finds a phase's commits in a ledger that grows, and reads each entry once.
type commitIndex struct {
	run     ledger.RunID
	phase   string
	read    int                      // how many entries have been read
	steps   map[ledger.PlanID]uint64 // of the phase's Plans that have no Commit
	charges int
	commits []commit
}

func newCommitIndex(run ledger.RunID, phase string) *commitIndex {
	return &commitIndex{run: run, phase: phase, steps: map[ledger.PlanID]uint64{}}
}

// update returns the commits in order; commit i is of step i.
func (x *commitIndex) update(events [][]byte) []commit {
	for ; x.read < len(events); x.read++ {
		raw := events[x.read]
		e, err := ledger.Decode(raw)
		if err != nil {
			panic(err) // the machine accepted it
		}
		switch e := e.(type) {
		case ledger.Plan:
			if e.Run == x.run && e.Phase == x.phase {
				x.steps[ledger.PlanID(ledger.HashOf(raw))] = e.Step
			}
		case ledger.Charge:
			if _, ok := x.steps[e.Plan]; ok {
				x.charges++
			}
		case ledger.Restore:
			if e.Run == x.run && e.Phase == x.phase {
				x.charges += int(e.Charges)
			}
		case ledger.Commit:
			if step, ok := x.steps[e.Plan]; ok {
				x.commits = append(x.commits, commit{e, step, x.charges})
				delete(x.steps, e.Plan)
			}
		}
	}
	return slices.Clip(x.commits)
}

// commits returns the commits of a phase of the run in order; commit i is of step i.
func (c *Coordinator) commits(phase string) []commit {
	c.indexing.Lock()
	defer c.indexing.Unlock()
	if c.indexes[phase] == nil {
		c.indexes[phase] = newCommitIndex(c.run, phase)
	}
	return c.indexes[phase].update(c.Events())
}

// catchUp brings the learner up to the ledger's state. The learner may stay ahead by noised sums whose Commits this
// replica's ledger does not show yet. If current says that the ledger is up to date, it may be ahead only by the sum of
// the open Plan's charge.
func (s *privatePhase) catchUp(ctx context.Context, current bool) error {
	view := s.view()
	p := view.Phases[s.index]
	switch {
	case s.truncated:
		return nil
	case !s.known:
	case s.Applied == p.Commits && (!p.Started || s.State == p.State):
		return nil
	case s.Applied > p.Commits && !current:
		return nil
	case s.Applied == p.Commits+1 && view.Open != nil && view.Open.Charged && view.Open.Charge == s.ahead:
		return nil
	case s.Applied < p.Commits:
		if commits := s.commits(); commits[s.Applied].PrevState == s.State && s.replaySums(ctx, commits, s.Applied) == nil {
			return nil
		}
	}
	var err error
	s.known = false
	if s.mark, err = s.rebuild(ctx, current); err != nil {
		return err
	}
	s.known, s.ahead = true, ledger.ChargeID{}
	return nil
}

func (s *privatePhase) commits() []commit { return s.c.commits(s.Name) }

// rebuild brings the learner to the state that the ledger names. It starts from the newest whole checkpoint, or else
// from the initial state, and applies the noised sums committed since. It returns the checkpoint's mark.
//
// current says that this replica's ledger is up to date. Otherwise a checkpoint may be newer than the ledger.
func (s *privatePhase) rebuild(ctx context.Context, current bool) (core.Mark, error) {
	h := phaseHistory{view: s.phaseView(), commits: s.commits(), named: s.store.namedCheckpoints(s.c.run, s.Name)}
	found, err := s.newestCheckpoint(ctx, h, current)
	switch {
	case err != nil:
		return core.NoCheckpoint, err
	case found.content == nil:
		return core.NoCheckpoint, s.replayFromStart(ctx, h, found.missing)
	}
	if err := restore(s.learner, *found.content); err != nil {
		return core.NoCheckpoint, fmt.Errorf("the checkpoint %s does not fit this run's learner: %w", s.files.checkpoints.Path(found.ref), err)
	}
	at := found.content.Position
	state, _ := h.stateAfter(at.Commits)
	s.hasher = hasherOf(found.content.Learner, state)
	mark := at.mark()
	if s.store.inCluster() && !slices.Contains(h.named, found.ref) {
		// The checkpoint may be on this disk alone, so make a new one. A restore from another disk counts only the
		// charges that may follow the last checkpoint that a majority has.
		mark = core.NoCheckpoint
	}
	return mark, s.replaySums(ctx, h.commits, at.Commits)
}

// phaseHistory is what the log says of a phase.
type phaseHistory struct {
	view    ledger.PhaseView
	commits []commit
	named   []checkpoint.Ref // checkpoints that a majority has
}

// stateAfter returns the state after n commits. No state is known before the first Plan.
func (h phaseHistory) stateAfter(n int) (state ledger.Hash, known bool) {
	switch {
	case n > 0:
		return h.commits[n-1].NewState, true
	case len(h.commits) > 0:
		return h.commits[0].PrevState, true
	}
	return h.view.State, h.view.Started
}

// leadsTo reports whether a checkpoint holds the state that the ledger names for its step. It is false for a checkpoint
// of an initial state that no Plan has named.
func (h phaseHistory) leadsTo(c Checkpoint) bool {
	state, known := h.stateAfter(c.Position.Commits)
	return known && c.Position.State == state.String() && hasherOf(c.Learner, state) != nil
}

// foundCheckpoint is the outcome of a search.
type foundCheckpoint struct {
	ref     checkpoint.Ref
	content *Checkpoint // nil if none serves
	missing error       // set if a checkpoint that the log names is on no reachable replica
}

// newestCheckpoint looks here and on the other replicas for the newest checkpoint that is whole and fits the ledger.
func (s *privatePhase) newestCheckpoint(ctx context.Context, h phaseHistory, current bool) (found foundCheckpoint, err error) {
	refs, err := s.checkpointRefs(h.named)
	if err != nil {
		return found, err
	}
	for _, ref := range slices.Backward(refs) {
		c, err := s.files.checkpoint(ctx, ref, s.c.Events())
		if errors.As(err, new(absent)) {
			found.missing = err
			continue
		}
		if err != nil {
			s.Log.Warn("a checkpoint is damaged; an earlier one serves", "cause", err)
			continue
		}
		if err := s.checkPosition(c.Position, ref, len(h.commits)); err != nil {
			if current {
				return found, err
			}
			continue
		}
		s.c.keepInterval(c.Position.Every)
		if h.leadsTo(c) {
			return foundCheckpoint{ref: ref, content: &c}, nil
		}
	}
	return found, nil
}

// checkpointRefs are the checkpoints on this disk and the named ones, oldest first.
func (s *privatePhase) checkpointRefs(named []checkpoint.Ref) ([]checkpoint.Ref, error) {
	refs, err := s.files.checkpoints.List()
	for _, ref := range named {
		if !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		}
	}
	slices.SortFunc(refs, func(a, b checkpoint.Ref) int { return strings.Compare(a.Label, b.Label) })
	return refs, err
}

// keepInterval limits the checkpoint interval to the one that a stored checkpoint promised (Position.Every),
// because a restore from that checkpoint assumes that no more charges followed it. For example, if a run with an
// interval of 20 is resumed with 100, it keeps 20; otherwise a restore could count 20 lost charges where 100 were
// made. The limit also binds later phases, whose own checkpoints may be damaged.
func (c *Coordinator) keepInterval(promised int) {
	if promised < c.checkpointEvery {
		c.log.Warn("the run keeps the shorter checkpoint interval that it had: a restore counts on it", "checkpoint_every", promised, "configured", c.opt.CheckpointEvery)
		c.checkpointEvery = promised
	}
}

// replayFromStart rebuilds the learner from its initial state, if no checkpoint is usable. missing, unless nil, is the
// error for an unreachable checkpoint that might have served.
func (s *privatePhase) replayFromStart(ctx context.Context, h phaseHistory, missing error) error {
	began := s.newHasher()
	if state, known := h.stateAfter(0); known {
		began = hasherOf(s.initial, state)
	}
	if began == nil {
		return cmp.Or(missing, fmt.Errorf("phase %q was begun from another initial state (another base model or configuration), and no whole checkpoint is left in %s", s.Name, runFolder(s.c.opt.StateDir, s.c.run)))
	}
	s.hasher = began
	if err := s.learner.UnmarshalState(s.initial); err != nil {
		return fmt.Errorf("the learner of phase %q does not take its own initial state: %w", s.Name, err)
	}
	return s.replaySums(ctx, h.commits, 0)
}

// restore brings a learner to where a checkpoint was made.
func restore(l Learner, c Checkpoint) error {
	err := l.UnmarshalState(c.Learner)
	if r, ok := l.(Recaller); ok && err == nil {
		err = r.Recall(c.Tensors)
	}
	return err
}

// checkPosition refuses a ledger that is older than a checkpoint, or that is not the ledger with which the checkpoint
// was made.
func (s *privatePhase) checkPosition(p Position, ref checkpoint.Ref, commits int) error {
	head, err := parseHash(p.Head)
	if err != nil {
		return err
	}
	events := s.c.ledger.fsm.events()
	switch {
	case p.Run != s.c.run.String() || p.Phase != s.Name:
		return fmt.Errorf("the checkpoint %s is of another run or phase", s.files.checkpoints.Path(ref))
	case p.Commits < 0 || p.Commits > commits || p.Entries < 1 || p.Entries > len(events) || ledger.HashOf(events[p.Entries-1]) != head:
		return fmt.Errorf("the ledger in %s is not the one with which the checkpoint %s was made: it was lost, edited or rolled back, and what was spent is not known", s.c.opt.StateDir, s.files.checkpoints.Path(ref))
	}
	return nil
}

// replaySums applies the noised sums committed from step from on. Every state
// must be the ledger's.
func (s *privatePhase) replaySums(ctx context.Context, commits []commit, from int) error {
	for _, c := range commits[from:] {
		values, err := s.files.sum(ctx, c.Blob, c.Plan, c.Charge)
		if err != nil {
			if s.truncated = s.mayTruncate(c.Step); !s.truncated {
				return errLostSum(s.files, s.view(), s.index, c.Step, err)
			}
			commits = commits[:c.Step]
			break
		}
		if err := s.learn(c.Step, values); err != nil {
			return err
		}
		if s.State != c.NewState {
			return fmt.Errorf("applying step %d of phase %q again gives another state than the ledger's: the learner or the arithmetic has changed", c.Step, s.Name)
		}
	}
	s.Applied = len(commits)
	var err error
	s.State, err = s.hasher.state(s.learner)
	return err
}

// mayTruncate reports whether the learner may stop at a step whose sum is lost. That is allowed only in a closed
// run, which takes no further step and so does not need the ledger's last state, and only if there is no other
// replica that might have the sum.
func (s *privatePhase) mayTruncate(step uint64) bool {
	return !s.known && s.view().Closed && !s.store.others() && closingHelps(s.view(), s.index, step)
}
