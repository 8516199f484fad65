package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/cluster/blobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/process/clock"
)

// A loop that has not come round for so long is stuck, and the process should be
// restarted. What only waits comes round every few seconds; a phase does one
// thing at a time, of which the longest, on a slow network, takes minutes.
const (
	loopDeadline  = 30 * time.Second
	phaseDeadline = 10 * time.Minute

	turnTime  = 5 * time.Second // for raft's answer
	probeDisk = 10 * time.Second

	// A phase that came round so lately turns: it does every few seconds.
	phaseRecent = 10 * time.Second
)

// health is what is known between two looks.
type health struct {
	mu      sync.Mutex
	commit  uint64    // raft's commit index at the last look
	last    uint64    // and the last index in this replica's log
	settled uint64    // and that at the look before
	applied uint64    // and what was handed to the state machine
	behind  bool      // what was committed then is not applied now
	images  error     // those that jobs need, or may need
	disk    error     // of the last probe that ended
	started time.Time // of the last probe
	probing bool
}

// checkReadiness registers what this coordinator must have to do its part.
func (n *node) checkReadiness(h *admin.Health) {
	h.Check("member", n.outsider)
	h.Check("leader", func() error {
		if n.outsider() == nil && !n.follows() {
			return errors.New("the cluster has no leader")
		}
		return nil
	})
	h.Check("certificate", unexpired(n.id))
	h.Check("ledger", n.store.Node().Trouble)
	h.Check("log", func() error {
		n.health.mu.Lock()
		defer n.health.mu.Unlock()
		if n.health.behind {
			return errors.New("what was committed some seconds ago is not applied here yet")
		}
		return nil
	})
	h.Check("bus", n.busRouted)
	h.Check("images", n.able)
	h.Check("disk", n.diskTrouble)
}

// diskTrouble is why the disk of --state could not take the next checkpoint; nil if it could.
func (n *node) diskTrouble() error {
	if n.diskHangs(loopDeadline) {
		return errors.New("the disk of its state folder takes no file in time")
	}
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	return n.health.disk
}

// unexpired is whether other nodes still accept this one. Its connections stand, so that all
// else may look well.
func unexpired(id *certs.Identity) func() error {
	return func() error {
		if until := id.Expires(); time.Now().After(until) {
			return fmt.Errorf("it expired at %s; issue a new one with 'dploda certs issue DIR --role %s'", until.UTC().Format(time.DateTime), id.Certified())
		}
		return nil
	}
}

// turning is something that must turn, or is looked after.
type turning struct {
	name            string
	deadline, every time.Duration // no deadline: not a matter of life
	turns           func() bool
}

// watchLoops looks whether this coordinator's loops turn, until ctx ends.
func (n *node) watchLoops(ctx context.Context, h *admin.Health) {
	keepPinging(ctx, h, []turning{
		{"raft", loopDeadline, lookEvery, n.raftTurns},
		{"bus", loopDeadline, lookEvery, n.busTurns},
		{"session", phaseDeadline, lookEvery, n.phaseTurns}, // as /livez names it
		{"disk", 0, probeDisk, n.diskTurns},                 // restarting does not mend a disk
		{"images", 0, imagesEvery, n.imagesTurn},
	})
}

// keepPinging pings what turns. One that hangs hangs alone.
func keepPinging(ctx context.Context, h *admin.Health, loops []turning) {
	var group sync.WaitGroup
	defer group.Wait()
	for _, l := range loops {
		ping, end := func() {}, func() {}
		if l.deadline > 0 {
			loop := h.Loop(l.name, l.deadline)
			ping, end = loop.Ping, loop.End
		}
		group.Go(func() {
			defer end()
			for ctx.Err() == nil {
				if l.turns() {
					ping()
				}
				_ = clock.Sleep(ctx, l.every)
			}
		})
	}
}

// raftTurns: its loop answers, and the state machine, which takes what is committed
// or at least some of it.
func (n *node) raftTurns() bool {
	if n.store.Node().Turns(turnTime) != nil {
		return false
	}
	stats := n.store.Node().Stats()
	_ = n.store.Jobs()
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	n.health.behind = stats.AppliedIndex < n.health.commit
	moves := stats.AppliedIndex > n.health.applied
	n.health.settled, n.health.last = n.health.last, stats.LastIndex
	n.health.commit, n.health.applied = stats.CommitIndex, stats.AppliedIndex
	return !n.health.behind || moves
}

// lags reports whether a replica, which may answer all the same, lacks in its log what this
// one had written some seconds ago: it is in no majority. So is one with a full disk.
func (n *node) lags(s replica.Server) bool {
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	return s.LastIndex < n.health.settled
}

// catchUpTime is how long a replica that is back may lag without a warning: hashicorp/raft backs
// off for up to 10.24 s before it sends it entries again.
const catchUpTime = 15 * time.Second

// busTurns: a message of this server's own comes back through it.
// One that is not up yet is a matter of readiness; one that ended is started again
// at once, if it can be. The site's own NATS is not mended by restarting this process.
func (n *node) busTurns() bool {
	server := n.server()
	return server == nil || len(n.o.NATS) > 0 || time.Since(server.Heard()[n.id.Name]) < bus.PulseLimit
}

func (n *node) phaseTurns() bool {
	at, running := n.store.SessionTurned()
	return !running || time.Since(at) < phaseRecent
}

// diskTurns writes a file, and looks whether there is room for what comes next.
func (n *node) diskTurns() bool {
	n.health.mu.Lock()
	n.health.started, n.health.probing = time.Now(), true
	n.health.mu.Unlock()
	err := diskReady(n.o.State, n.roomNeeded())
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	n.health.disk, n.health.probing = err, false
	return true
}

// diskHangs reports whether the file that diskTurns writes is not written after so long.
func (n *node) diskHangs(long time.Duration) bool {
	n.health.mu.Lock()
	defer n.health.mu.Unlock()
	return n.health.probing && time.Since(n.health.started) > long
}

// leastRoom is for the log, its snapshots and some noised sums, in bytes.
const leastRoom = 16 << 20

// stepBytes is what a step adds to the ledger, and so to each checkpoint: three entries.
const stepBytes = 577

// ledgerSize is about how many bytes so many entries of the ledger take.
func ledgerSize(entries int) uint64 { return uint64(entries) * stepBytes / 3 }

// longLedger says, when half of the entries are there that a checkpoint has room for, what
// will come of it.
func longLedger(entries int) (note string, long bool) {
	size := ledgerSize(entries)
	return fmt.Sprintf("the ledger takes %d MiB; with %d no run can go on: begin another cluster in time (docs/operations.md)", size>>20, blobs.MaxBlob>>20),
		size > blobs.MaxBlob/2
}

// roomNeeded is enough for the next checkpoint, which holds the ledger, the learner's state,
// whose size the log tells, and the parameters once more.
func (n *node) roomNeeded() uint64 {
	view := n.store.Jobs()
	most := int64(0)
	if j, ok := view.Job(view.Running); ok {
		for _, c := range j.Checkpoints {
			most = max(most, c.Size)
		}
	}
	return leastRoom + 2*uint64(most) + ledgerSize(n.store.View().Entries)
}

// diskReady returns an error if a file cannot be written to dir, or so many bytes.
// It does not take them: others write there.
func diskReady(dir string, need uint64) error {
	if err := checkpoint.Probe(dir); err != nil {
		return err
	}
	room, err := checkpoint.Room(dir)
	if err == nil && room < need {
		err = fmt.Errorf("%d MiB are free in its state folder, and %d may be needed: make room", room>>20, need>>20)
	}
	return err
}
