package coordinator

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// replicatedPhase is a phase that all replicas of a site carry out together.
type replicatedPhase interface {
	driver.Interpreter
	// keepUp brings the learner up to date with what this replica knows, and reports whether the phase is done.
	keepUp(ctx context.Context, leading bool) (done bool, err error)
	// readPushed parses a sum that the leader has pushed, and that is durable here. The returned function applies the
	// sum and returns the hash of the new state, or nil if the learner is not ready for it.
	readPushed([]checkpoint.Section) (take func() ([]byte, error), err error)
	// retain removes the files that the newest checkpoints cover.
	retain() error
	// takeOver sets the fleet and the core of a new leader, whose log is current. It sets
	// neither if no step is left.
	takeOver(context.Context) error
	// stepDown wipes what only a leader holds.
	stepDown()
}

// phaseLoop leads a phase while this replica is raft's leader, and else follows it.
type phaseLoop struct {
	driver.Driver
	phase    replicatedPhase
	store    *Store
	files    *phaseFiles
	learner  Learner
	hasher   hasher
	observe  func(Progress)
	reported int    // the last step that was passed to observe
	term     uint64 // in which this replica leads, or led last
}

// newPhaseLoop completes a driver that has Name, Dim, Log, Workers and Arrow.
func newPhaseLoop(phase replicatedPhase, d driver.Driver, store *Store, files *phaseFiles, learner Learner) phaseLoop {
	d.Phase, d.Heartbeat, d.Pushes = phase, &store.heartbeat, make(chan driver.Push)
	return phaseLoop{Driver: d, phase: phase, store: store, files: files, learner: learner, hasher: sha256.New, reported: -1}
}

// run returns when the phase is at its end.
func (l *phaseLoop) run(ctx context.Context) error {
	defer l.Heartbeat.Begin()()
	defer l.files.sums.Release()
	defer l.listen()()
	lacks := lacking{store: l.store}
	for {
		l.Heartbeat.Beat()
		changed := l.store.Watch()
		term, leading := l.store.Leads()
		done, err := l.phase.keepUp(ctx, leading)
		if leading && !done && err == nil {
			done, err = l.lead(ctx, term)
		}
		switch {
		case done:
			return nil
		case leading:
			err = l.beforeRetry(ctx, &lacks, err)
		case err != nil:
			// Another replica may have what is missing, as soon as it is in reach.
			l.Log.Warn("this replica cannot follow yet", "phase", l.Name, "cause", err)
			err = l.waitToFollow(ctx)
		default:
			err = l.follow(ctx, changed)
		}
		if err != nil {
			return err
		}
	}
}

// lead takes the phase to its end while this replica leads. It returns ErrDeposed if the leadership ends first. It
// returns false and no error if an earlier leader has left nothing to do.
func (l *phaseLoop) lead(ctx context.Context, term uint64) (done bool, err error) {
	tenure, end := l.store.WhileLeading(context.WithoutCancel(ctx), term)
	defer end()
	l.term, l.Tenure = term, tenure
	defer func() {
		l.phase.stepDown()
		l.Leadership = driver.Leadership{}
	}()
	if err := l.store.Barrier(); err != nil {
		return false, err
	}
	if l.Deposed() {
		return false, ErrDeposed
	}
	if err := l.phase.takeOver(ctx); err != nil || l.Core == nil {
		return false, err
	}
	err = l.deposedOr(l.Drive(ctx))
	return err == nil, err
}

// firstGeneration returns a number above every generation of earlier terms, and of earlier starts in this term. Workers
// ignore generations lower than one that they have seen.
func (l *phaseLoop) firstGeneration(start uint64) uint64 { return l.term<<40 | start<<24 }

// beforeRetry is called when lead has returned before the phase's end. It pauses before the next check of who leads,
// or returns cause if a retry cannot help.
func (l *phaseLoop) beforeRetry(ctx context.Context, lacks *lacking, cause error) error {
	var file absent
	switch {
	case errors.Is(cause, driver.ErrReplaced):
		return nil
	case errors.As(cause, &file) && l.store.others():
		l.phase.Report("waiting: " + file.what + " is on no coordinator in reach; bring one back that was there last")
		return lacks.wait(ctx, cause, l.waitToFollow)
	case errors.Is(cause, ErrDeposed):
		l.Log.Warn("this replica does not lead any more, or has no majority", "phase", l.Name, "term", l.term)
	case cause != nil:
		return cause
	}
	return pause(ctx, leadAgain)
}

// Deposed reports whether the term in which this replica led is over. What it knows of the log is then out of date,
// even if it leads again in a later term.
func (l *phaseLoop) Deposed() bool {
	term, leading := l.store.Leads()
	return !leading || term != l.term
}

// deposedOr returns ErrDeposed if this replica's term is or may be over, and else err. To a deposed leader, the work of
// its successors can look like damage.
func (l *phaseLoop) deposedOr(err error) error {
	switch {
	case err == nil, errors.Is(err, ErrDeposed), errors.As(err, new(errCrash)):
	case l.Deposed(), l.store.inCluster() && MayHaveMoved(err):
		return fmt.Errorf("%w: %w", ErrDeposed, err)
	}
	return err
}

// follow waits for the next event. It applies a sum that the leader has published, and leaves a change of the log or of
// the leader to the caller.
func (l *phaseLoop) follow(ctx context.Context, changed <-chan struct{}) (err error) {
	l.reportStep()
	select {
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrStopped, ctx.Err())
	case <-changed:
	case <-time.After(driver.BeatEvery):
	case p := <-l.Pushes:
		var answer []byte
		answer, err = p.Take()
		p.Answer <- answer
	}
	return err
}

// waitToFollow waits before a follower's next attempt to catch up. A sum that the leader publishes meanwhile is not
// applied, but is stored here and counts toward the majority.
func (l *phaseLoop) waitToFollow(ctx context.Context) error {
	again := time.After(followAgain)
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrStopped, ctx.Err())
		case p := <-l.Pushes:
			p.Answer <- nil
		case <-again:
			return nil
		}
	}
}

// reportStep reports a step that was not reported yet.
func (l *phaseLoop) reportStep() {
	if l.reported != l.Applied {
		l.phase.Report("")
	}
}

// tell fills in the fields of Progress that are common to all phases, and passes it to observe.
func (l *phaseLoop) tell(p Progress) {
	p.Phase, p.Step, p.Idle = l.Name, l.Applied, l.Idle
	if l.Fleet != nil {
		p.Workers = len(l.Fleet.Workers())
	}
	l.reported = l.Applied
	l.observe(p)
}

func (l *phaseLoop) Parameters() []byte { return l.learner.Parameters() }

// learn applies one sum and takes the new state's hash.
func (l *phaseLoop) learn(step uint64, sum []int32) error {
	if len(sum) != l.Dim {
		return fmt.Errorf("a sum of phase %q has %d coordinates instead of %d", l.Name, len(sum), l.Dim)
	}
	err := l.learner.Apply(step, sum)
	if err != nil {
		return fmt.Errorf("the learner of phase %q failed on step %d: %w", l.Name, step, err)
	}
	l.State, err = l.hasher.state(l.learner)
	l.Applied++
	l.Heartbeat.Beat()
	return err
}

// A publisher makes a sum durable on a majority of the replicas, and returns its hash. After applying the sum, each
// replica must have the state hash that the callback returns. The callback blocks until the local learner has applied the sum,
// and returns nil if that failed.
type publisher func(want func() []byte) (ledger.Hash, error)

// replicate applies the sum of a charge to the learner, and begins to broadcast the new state, while it publishes the
// sum.
func (l *phaseLoop) replicate(charge ledger.ChargeID, learn func() error, publish publisher) ([]core.Event, error) {
	var state ledger.Hash // a copy, since want may be called after the learner has gone on
	var failed error
	var learning sync.WaitGroup
	learning.Go(func() {
		failed = safeguard.Contain(func() error { // the caller's own containment does not reach this goroutine
			if err := learn(); err != nil {
				return err
			}
			l.BroadcastAhead()
			return nil
		})
		state = l.State
	})
	blob, lost := publish(func() []byte {
		if learning.Wait(); failed != nil {
			return nil
		}
		return state[:]
	})
	learning.Wait()
	if err := cmp.Or(failed, lost); err != nil {
		return nil, err
	}
	return []core.Event{core.Durable{Charge: charge, Blob: blob, NewState: state}}, nil
}
