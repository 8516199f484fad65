package cluster

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/blobs"
	"github.com/dploda/dploda/internal/system/disk"
)

const (
	raftAnswerTime = 5 * time.Second
	// leastRoom is the disk space for the log, its snapshots and some noised sums, in bytes.
	leastRoom = 16 << 20
	// stepBytes is what a step's three entries add to the ledger, and so to each checkpoint.
	stepBytes = 577
)

// health probes this coordinator's raft and disk, and keeps the results between two probes.
type health struct {
	store *coordinator.Store
	dir   stateFolder

	mu      sync.Mutex
	commit  uint64 // raft's commit index at the last probe
	applied uint64 // its applied index then
	last    uint64 // the last index in this replica's log then
	settled uint64 // that index one probe earlier
	behind  bool   // what was committed one probe earlier is not applied yet

	disk    error     // the result of the last probe of the disk
	started time.Time // when the latest one began
	probing bool
}

// probeRaft reports whether raft's loop answers, and the state machine applies what is committed.
func (h *health) probeRaft() bool {
	if h.store.Node().Turns(raftAnswerTime) != nil {
		return false
	}
	stats := h.store.Node().Stats()
	_ = h.store.Jobs() // hangs if the state machine does
	h.mu.Lock()
	defer h.mu.Unlock()
	h.behind = stats.AppliedIndex < h.commit
	advances := stats.AppliedIndex > h.applied
	h.settled = h.last
	h.last = stats.LastIndex
	h.commit = stats.CommitIndex
	h.applied = stats.AppliedIndex
	return !h.behind || advances
}

// checkLog returns an error if this replica is behind with applying its log.
func (h *health) checkLog() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.behind {
		return errors.New("what was committed some seconds ago is not applied here yet")
	}
	return nil
}

// lags reports whether another replica lacks what this one wrote some seconds ago. It may answer all
// the same, as one with a full disk does, but it counts in no majority.
func (h *health) lags(s replica.Server) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return s.LastIndex < h.settled
}

// probeDisk writes a file, and looks whether there is room for the next checkpoint.
func (h *health) probeDisk() {
	h.mu.Lock()
	h.started = time.Now()
	h.probing = true
	h.mu.Unlock()

	err := diskReady(string(h.dir), h.roomNeeded())

	h.mu.Lock()
	defer h.mu.Unlock()
	h.disk = err
	h.probing = false
}

// diskHangs reports whether a probe of the disk has been under way for longer than limit.
func (h *health) diskHangs(limit time.Duration) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.probing && time.Since(h.started) > limit
}

// checkDisk returns an error if the disk could not take the next checkpoint.
func (h *health) checkDisk() error {
	if h.diskHangs(loopDeadline) {
		return errors.New("the disk of its state folder takes no file in time")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.disk
}

// roomNeeded returns leastRoom + 2·(the job's largest checkpoint) + the ledger, in bytes. A checkpoint
// holds the ledger, the learner's state and the parameters once more.
func (h *health) roomNeeded() uint64 {
	view := h.store.Jobs()
	j, _ := view.Job(view.Running)
	var largest int64
	for _, c := range j.Checkpoints {
		largest = max(largest, c.Size)
	}
	return leastRoom + 2*uint64(largest) + ledgerSize(h.store.View().Entries)
}

// ledgerSize estimates the bytes of a ledger with so many entries.
func ledgerSize(entries int) uint64 { return uint64(entries) * stepBytes / 3 }

// longLedger returns a warning once the ledger fills half of the largest possible checkpoint.
func longLedger(entries int) (note string, long bool) {
	size := ledgerSize(entries)
	note = fmt.Sprintf("the ledger takes %d MiB; with %d no run can go on: "+
		"begin another cluster in time (docs/operations.md)", size>>20, blobs.MaxBlob>>20)
	return note, size > blobs.MaxBlob/2
}

// diskReady returns an error unless a file can be written to dir and need bytes are free there.
func diskReady(dir string, need uint64) error {
	if err := checkpoint.Probe(dir); err != nil {
		return err
	}
	room, err := disk.Room(dir)
	if err == nil && room < need {
		err = fmt.Errorf("%d MiB are free in its state folder, and %d may be needed: make room", room>>20, need>>20)
	}
	return err
}
