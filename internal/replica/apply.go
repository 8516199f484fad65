package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/system/disk"
)

// What an error of Apply means. Each stands in a sentence of its own.
var (
	// ErrNotLeader: the entry is certainly not in the log.
	ErrNotLeader = errors.New("the entry was not taken")
	// ErrUnknown: the entry may or may not be in the log, now or later. A Barrier
	// that succeeds after it settles the question.
	ErrUnknown = errors.New("it is not known whether the entry was taken")
)

// Apply puts data into the log and returns the state machine's answer, once a
// quorum has it on disk. It takes timeout at most.
func (n *Node) Apply(data []byte, timeout time.Duration) (any, error) {
	var applied raft.ApplyFuture
	err := within(time.Now().Add(timeout), func(left time.Duration) raft.Future {
		applied = n.raft.Apply(data, left)
		return applied
	})
	if err != nil {
		return nil, n.explain(err)
	}
	return applied.Response(), nil
}

// Barrier returns once everything that was committed before is applied here. It
// succeeds on a leader only.
func (n *Node) Barrier(timeout time.Duration) error {
	return n.explain(within(time.Now().Add(timeout), n.raft.Barrier))
}

var errTime = errors.New("no answer in time")

// within asks raft and waits for its answer until deadline. raft's own time-outs cover only the
// way into its queue, not every request has one, and one of 0 or less is none. What waits on
// after the deadline ends when raft answers: it loses its leadership or stops.
func within(deadline time.Time, ask func(left time.Duration) raft.Future) error {
	left := max(time.Until(deadline), 1)
	done := make(chan error, 1)
	go func() { done <- ask(left).Error() }()
	select {
	case err := <-done:
		return err
	case <-time.After(left):
		return errTime
	}
}

// explain says what a person can do about a log that cannot be written.
func (n *Node) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		if id, address := n.Leader(); id != "" && id != n.id {
			return fmt.Errorf("this replica does not lead, %s at %s does: %w", Name(id), address, ErrNotLeader)
		}
		return fmt.Errorf("there is no leader at the moment, %s: %w", n.reach(), ErrNotLeader)
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return fmt.Errorf("the ledger in %s is busy: %w", n.dir, ErrNotLeader)
	}
	err = n.logs.cause(err)
	switch {
	case disk.IsFull(err):
		return fmt.Errorf("the ledger in %s cannot be written, the disk is full: free some space and run the same command again; nothing is lost (%w, %w)", n.dir, err, ErrUnknown)
	case errors.Is(err, errTime), errors.Is(err, raft.ErrLeadershipLost):
		return fmt.Errorf("the ledger in %s has no quorum in time, %s; what it holds is intact (%w, %w)", n.dir, n.reach(), err, ErrUnknown)
	}
	return fmt.Errorf("the ledger in %s cannot be written; what it holds is intact, and the same command continues: %w, %w", n.dir, err, ErrUnknown)
}

// Lead waits until this replica leads and has applied all that was committed. One
// that wins its election and then cannot write its log stops leading at once: why
// is said rather than that.
func (n *Node) Lead(timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	for {
		if n.raft.State() == raft.Leader {
			if err := n.Barrier(time.Until(deadline)); !errors.Is(err, ErrNotLeader) {
				return err
			}
		}
		if err := n.logs.cause(nil); err != nil {
			return n.explain(err)
		}
		if time.Now().After(deadline) {
			return n.explain(raft.ErrNotLeader)
		}
		time.Sleep(time.Millisecond)
	}
}
