package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/dploda/dploda/internal/cluster/jobs"
)

// ofThisMachine reports an error that says nothing of the job: a disk that is full
// or read-only. Elsewhere, or later, the job goes on.
func ofThisMachine(err error) bool {
	return slices.ContainsFunc([]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EFBIG, syscall.EROFS}, func(disk error) bool { return errors.Is(err, disk) })
}

// tryLater waits until this replica may be able to carry the job out after all. While
// its disk has no room it leads nobody: each attempt of a leader that cannot keep a
// noised sum costs a charge.
func (n *node) tryLater(ctx context.Context, id jobs.ID, needsRoom bool) {
	n.fleets.renew()
	for {
		if _, leads := n.store.Leads(); leads && needsRoom {
			n.giveUpLeadership()
		}
		n.restFrom(ctx, id)
		if ctx.Err() != nil {
			return
		}
		if j, _ := n.store.Jobs().Job(id); j.State.Ended() || !needsRoom {
			return
		}
		err := diskReady(n.o.State, leastRoom+sizeOf(filepath.Join(n.o.State, "runs", id.String())))
		if err == nil {
			n.mended()
			return
		}
		n.note(fmt.Sprintf("coordinator %s waits for room on its disk: %s", n.id.Name, sentence(err)))
	}
}

// restFrom waits for a while, or until the job is over.
func (n *node) restFrom(ctx context.Context, id jobs.ID) {
	ctx, cancel := context.WithTimeout(ctx, tryAgain)
	defer cancel()
	for {
		changed := n.store.Watch()
		if n.store.Jobs().Over(id) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}
